# Both pods make their last write some seconds into a shutdown, when a node without pods would be off.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      securityContext: {runAsUser: 33, runAsGroup: 33, fsGroup: 33}
      terminationGracePeriodSeconds: 90
      containers:
      - name: postgres
        image: localhost/debian/postgres:12
        env: [{name: PGDATA, value: /data/pgdata}]
        lifecycle: {preStop: {sleep: {seconds: 12}}}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: replicated, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {type: NodePort, selector: {app: db}, ports: [{port: 5432, nodePort: 30432}]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: diary}
spec: {storageClassName: replicated, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: diary}
spec:
  selector: {matchLabels: {app: diary}}
  template:
    metadata: {labels: {app: diary}}
    spec:
      containers:
      - name: writer
        image: localhost/debian/sshd:12
        command: [sh, -c, "trap 'sleep 3; echo closed >>/data/text; exit' TERM; echo opened >>/data/text; sync /data/text; sleep infinity & wait"]
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: diary}}]
