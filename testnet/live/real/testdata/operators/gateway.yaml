apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: traefik}
rules:
- {apiGroups: ["", discovery.k8s.io], resources: [namespaces, services, secrets, configmaps, endpointslices], verbs: [get, list, watch]}
- {apiGroups: [gateway.networking.k8s.io], resources: ["*"], verbs: [get, list, watch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: traefik}
subjects: [{kind: ServiceAccount, namespace: default, name: traefik}]
---
apiVersion: v1
kind: Pod
metadata: {name: traefik, labels: {app: traefik}}
spec:
  serviceAccountName: traefik
  containers:
  - name: traefik
    image: localhost/debian/nginx:12 # only for its libraries
    command: [/traefik, --providers.kubernetesgateway, --entrypoints.web.address=:8000, --global.checknewversion=false]
    volumeMounts: [{name: program, mountPath: /traefik}]
  volumes: [{name: program, hostPath: {path: MADE/traefik, type: File}}]
---
apiVersion: v1
kind: Service
metadata: {name: traefik}
spec: {type: NodePort, selector: {app: traefik}, ports: [{port: 8000, nodePort: 30080}]}
---
apiVersion: v1
kind: Pod
metadata: {name: shop, labels: {app: shop}}
spec:
  containers:
  - {name: httpd, image: "localhost/debian/nginx:12", command: [sh, -c, "echo the shop is open >/tmp/index.html; exec busybox httpd -f -p 8080 -h /tmp"]}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{port: 8080}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: door}
spec: {gatewayClassName: traefik, listeners: [{name: web, protocol: HTTP, port: 8000}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: shop}
spec: {parentRefs: [{name: door}], hostnames: [shop.lan], rules: [{backendRefs: [{name: shop, port: 8080}]}]}
