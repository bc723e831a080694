# nginx and dnsmasq behind one floating address.
apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data:
  nginx.conf: |
    error_log stderr;
    events {}
    http { server { listen 80; return 200 "hello $remote_addr"; } }
  dnsmasq.conf: |
    no-resolv
    host-record=blog.lan,192.0.2.80
---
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
      - name: nginx
        image: localhost/debian/nginx:12
        readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1, timeoutSeconds: 10}
        volumeMounts: [{name: settings, mountPath: /etc/nginx/nginx.conf, subPath: nginx.conf}]
      volumes: [{name: settings, configMap: {name: settings}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: dns}
spec:
  selector: {matchLabels: {app: dns}}
  template:
    metadata: {labels: {app: dns}}
    spec:
      containers:
      - name: dnsmasq
        image: localhost/debian/dnsmasq:12
        volumeMounts: [{name: settings, mountPath: /etc/dnsmasq.d/lan.conf, subPath: dnsmasq.conf}]
      volumes: [{name: settings, configMap: {name: settings}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, loadBalancerIP: 10.77.200.1, selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: dns}
spec: {type: LoadBalancer, loadBalancerIP: 10.77.200.1, selector: {app: dns}, ports: [{port: 53, protocol: UDP}]}
