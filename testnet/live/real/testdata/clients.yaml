# nginx and dnsmasq on n2, which log their clients. At port 8080 nginx believes what the Ingress says.
apiVersion: v1
kind: ConfigMap
metadata: {name: who}
data:
  nginx.conf: |
    error_log stderr;
    events {}
    http {
        log_format who '$request_uri from $remote_addr;';
        access_log /dev/stdout who;
        server { listen 80; return 200; }
        server { listen 8080; set_real_ip_from 10.244.0.0/14; real_ip_header X-Forwarded-For; return 200; }
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: who}
spec:
  selector: {matchLabels: {app: who}}
  template:
    metadata: {labels: {app: who}}
    spec:
      nodeSelector: {kubernetes.io/hostname: n2}
      containers:
      - name: nginx
        image: localhost/debian/nginx:12
        command: [nginx, -c, /conf/nginx.conf, -g, "daemon off;"]
        volumeMounts: [{name: conf, mountPath: /conf}]
      - name: dnsmasq
        image: localhost/debian/dnsmasq:12
        command: [dnsmasq, --keep-in-foreground, --log-facility=-, --log-queries, --no-resolv, --address=/lan/192.0.2.80]
      volumes: [{name: conf, configMap: {name: who}}]
---
apiVersion: v1
kind: Service
metadata: {name: who}
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector: {app: who}
  ports:
  - {name: web, port: 81, targetPort: 80, nodePort: 30080}
  - {name: dns, port: 53, nodePort: 30053, protocol: UDP}
  - {name: behind, port: 8080}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: who}
spec:
  defaultBackend: {service: {name: who, port: {name: behind}}}
