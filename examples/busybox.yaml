# Three web servers that answer with their pod's name. They need only busybox:
# the image with Podman, or the host's own program with the process runtime.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 3
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: busybox:1.36
        command: ["sh", "-c"]
        args:
        - |
          mkdir -p www && echo "hello from $HOSTNAME" > www/index.html
          exec busybox httpd -f -v -p $(POD_IP):8080 -h www
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        ports:
        - containerPort: 8080
        resources:
          requests: {cpu: 50m, memory: 16Mi}
