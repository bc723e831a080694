apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg}
spec:
  serviceName: pg
  selector: {matchLabels: {app: pg}}
  template:
    metadata: {labels: {app: pg}}
    spec:
      securityContext: {runAsUser: 33, runAsGroup: 33, fsGroup: 33}
      containers:
      - name: postgres
        image: localhost/debian/postgres:12
        env: [{name: PGDATA, value: /data/pgdata}]
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 4Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: pg}
spec: {selector: {app: pg}, ports: [{port: 5432}]}
---
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: client
    image: localhost/debian/postgres:12
    command: [sleep, infinity]
    env:
    - {name: PGHOST, value: pg}
    - {name: PGUSER, value: www-data}
    - {name: PGDATABASE, value: postgres}
    - {name: PGCONNECT_TIMEOUT, value: "2"}
