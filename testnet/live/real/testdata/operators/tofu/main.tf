# Each resource says as little as it may, so that the rest comes from the server's defaults.
terraform {
  required_providers {
    kubernetes = { source = "localhost/hashicorp/kubernetes" }
  }
}

variable "greeting" { default = "hello" }

locals {
  namespace = kubernetes_namespace_v1.it.metadata[0].name
  image     = "localhost/debian/nginx:12"
}

resource "kubernetes_namespace_v1" "it" {
  metadata { name = "tofu" }
}

resource "kubernetes_config_map_v1" "settings" {
  metadata {
    name      = "settings"
    namespace = local.namespace
  }
  data = { greeting = var.greeting }
}

resource "kubernetes_secret_v1" "pin" {
  metadata {
    name      = "pin"
    namespace = local.namespace
  }
  data = { pin = "1234" }
}

resource "kubernetes_service_account_v1" "robot" {
  metadata {
    name      = "robot"
    namespace = local.namespace
  }
}

resource "kubernetes_secret_v1" "token" {
  metadata {
    name        = "token"
    namespace   = local.namespace
    annotations = { "kubernetes.io/service-account.name" = kubernetes_service_account_v1.robot.metadata[0].name }
  }
  type                           = "kubernetes.io/service-account-token"
  wait_for_service_account_token = true
}

resource "kubernetes_persistent_volume_claim_v1" "files" {
  metadata {
    name      = "files"
    namespace = local.namespace
  }
  spec {
    access_modes = ["ReadWriteOnce"]
    resources { requests = { storage = "10Mi" } }
  }
  wait_until_bound = false # it waits for its first pod
}

resource "kubernetes_deployment_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    selector { match_labels = { app = "web" } }
    template {
      metadata { labels = { app = "web" } }
      spec {
        termination_grace_period_seconds = 1
        container {
          name    = "main"
          image   = local.image
          command = ["sleep", "infinity"]
          port { container_port = 80 }
          env {
            name  = "GREETING"
            value = var.greeting
          }
          readiness_probe {
            exec { command = ["true"] }
          }
          volume_mount {
            name       = "files"
            mount_path = "/files"
          }
        }
        volume {
          name = "files"
          persistent_volume_claim { claim_name = kubernetes_persistent_volume_claim_v1.files.metadata[0].name }
        }
        volume {
          name = "pin"
          secret { secret_name = kubernetes_secret_v1.pin.metadata[0].name }
        }
      }
    }
  }
}

resource "kubernetes_stateful_set_v1" "store" {
  metadata {
    name      = "store"
    namespace = local.namespace
  }
  spec {
    service_name = "store"
    selector { match_labels = { app = "store" } }
    template {
      metadata { labels = { app = "store" } }
      spec {
        termination_grace_period_seconds = 1
        container {
          name    = "main"
          image   = local.image
          command = ["sleep", "infinity"]
          volume_mount {
            name       = "data"
            mount_path = "/data"
          }
        }
      }
    }
    volume_claim_template {
      metadata { name = "data" }
      spec {
        access_modes = ["ReadWriteOnce"]
        resources { requests = { storage = "10Mi" } }
      }
    }
  }
}

resource "kubernetes_service_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    selector = { app = "web" }
    port { port = 80 }
  }
}

resource "kubernetes_ingress_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    rule {
      host = "tofu.lan"
      http {
        path {
          path = "/"
          backend {
            service {
              name = kubernetes_service_v1.web.metadata[0].name
              port { number = 80 }
            }
          }
        }
      }
    }
  }
}

resource "kubernetes_cron_job_v1" "yearly" {
  metadata {
    name      = "yearly"
    namespace = local.namespace
  }
  spec {
    schedule = "0 0 1 7 *"
    job_template {
      metadata {}
      spec {
        template {
          metadata {}
          spec {
            container {
              name    = "main"
              image   = local.image
              command = ["true"]
            }
          }
        }
      }
    }
  }
}

resource "kubernetes_horizontal_pod_autoscaler_v2" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    max_replicas = 2
    scale_target_ref {
      api_version = "apps/v1"
      kind        = "Deployment"
      name        = kubernetes_deployment_v1.web.metadata[0].name
    }
  }
}
