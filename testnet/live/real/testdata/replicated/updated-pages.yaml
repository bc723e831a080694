# Every node leads to the web server of updated.yaml, so most requests cross machines.
apiVersion: v1
kind: Service
metadata: {name: pages, namespace: books}
spec: {type: NodePort, selector: {compose.holon.dev/service: web}, ports: [{port: 80, nodePort: 30080}]}
