# Services on the ports of the hosts' own sshd and dnsmasq, and on one that Podman publishes.
apiVersion: v1
kind: Pod
metadata: {name: both, labels: {app: both}}
spec:
  nodeName: n2
  terminationGracePeriodSeconds: 1
  containers:
  - {name: sshd, image: "localhost/debian/sshd:12", readinessProbe: {tcpSocket: {port: 22}, periodSeconds: 1}}
  - name: dnsmasq
    image: localhost/debian/dnsmasq:12
    command: [dnsmasq, --no-daemon, --no-resolv, "--host-record=who.lan,192.0.2.80"]
    ports: [{containerPort: 53, hostPort: 2222}, {containerPort: 54, hostPort: 2223}]
---
apiVersion: v1
kind: Service
metadata: {name: both}
spec:
  type: LoadBalancer
  allocateLoadBalancerNodePorts: false
  selector: {app: both}
  ports:
  - {name: ssh, port: 22}
  - {name: dns, port: 53, protocol: UDP}
  - {name: published, port: 2222, targetPort: 22}
