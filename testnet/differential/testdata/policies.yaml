# ValidatingAdmissionPolicies.
names:
  P: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies
  B: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings
  D: /apis/apps/v1/namespaces/$NS/deployments
steps:
- name: does not compile
  do: POST $P
  send:
    metadata: {name: bad}
    spec:
      matchConstraints: &deployments {resourceRules: [{operations: [CREATE, UPDATE], apiGroups: [apps], apiVersions: [v1], resources: [deployments]}]}
      validations: [{expression: "object.spec.replicas <"}]
- {name: limits, do: POST /api/v1/namespaces/$NS/configmaps, send: {metadata: {name: limits}, data: {most: "3"}}, only: [code]}
- name: policy
  do: POST $P
  only: [.spec, .metadata]
  send:
    metadata: {name: replicas}
    spec:
      paramKind: {apiVersion: v1, kind: ConfigMap}
      matchConstraints: *deployments
      matchConditions: [{name: not-exempt, expression: "!object.metadata.name.startsWith('exempt')"}]
      variables: [{name: most, expression: int(params.data.most)}]
      validations:
      - {expression: object.spec.replicas <= variables.most, messageExpression: "'at most ' + string(variables.most) + ' in ' + namespaceObject.metadata.name"}
      - {expression: "oldObject == null || object.spec.paused == oldObject.spec.paused", message: stay paused, reason: Forbidden}
      - {expression: "authorizer.group('apps').resource('deployments').check('delete').allowed() && quantity('1Gi').isGreaterThan(quantity('1G'))"}
- name: binding
  do: POST $B
  send:
    metadata: {name: here}
    spec:
      policyName: replicas
      validationActions: [Deny]
      paramRef: {name: limits, parameterNotFoundAction: Deny}
      matchResources: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}}}
- name: too many
  do: "POST $D?dryRun=All"
  until: at most 3 in policies
  send: {metadata: {name: a}, spec: &four {replicas: 4, paused: true, selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: localhost/none}]}}}}
- {name: exempt, do: "POST $D?dryRun=All", send: {metadata: {name: exempt}, spec: *four}, only: [warning]}
- {name: few enough, do: POST $D, send: {metadata: {name: a}, spec: {<<: *four, replicas: 0}}, only: [warning]}
- {name: a reason of its own, do: PATCH $D/a, as: json, send: [{op: replace, path: /spec/replicas, value: 5}], says: at most 3}
- {name: an expression that fails, do: PATCH $D/a, as: merge, send: {spec: {paused: false}}, says: no such key}
- {name: only warn, do: PATCH $B/here, as: merge, send: {spec: {validationActions: [Warn]}}, only: [.metadata.generation]}
- {name: warned, do: "POST $D?dryRun=All", until: code 201, send: {metadata: {name: b}, spec: *four}, only: [warning]}
- {name: deny and warn, do: PATCH $B/here, as: merge, send: {spec: {validationActions: [Deny, Warn]}}}
- {name: no parameters, do: PATCH $B/here, as: merge, send: {spec: {validationActions: [Deny], paramRef: {name: missing}}}, only: [code]}
- {name: denied without them, do: "POST $D?dryRun=All", until: no params found, send: {metadata: {name: b}, spec: *four}}
- {name: unbind, do: DELETE $B/here}
- {name: free again, do: "POST $D?dryRun=All", until: code 201, send: {metadata: {name: b}, spec: *four}, only: [warning]}
