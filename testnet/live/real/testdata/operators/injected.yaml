apiVersion: apps/v1
kind: Deployment
metadata: {name: injected}
spec:
  replicas: 1
  selector: {matchLabels: {app: injected}}
  template:
    metadata: {labels: {app: injected, sidecar: wanted}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "localhost/debian/nginx:12", command: [sleep, infinity]}]
---
apiVersion: v1
kind: Service
metadata: {name: injected}
spec: {type: NodePort, selector: {app: injected}, ports: [{port: 8080, nodePort: 30082}]}
