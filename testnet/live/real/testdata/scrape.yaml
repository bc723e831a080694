# How Prometheus' example finds the API, the nodes and cAdvisor, and the older way through the API.
global: {scrape_interval: 5s}
scrape_configs:
- &job
  job_name: api
  scheme: https
  tls_config: {ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
  authorization: {credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token}
  kubernetes_sd_configs: [{role: endpoints}]
  relabel_configs:
  - {action: keep, regex: default;kubernetes;https, source_labels: [__meta_kubernetes_namespace, __meta_kubernetes_service_name, __meta_kubernetes_endpoint_port_name]}
- &nodes
  <<: *job
  job_name: nodes
  kubernetes_sd_configs: [{role: node}]
  relabel_configs: [{action: labelmap, regex: __meta_kubernetes_node_label_(.+)}]
- {<<: *nodes, job_name: cadvisor, metrics_path: /metrics/cadvisor}
- {<<: *nodes, job_name: resource, metrics_path: /metrics/resource}
- <<: *nodes
  job_name: nodes-proxy
  relabel_configs:
  - {target_label: __address__, replacement: "kubernetes.default.svc:443"}
  - {target_label: __metrics_path__, source_labels: [__meta_kubernetes_node_name], replacement: /api/v1/nodes/$1/proxy/metrics}
- <<: *nodes
  job_name: cadvisor-proxy
  relabel_configs:
  - {target_label: __address__, replacement: "kubernetes.default.svc:443"}
  - {target_label: __metrics_path__, source_labels: [__meta_kubernetes_node_name], replacement: /api/v1/nodes/$1/proxy/metrics/cadvisor}
