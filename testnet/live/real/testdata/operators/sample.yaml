apiVersion: v1
kind: ServiceAccount
metadata: {name: sample}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: sample}
rules:
- {apiGroups: ["", apps, samplecontroller.k8s.io], resources: [events, deployments, foos, foos/status], verbs: ["*"]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: sample}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sample}
subjects: [{kind: ServiceAccount, namespace: default, name: sample}]
---
apiVersion: v1
kind: Pod
metadata: {name: sample}
spec:
  serviceAccountName: sample
  containers: [{name: controller, image: "localhost/sample:test"}]
---
apiVersion: samplecontroller.k8s.io/v1alpha1
kind: Foo
metadata: {name: foo}
spec: {deploymentName: of-foo, replicas: 1}
