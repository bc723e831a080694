# Admission webhooks. Each answers with what it was told; see webhooks_test.go.
names:
  A: /apis/admissionregistration.k8s.io/v1
  C: /api/v1/namespaces/$NS/configmaps
  T: /apis/hooks.example.com/v1/namespaces/$NS/things
steps:
- {name: no side effects named, do: POST $A/validatingwebhookconfigurations, send: {metadata: {name: bad}, webhooks: [{name: short, admissionReviewVersions: [v9], timeoutSeconds: 31, clientConfig: {url: "http://localhost/"}}]}}
- name: define
  do: POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions
  only: [code]
  send:
    metadata: {name: things.hooks.example.com}
    spec:
      group: hooks.example.com
      scope: Namespaced
      names: {plural: things, kind: Thing}
      versions:
      - name: v1
        served: true
        storage: true
        subresources: {status: {}}
        schema: &schema {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer, default: 1}}}, status: {type: object, properties: {ok: {type: boolean}}}}}}
      - {name: v2, served: true, storage: false, schema: *schema}
- name: mutating
  do: POST $A/mutatingwebhookconfigurations
  send:
    metadata: {name: m}
    webhooks:
    - &hook
      name: mutate.example.com
      admissionReviewVersions: [v1]
      sideEffects: None
      clientConfig: {url: $HOOK/mutate, caBundle: $CA}
      namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}}
      rules: [{operations: [CREATE, UPDATE], apiGroups: ["", hooks.example.com], apiVersions: [v1], resources: [configmaps, things]}]
- name: validating
  do: POST $A/validatingwebhookconfigurations
  only: [code]
  send:
    metadata: {name: v}
    webhooks:
    - <<: *hook
      name: validate.example.com
      clientConfig: {url: $HOOK/validate, caBundle: $CA}
      matchConditions: [{name: not-quiet, expression: "request.name != 'quiet'"}]
      rules: [{operations: ["*"], apiGroups: ["", hooks.example.com], apiVersions: [v1], resources: [configmaps, things, things/status]}]
    - {<<: *hook, name: hang.example.com, timeoutSeconds: 1, objectSelector: {matchLabels: {call: hang}}, clientConfig: {url: $HOOK/hang, caBundle: $CA}}
    - {<<: *hook, name: rubbish.example.com, objectSelector: {matchLabels: {call: rubbish}}, clientConfig: {url: $HOOK/rubbish, caBundle: $CA}}
    - {<<: *hook, name: ignored.example.com, failurePolicy: Ignore, objectSelector: {matchLabels: {call: ignored}}, clientConfig: {url: $HOOK/rubbish, caBundle: $CA}}
    - {<<: *hook, name: stranger.example.com, objectSelector: {matchLabels: {call: stranger}}, clientConfig: {url: $HOOK/validate}}
    - {<<: *hook, name: absent.example.com, objectSelector: {matchLabels: {call: absent}}, clientConfig: {service: {namespace: $NS, name: absent}, caBundle: $CA}}
- {name: dry run, do: "POST $C?dryRun=All", until: '299 - "CREATE', send: {metadata: {name: a}}}
- {name: create, do: POST $C, send: {metadata: {name: a}, data: {k: v}}}
- {name: patch, do: PATCH $C/a, as: merge, send: {data: {k: w}}}
- {name: apply, do: "PATCH $C/b?fieldManager=m", as: apply, owners: true, send: {apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {k: v}}}
- {name: a condition that is not met, do: POST $C, send: {metadata: {name: quiet}}}
- {name: another namespace, do: "POST /api/v1/namespaces/default/configmaps?dryRun=All", send: {metadata: {name: a}}}
- {name: denied, do: POST $C, send: {metadata: {name: c, labels: {deny: CREATE}}}, says: 'validate.example.com\" denied the request: not today'}
- {name: nothing was stored, do: GET $C/c}
- {name: protect, do: PATCH $C/a, as: merge, send: {metadata: {labels: {deny: DELETE}}}, only: [code]}
- {name: delete denied, do: DELETE $C/a}
- {name: delete, do: DELETE $C/b}
- {name: a patch that does not fit, do: POST $C, send: {metadata: {name: c, labels: {mutate: badly}}}, only: [.reason]}
- {name: one that hangs, do: POST $C, send: {metadata: {name: c, labels: {call: hang}}}, says: hang.example.com, only: [.reason]}
- {name: rubbish, do: POST $C, send: {metadata: {name: c, labels: {call: rubbish}}}, says: rubbish.example.com, only: [.reason]}
- {name: an unknown certificate, do: POST $C, send: {metadata: {name: c, labels: {call: stranger}}}, says: certificate, only: [.reason]}
- {name: no such Service, do: POST $C, send: {metadata: {name: c, labels: {call: absent}}}, says: absent.example.com, only: [.reason]}
- {name: ignored, do: POST $C, send: {metadata: {name: c, labels: {call: ignored}}}}
- {name: a custom object, do: POST $T, until: code 201, send: {apiVersion: hooks.example.com/v1, kind: Thing, metadata: {name: a}, spec: {}}}
- {name: its status, do: PATCH $T/a/status, as: merge, send: {status: {ok: true}}}
- {name: an equivalent version, do: POST /apis/hooks.example.com/v2/namespaces/$NS/things, send: {apiVersion: hooks.example.com/v2, kind: Thing, metadata: {name: b}}}
- {name: pruned and defaulted again, do: POST $T, send: {apiVersion: hooks.example.com/v1, kind: Thing, metadata: {name: c, labels: {mutate: spec}}}}
- name: break everything
  do: POST $A/validatingwebhookconfigurations
  only: [code]
  send:
    metadata: {name: all}
    webhooks: [{name: all.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: $HOOK/rubbish, caBundle: $CA}, rules: [{operations: ["*"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*/*"]}]}]
- {name: everything is broken, do: "POST /api/v1/namespaces?dryRun=All", until: all.example.com, send: {metadata: {name: another}}, only: [code]}
- {name: but it can be removed, do: DELETE $A/validatingwebhookconfigurations/all}
- {name: and all works again, do: "POST /api/v1/namespaces?dryRun=All", until: code 201, send: {metadata: {name: another}}, only: [code]}
