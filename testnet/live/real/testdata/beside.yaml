# A Service on the port of the hosts' own sshd.
apiVersion: apps/v1
kind: Deployment
metadata: {name: git}
spec:
  selector: {matchLabels: {app: git}}
  template:
    metadata: {labels: {app: git}}
    spec:
      containers:
      - {name: sshd, image: "localhost/debian/sshd:12", readinessProbe: {tcpSocket: {port: 22}, periodSeconds: 2}}
---
apiVersion: v1
kind: Service
metadata: {name: git}
spec: {selector: {app: git}, ports: [{port: 22}]}
---
# PostgreSQL as hardened charts run it, on the host that loses power.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: pg}
spec:
  serviceName: pg
  selector: {matchLabels: {app: pg}}
  template:
    metadata: {labels: {app: pg}}
    spec:
      nodeSelector: {kubernetes.io/hostname: n1}
      securityContext: {runAsNonRoot: true, runAsUser: 33, runAsGroup: 33, fsGroup: 33, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: postgres
        image: localhost/debian/postgres:12
        env: [{name: PGDATA, value: /var/lib/postgresql/data/pgdata}]
        securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        readinessProbe: {exec: {command: [pg_isready, --host=127.0.0.1]}, periodSeconds: 2, timeoutSeconds: 10}
        volumeMounts:
        - {name: data, mountPath: /var/lib/postgresql/data, subPath: postgres}
        - {name: tmp, mountPath: /tmp}
      volumes: [{name: tmp, emptyDir: {medium: Memory}}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: pg}
spec: {selector: {app: pg}, ports: [{port: 5432}]}
