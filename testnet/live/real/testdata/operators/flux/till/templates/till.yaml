apiVersion: apps/v1
kind: Deployment
metadata: {name: till}
spec:
  replicas: {{ .Values.replicas }}
  selector: {matchLabels: {app: till}}
  template:
    metadata: {labels: {app: till}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "localhost/debian/nginx:12", command: [sleep, infinity]}]
