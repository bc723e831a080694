# A counter that outlives its machine: each page of http://counter/ adds one to a number in a replicated volume.
# web is the program of web.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: counter}
spec:
  selector: {matchLabels: {app: counter}}
  template:
    metadata: {labels: {app: counter}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: counter
        image: localhost/holon-web:demo
        imagePullPolicy: IfNotPresent
        command: [web]
        args: ["-listen", "$(POD_IP):8080", "-visits", "/counter/visits"]
        ports: [{containerPort: 8080}]
        env:
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        volumeMounts: [{name: data, mountPath: /counter}]
  volumeClaimTemplates:
  - metadata:
      name: data
      annotations: {holon.dev/stand-in-delay: 2s} # until the copy takes over; a new cluster on a LAN waits 3.5s
    spec:
      storageClassName: replicated
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 32Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: counter}
spec:
  selector: {app: counter}
  ports: [{port: 80, targetPort: 8080}]
