# Prometheus as a pod, with the rights that its Helm chart has and nodes/proxy. PROGRAM is filled in by the test.
apiVersion: v1
kind: ServiceAccount
metadata: {name: prometheus}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: prometheus}
rules:
- {apiGroups: [""], resources: [nodes, nodes/metrics, nodes/proxy, services, endpoints, pods], verbs: [get, list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
- {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [get, list, watch]}
- {nonResourceURLs: [/metrics], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: prometheus}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: prometheus}
subjects: [{kind: ServiceAccount, namespace: default, name: prometheus}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: prometheus}
spec:
  selector: {matchLabels: {app: prometheus}}
  template:
    metadata: {labels: {app: prometheus}}
    spec:
      serviceAccountName: prometheus
      containers:
      - name: server
        image: localhost/debian/nginx:12 # only for its libraries
        command: [/prometheus, --config.file=/config/prometheus.yml, --storage.tsdb.path=/tmp/data]
        resources: {requests: {cpu: 100m, memory: 100Mi}, limits: {cpu: "1", memory: 512Mi}}
        volumeMounts: [{name: program, mountPath: /prometheus}, {name: config, mountPath: /config}]
      volumes:
      - {name: program, hostPath: {path: PROGRAM, type: File}}
      - {name: config, configMap: {name: prometheus}}
