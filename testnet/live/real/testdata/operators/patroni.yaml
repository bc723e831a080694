# Nothing here tells holon that the ConfigMap db-leader is a lock.
apiVersion: v1
kind: ServiceAccount
metadata: {name: patroni}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: patroni}
rules:
- {apiGroups: [""], resources: [configmaps], verbs: [create, get, list, watch, patch, update, delete, deletecollection]}
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch, patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: patroni}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: patroni}
subjects: [{kind: ServiceAccount, namespace: default, name: patroni}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: patroni}
data:
  patroni.yaml: |
    scope: db
    kubernetes: {namespace: default, labels: {application: patroni}}
    restapi: {listen: "0.0.0.0:8008"}
    bootstrap:
      dcs:
        # The shortest ttl that later Patronis allow, to save time.
        ttl: 20
        loop_wait: 3
        retry_timeout: 6
        synchronous_mode: true
        postgresql: {use_pg_rewind: true, parameters: {wal_keep_size: 128MB, max_wal_size: 256MB}}
      initdb: [data-checksums, no-sync]
    postgresql:
      listen: "0.0.0.0:5432"
      bin_dir: /usr/lib/postgresql/15/bin
      data_dir: /data/db
      pgpass: /tmp/pgpass
      parameters: {unix_socket_directories: /tmp}
      pg_hba: [local all all trust, host all all all trust, host replication all all trust]
      authentication: {superuser: {username: www-data, password: unused}, replication: {username: standby, password: unused}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 3
  serviceName: db
  selector: {matchLabels: &labels {application: patroni, cluster-name: db}}
  template:
    metadata: {labels: *labels}
    spec:
      serviceAccountName: patroni
      securityContext: {runAsUser: 100, runAsGroup: 102, fsGroup: 102} # postgres
      affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: *labels}}]}}
      containers:
      - name: patroni
        image: localhost/patroni:test
        command: [patroni, /config/patroni.yaml]
        env:
        - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: PATRONI_KUBERNETES_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):5432"}
        - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):8008"}
        volumeMounts: [{name: data, mountPath: /data}, {name: config, mountPath: /config}]
      volumes: [{name: config, configMap: {name: patroni}}]
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
---
apiVersion: v1
kind: Service
metadata: {name: ledger}
spec: {type: NodePort, selector: {application: patroni, role: master}, ports: [{port: 5432, nodePort: 30432}]}
