# What controllers rely on in the built-in kinds.
names:
  V: /api/v1/namespaces/$NS
  I: /apis/networking.k8s.io/v1/namespaces/$NS/ingresses
  D: /apis/apps/v1/namespaces/$NS/deployments
  L: /apis/coordination.k8s.io/v1/namespaces/$NS/leases
steps:
- {name: namespaces by name, do: "GET /api/v1/namespaces?labelSelector=kubernetes.io/metadata.name=$NS", only: [".items[0].metadata", ".items[1]"]}
- {name: an owner, do: POST $V/configmaps, send: {metadata: {name: owner}}, owners: true}
- name: a pod with an owner
  do: POST $V/pods
  only: [.metadata]
  send: {metadata: {name: p, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: owner, uid: $UID, controller: true}]}, spec: {nodeSelector: {zone: none}, containers: [{name: c, image: localhost/none}]}}
- {name: a condition of its controller, do: PATCH $V/pods/p/status, as: strategic, send: {metadata: {annotations: {by: me}}, status: {conditions: [{type: example.com/ok, status: "True"}]}}, only: [.metadata.annotations, ".status.conditions[example.com/ok].status"]}
- {name: a Service, do: POST $V/services, send: {metadata: {name: a}, spec: {ports: [{port: 80}]}}}
- {name: a node port, do: POST $V/services, send: {metadata: {name: b}, spec: {type: NodePort, ports: [{port: 80}]}}, only: [.spec]}
- {name: headless, do: POST $V/services, send: {metadata: {name: c}, spec: {clusterIP: None, selector: {a: b}}}, only: [.spec]}
- {name: a dry run of one, do: "POST $V/services?dryRun=All", send: {metadata: {name: d}, spec: {ports: [{port: 80}]}}, only: [.spec]}
- {name: an Ingress of another class, do: POST $I, send: {metadata: {name: i}, spec: {ingressClassName: other, defaultBackend: {service: {name: a, port: {number: 80}}}}}, only: [.metadata]}
- {name: its address, do: PATCH $I/i/status, as: merge, send: {status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}}, only: [.status, .metadata.generation]}
- {name: an edit counts, do: PATCH $I/i, as: merge, send: {spec: {defaultBackend: {service: {name: b}}}, metadata: {finalizers: [example.com/hold]}}, only: [.status, .metadata.generation]}
- {name: so does the deletion mark, do: DELETE $I/i, only: [.metadata]}
- {name: apply, do: "PATCH $V/configmaps/m?fieldManager=old", as: apply, owners: true, send: {apiVersion: v1, kind: ConfigMap, metadata: {name: m}, data: {a: b, c: d}}}
- {name: rename the manager, do: PATCH $V/configmaps/m, as: json, owners: true, send: [{op: replace, path: /metadata/managedFields/0/manager, value: new}]}
- {name: it removes what it drops, do: "PATCH $V/configmaps/m?fieldManager=new", as: apply, owners: true, send: {apiVersion: v1, kind: ConfigMap, metadata: {name: m}, data: {a: b}}}
- {name: reset the managers, do: PATCH $V/configmaps/m, as: merge, owners: true, send: {metadata: {managedFields: [{}]}}}
- {name: apply to one that is gone, do: "PATCH $V/configmaps/gone?fieldManager=m", as: apply, send: {apiVersion: v1, kind: ConfigMap, metadata: {name: gone, uid: $UID}}}
- {name: apply a Secret, do: "PATCH $V/secrets/s?fieldManager=m", as: apply, owners: true, send: {apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {a: b}}}
- {name: apply without a manager, do: PATCH $V/configmaps/m, as: apply, send: {apiVersion: v1, kind: ConfigMap, metadata: {name: m}}, only: [code]}
- name: a Deployment
  do: "PATCH $D/d?fieldManager=m"
  as: apply
  only: [.spec]
  send: {apiVersion: apps/v1, kind: Deployment, metadata: {name: d}, spec: {replicas: 0, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: "localhost/none:1"}]}}}}
- {name: a dry run counts, do: "PATCH $D/d?dryRun=All", as: merge, send: {spec: {minReadySeconds: 1}}, only: [.metadata.generation]}
- {name: apply to scale, do: "PATCH $D/d/scale?fieldManager=s", as: apply, send: {apiVersion: autoscaling/v1, kind: Scale, metadata: {name: d}, spec: {replicas: 0}}, only: [.spec]}
- {name: a Lease, do: POST $L, send: {metadata: {name: l}, spec: {holderIdentity: a}}, only: [.spec]}
- {name: take it without a version, do: PUT $L/l, send: {metadata: {name: l}, spec: {holderIdentity: b}}, only: [code]}
- {name: put a missing one, do: PUT $L/missing, send: {metadata: {name: missing}, spec: {holderIdentity: b}}, only: [code]}
- {name: the role of delegated authentication, do: "GET /apis/rbac.authorization.k8s.io/v1/clusterroles/system:auth-delegator", only: [.rules]}
