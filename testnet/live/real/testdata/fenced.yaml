# DIARY is a directory that all hosts share. The writer is a child that ignores SIGTERM, so only a kill of the whole container ends it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: fenced
  annotations: {holon.dev/at-most-once: 10s}
spec:
  selector: {matchLabels: {app: fenced}}
  template:
    metadata: {labels: {app: fenced}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: writer
        image: localhost/busybox:static
        command: [/bin/busybox, sh, -c]
        args:
        - |
          trap '' TERM
          read -r run </proc/sys/kernel/random/uuid
          while read -r now idle </proc/uptime; do
            echo "$NODE $run ${HOLON_FENCE:-0} $now" >>/diary/lines
            /bin/busybox usleep 50000
          done &
          wait
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        volumeMounts: [{name: diary, mountPath: /diary}]
      volumes: [{name: diary, hostPath: {path: DIARY, type: Directory}}]
