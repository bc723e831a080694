apiVersion: apps/v1
kind: Deployment
metadata: {name: counted}
spec:
  replicas: 2
  selector: {matchLabels: {app: counted}}
  template:
    metadata: {labels: {app: counted}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "localhost/debian/nginx:12", command: [sleep, infinity]}]
---
apiVersion: v1
kind: Service
metadata: {name: metrics, namespace: kube-system}
spec: {type: NodePort, selector: {app.kubernetes.io/name: kube-state-metrics}, ports: [{port: 8080, nodePort: 30081}]}
