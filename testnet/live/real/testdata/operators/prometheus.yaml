apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: {name: main}
spec:
  image: localhost/prometheus:test
  serviceAccountName: prometheus
  serviceDiscoveryRole: Endpoints
  serviceMonitorSelector: {}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: operator}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: prometheus-operator}}
  endpoints: [{port: http, interval: 2s}]
---
apiVersion: v1
kind: Service
metadata: {name: prometheus}
spec: {type: NodePort, selector: {prometheus: main}, ports: [{port: 9090, nodePort: 30090}]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: prometheus}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
subjects: [{kind: ServiceAccount, namespace: default, name: prometheus}]
