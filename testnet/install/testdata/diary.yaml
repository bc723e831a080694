# A pod that writes down how it is ended. Its second container ignores SIGTERM.
apiVersion: apps/v1
kind: Deployment
metadata: {name: diary}
spec:
  selector: {matchLabels: {app: diary}}
  template:
    metadata: {labels: {app: diary}}
    spec:
      terminationGracePeriodSeconds: 20
      volumes: [{name: diary, emptyDir: {}}]
      containers:
      - name: writer
        image: busybox:1.37
        command: [sh, -c, 'trap "echo SIGTERM >>/diary/text; exit" TERM; echo started >>/diary/text; sleep 1d & wait']
        lifecycle:
          preStop: {exec: {command: [sh, -c, 'sleep 2; echo preStop >>/diary/text']}}
        volumeMounts: [{name: diary, mountPath: /diary}]
      - name: deaf
        image: busybox:1.37
        command: [sleep, 2d]
