# On m2, for its reboot: a database that needs longer to end than the 90 s that systemd would give it...
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {kubernetes.io/hostname: m2}
      terminationGracePeriodSeconds: 300
      volumes: [{name: diary, hostPath: {path: /srv/diary, type: DirectoryOrCreate}}]
      containers:
      - name: db
        image: busybox:1.37
        command:
        - sh
        - -c
        - |
          trap 'echo SIGTERM >>/diary/db; [ -e /diary/flushed ] || sleep 100; echo flushed | tee /diary/flushed >>/diary/db; exit 0' TERM
          echo started >>/diary/db
          httpd -p 8080 -h /diary
          sleep 1d & wait
        lifecycle:
          preStop: {exec: {command: [sh, -c, 'echo preStop >>/diary/db']}}
        resources: {limits: {cpu: 500m, memory: 64Mi}}
        volumeMounts: [{name: diary, mountPath: /diary}]
---
# ...and a program that ignores SIGTERM, like the README's example.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: deaf}
spec:
  serviceName: deaf
  selector: {matchLabels: {app: deaf}}
  template:
    metadata: {labels: {app: deaf}}
    spec:
      nodeSelector: {kubernetes.io/hostname: m2}
      terminationGracePeriodSeconds: 5
      containers:
      - name: deaf
        image: busybox:1.37
        command: [sleep, 2d]
        resources: {requests: {cpu: 100m}}
---
apiVersion: v1
kind: Pod
metadata: {name: hungry}
spec:
  nodeSelector: {kubernetes.io/hostname: m1}
  restartPolicy: Never
  containers:
  - name: hungry
    image: busybox:1.37
    command: [tail, /dev/zero]
    resources: {limits: {memory: 32Mi}}
---
# Its access log is one more thing to uninstall.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: hello}
spec:
  defaultBackend: {service: {name: hello, port: {number: 80}}}
