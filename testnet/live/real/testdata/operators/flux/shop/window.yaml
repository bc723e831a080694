apiVersion: apps/v1
kind: Deployment
metadata: {name: window}
spec:
  replicas: 1
  selector: {matchLabels: {app: window}}
  template:
    metadata: {labels: {app: window}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: main, image: "localhost/debian/nginx:12", command: [sleep, infinity]}]
