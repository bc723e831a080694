apiVersion: mutations.gatekeeper.sh/v1
kind: Assign
metadata: {name: sidecar}
spec:
  applyTo: [{groups: [""], versions: [v1], kinds: [Pod]}]
  match: {scope: Namespaced, labelSelector: {matchLabels: {sidecar: wanted}}}
  location: "spec.containers[name:sidecar]"
  parameters:
    assign:
      value:
        name: sidecar
        image: localhost/debian/nginx:12
        command: [sh, -c, "echo sidecar on $NODE >/tmp/index.html; exec busybox httpd -f -p 8080 -h /tmp"]
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
