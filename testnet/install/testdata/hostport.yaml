# A page at port 8080 of each of three machines. The first released version runs this.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: busybox:1.37
        command: [sh, -c, 'echo hello > /tmp/index.html && exec httpd -f -p 8080 -h /tmp']
        ports: [{containerPort: 8080, hostPort: 8080}]
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
