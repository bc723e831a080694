# CustomResourceDefinitions: what is refused, contested names, changed schemas, versions and conversion.
names:
  CRD: /apis/apiextensions.k8s.io/v1/customresourcedefinitions
  G: /apis/versions.example.com
steps:
- {name: no schema, do: POST $CRD, send: {metadata: {name: as.versions.example.com}, spec: {group: versions.example.com, scope: Cluster, names: {plural: as, kind: A}, versions: [{name: v1, served: true, storage: true}]}}}
- name: wrong name
  do: POST $CRD
  send: {metadata: {name: other}, spec: {group: versions.example.com, scope: Cluster, names: {plural: as, kind: A}, versions: [&open {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
- name: a rule that costs too much
  do: POST $CRD
  says: exceeds budget
  send:
    metadata: {name: as.versions.example.com}
    spec:
      group: versions.example.com
      scope: Cluster
      names: {plural: as, kind: A}
      versions:
      - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: array, items: {type: string}, x-kubernetes-validations: [{rule: "self.all(a, self.all(b, a == b))"}]}}}}}
- {name: a protected group, do: POST $CRD, send: {metadata: {name: as.x.k8s.io}, spec: {group: x.k8s.io, scope: Cluster, names: {plural: as, kind: A}, versions: [*open]}}}
- {name: open, do: POST $CRD, only: [.spec], send: {metadata: {name: notes.versions.example.com}, spec: {group: versions.example.com, scope: Cluster, names: {plural: notes, kind: Note}, versions: [*open]}}}
- {name: served, do: GET $G/v1/notes, until: NoteList}
- {name: anything goes, do: POST $G/v1/notes, send: {apiVersion: versions.example.com/v1, kind: Note, metadata: {name: a}, text: hello, spec: {size: 20, old: 1}, status: {read: true}}}
- {name: a status like any field, do: PATCH $G/v1/notes/a, as: merge, send: {status: {read: false}, text: null}}
- {name: no subresource, do: GET $G/v1/notes/a/status, only: [code]}
- {name: not in a namespace, do: GET $G/v1/namespaces/$NS/notes/a, only: [code]}
- {name: the default table, do: "GET $G/v1/notes?includeObject=None", as: table, only: [.columnDefinitions]}
- {name: the same kind again, do: POST $CRD, only: [code], send: {metadata: {name: memos.versions.example.com}, spec: {group: versions.example.com, scope: Cluster, names: {plural: memos, singular: memo, kind: Note}, versions: [*open]}}}
- {name: its name is taken, do: GET $CRD/memos.versions.example.com, until: already in use, only: [".status.conditions[Established].status", ".status.conditions[NamesAccepted].status"]}
- {name: it is not served, do: GET $G/v1/memos, only: [code]}
- {name: another scope, do: PATCH $CRD/notes.versions.example.com, as: merge, send: {spec: {scope: Namespaced}}}
- name: a stricter schema and a second version
  do: PATCH $CRD/notes.versions.example.com
  as: merge
  only: [.metadata.generation, .status.storedVersions]
  send:
    spec:
      versions:
      - name: v1
        served: true
        storage: false
        deprecated: true
        schema: &strict {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {size: {type: integer, maximum: 10}, mode: {type: string, default: calm}}}}}}
      - {name: v2, served: true, storage: true, schema: *strict}
      - {name: v3, served: false, storage: false, schema: *strict}
- {name: pruned and defaulted when read, do: GET $G/v2/notes/a, until: calm}
- {name: deprecated, do: GET $G/v1/notes/a}
- {name: unserved, do: GET $G/v3/notes/a, only: [code]}
- {name: preferred, do: GET $G, until: v2}
- {name: what was wrong may stay, do: PATCH $G/v2/notes/a, as: merge, send: {spec: {mode: wild}}}
- {name: but not change, do: PATCH $G/v2/notes/a, as: merge, send: {spec: {size: 21}}}
- {name: drop a stored version, do: PATCH $CRD/notes.versions.example.com, as: json, send: [{op: remove, path: /spec/versions/0}]}
- {name: say that it is migrated, do: PATCH $CRD/notes.versions.example.com/status, as: merge, send: {status: {storedVersions: [v2]}}, only: [.status.storedVersions]}
- {name: drop it now, do: PATCH $CRD/notes.versions.example.com, as: json, send: [{op: remove, path: /spec/versions/0}], only: [.status.storedVersions, .metadata.generation]}
- name: with a conversion webhook
  do: PATCH $CRD/paints.versions.example.com?fieldManager=chart
  as: apply
  only: [.spec, .metadata]
  send:
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: paints.versions.example.com}
    spec:
      group: versions.example.com
      scope: Cluster
      names: {plural: paints, kind: Paint}
      conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: {url: $HOOK/convert, caBundle: $CA}}}
      versions:
      - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {colour: {type: string}}}}}}}
      - {name: v2, served: true, storage: false, schema: {openAPIV3Schema: {type: object, properties: {spec: {type: object, properties: {color: {type: string}}}}}}}
- {name: paints are served, do: GET $G/v2/paints, until: PaintList}
- {name: write the other version, do: POST $G/v2/paints, send: {apiVersion: versions.example.com/v2, kind: Paint, metadata: {name: a}, spec: {color: gray}}}
- {name: read the stored one, do: GET $G/v1/paints/a}
- {name: patch the other, do: PATCH $G/v2/paints/a, as: merge, send: {spec: {color: red}}}
- {name: apply the stored one, do: "PATCH $G/v1/paints/a?fieldManager=m&force=true", as: apply, send: {apiVersion: versions.example.com/v1, kind: Paint, metadata: {name: a}, spec: {colour: grey}}}
- {name: list the other, do: GET $G/v2/paints}
- {name: one that cannot be converted, do: POST $G/v1/paints, send: {apiVersion: versions.example.com/v1, kind: Paint, metadata: {name: b}, spec: {colour: unspeakable}}, only: [code]}
- {name: only that request fails, do: GET $G/v2/paints/b, says: no word for it, only: [code]}
- {name: the stored version works, do: GET $G/v1/paints/b, only: [.spec]}
