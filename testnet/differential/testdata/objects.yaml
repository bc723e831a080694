# Custom objects: pruning, defaults, validation, status, scale, tables, selectors, apply and deletion.
names:
  CRD: /apis/apiextensions.k8s.io/v1/customresourcedefinitions
  W: /apis/example.com/v1/namespaces/$NS/widgets
steps:
- name: define
  do: POST $CRD
  only: [.metadata, .spec]
  send:
    metadata: {name: widgets.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: widgets, kind: Widget, shortNames: [wd], categories: [parts]}
      versions:
      - name: v1
        served: true
        storage: true
        subresources:
          status: {}
          scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size, labelSelectorPath: .status.selector}
        selectableFields: [{jsonPath: .spec.colour}]
        additionalPrinterColumns:
        - {name: Colour, type: string, jsonPath: .spec.colour}
        - {name: Size, type: integer, jsonPath: .spec.size, priority: 1}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec:
                type: object
                required: [colour]
                properties:
                  colour: {type: string, enum: [red, green, blue]}
                  size: {type: integer, default: 1, maximum: 10}
                  ratio: {type: number}
                  enabled: {type: boolean}
                  note: {type: string, nullable: true}
                  serial: {type: string, x-kubernetes-validations: [{rule: self == oldSelf, message: a serial stays}]}
                  port: {x-kubernetes-int-or-string: true}
                  tags: {type: array, x-kubernetes-list-type: set, items: {type: string}}
                  steps: {type: array, items: {type: string}}
                  env: {type: object, additionalProperties: {type: string}}
                  extra: {type: object, x-kubernetes-preserve-unknown-fields: true}
                  template: {type: object, x-kubernetes-embedded-resource: true, x-kubernetes-preserve-unknown-fields: true}
                  range:
                    type: object
                    properties: {min: {type: integer}, max: {type: integer}}
                    x-kubernetes-validations: [{rule: self.min <= self.max, message: min is above max}]
                  ports:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [port, protocol]
                    items:
                      type: object
                      required: [port]
                      properties: {port: {type: integer}, protocol: {type: string, default: TCP}, name: {type: string}}
              status:
                type: object
                properties:
                  size: {type: integer, minimum: 0}
                  selector: {type: string}
                  conditions:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [type]
                    items: {type: object, required: [type], properties: {type: {type: string}, status: {type: string}}}
- {name: established, do: GET $CRD/widgets.example.com, until: InitialNamesAccepted, only: [.status]}
- {name: served, do: GET $W, until: WidgetList}
- {name: discovery, do: GET /apis/example.com/v1}
- {name: group, do: GET /apis/example.com}
- {name: openapi, do: GET /openapi/v3/apis/example.com/v1, until: com.example.v1.Widget, says: min is above max, only: [.openapi]}
- name: create
  do: POST $W
  owners: true
  send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: a, labels: {x: z}}, spec: {colour: red, unknown: 1}, status: {size: 3}}
- {name: create again, do: POST $W, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: a}, spec: {colour: red}}}
- name: every kind of value
  do: POST $W
  send:
    apiVersion: example.com/v1
    kind: Widget
    metadata: {name: b}
    spec:
      {colour: blue, size: 0, ratio: 0.5, enabled: false, note: null, serial: "", port: http, tags: [z, a, m], steps: [], env: {a/b~c: "", d: e},
       extra: {deep: {list: [1, {}, null], none: null}}, ports: [{port: 443}, {port: 53, protocol: UDP}, {port: 53}], range: {min: 1, max: 2},
       template: {apiVersion: v1, kind: Pod, metadata: {name: p, odd: 1}, spec: {any: thing}}}
- {name: read, do: GET $W/b}
- {name: empty them, do: PATCH $W/b, as: merge, send: {spec: {env: {a/b~c: null, d: null}, tags: [], ports: [], extra: {deep: null}, template: null}}}
- {name: reorder, do: PATCH $W/b, as: merge, send: {spec: {tags: [b, a], ports: [{port: 2}, {port: 1}]}}, only: [.spec.tags, .spec.ports]}
- {name: reorder again, do: PATCH $W/b, as: merge, send: {spec: {tags: [a, c, b], ports: [{port: 1}, {port: 2}]}}, only: [.spec.tags, .spec.ports]}
- {name: strict, do: "POST $W?fieldValidation=Strict", send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: c}, spec: {colour: red, odd: 1}}, says: spec.odd}
- {name: invalid, do: POST $W, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: c}, spec: {colour: red, size: 11, tags: [a, a]}}}
- {name: wrong type, do: POST $W, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: c}, spec: {size: big}}}
- {name: wrong kind, do: POST $W, send: {apiVersion: example.com/v1, kind: Gadget, metadata: {name: c}, spec: {colour: red}}, only: [code]}
- {name: bad name, do: POST $W, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: C_}, spec: {colour: red}}}
- {name: rule, do: PATCH $W/b, as: merge, send: {spec: {range: {min: 3}}}, says: min is above max}
- {name: transition rule, do: PATCH $W/b, as: merge, send: {spec: {serial: other}}, says: a serial stays}
- {name: strategic, do: PATCH $W/a, as: strategic, send: {spec: {size: 2}}}
- {name: json patch, do: PATCH $W/a, as: json, send: [{op: replace, path: /spec/size, value: 2}]}
- {name: label, do: PATCH $W/a, as: merge, send: {metadata: {labels: {x: w}}}}
- {name: dry run, do: "PATCH $W/a?dryRun=All", as: merge, send: {spec: {size: 9}}}
- {name: put without a version, do: PUT $W/a, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: a}, spec: {colour: green}}, only: [.reason, .details.causes]}
- {name: put, do: PUT $W/a, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: a, resourceVersion: $RV}, spec: {colour: green}, status: {size: 1}}}
- name: status
  do: PUT $W/a/status
  owners: true
  send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: a, resourceVersion: $RV, labels: {ignored: here}}, spec: {colour: blue}, status: {size: 1, selector: app=a, odd: 1}}
- {name: invalid status, do: PATCH $W/a/status, as: merge, send: {status: {size: -1}}}
- {name: scale, do: GET $W/a/scale}
- {name: patch scale, do: PATCH $W/a/scale, as: merge, send: {spec: {replicas: 4}}}
- {name: put scale, do: PUT $W/a/scale, send: {apiVersion: autoscaling/v1, kind: Scale, metadata: {name: a}, spec: {replicas: 5}}}
- {name: scale too far, do: PATCH $W/a/scale, as: merge, send: {spec: {replicas: 11}}}
- {name: scaled, do: GET $W/a, owners: true}
- {name: apply, do: "PATCH $W/d?fieldManager=one", as: apply, owners: true, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, spec: {colour: red, tags: [a], ports: [{port: 1}], env: {a: b}}}}
- {name: apply beside, do: "PATCH $W/d?fieldManager=two", as: apply, owners: true, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, spec: {tags: [b], ports: [{port: 2}], env: {c: d}}}}
- {name: apply against, do: "PATCH $W/d?fieldManager=two", as: apply, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, spec: {colour: blue}}}
- {name: apply less, do: "PATCH $W/d?fieldManager=one", as: apply, owners: true, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, spec: {colour: red}}}
- {name: apply an unknown field, do: "PATCH $W/d?fieldManager=one", as: apply, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, spec: {colour: red, odd: 1}}, only: [code]}
- {name: apply a condition, do: "PATCH $W/d/status?fieldManager=op", as: apply, only: [.status], send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, status: {conditions: [{type: Old, status: "True"}]}}}
- {name: apply another, do: "PATCH $W/d/status?fieldManager=op", as: apply, owners: true, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: d}, status: {conditions: [{type: Ready, status: "True"}]}}}
- {name: table, do: "GET $W?includeObject=None", as: table}
- {name: metadata, do: "GET $W?fieldSelector=metadata.name=d", as: metadata}
- {name: protobuf first, do: GET $W/d, as: protobuf, only: [.kind]}
- {name: select, do: "GET /apis/example.com/v1/widgets?fieldSelector=spec.colour=green"}
- {name: select by another field, do: "GET $W?fieldSelector=spec.size=1"}
- {name: page, do: "GET $W?limit=1", only: [.metadata, ".items[0].metadata.name", ".items[1]"]}
- {name: watch, do: "GET $W?watch=true&timeoutSeconds=1&fieldSelector=spec.colour=green"}
- {name: hold, do: PATCH $W/a, as: merge, send: {metadata: {finalizers: [example.com/hold]}}, only: [.metadata]}
- {name: delete what is held, do: DELETE $W/a}
- {name: let go, do: PATCH $W/a, as: merge, send: {metadata: {finalizers: null}}, only: [code]}
- {name: gone, do: GET $W/a}
- {name: delete, do: DELETE $W/b}
- {name: delete all, do: DELETE $W, only: [.kind, ".items[0].metadata.name"]}
- {name: one to take along, do: POST $W, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: e, finalizers: [example.com/hold]}, spec: {colour: red}}, only: [code]}
- {name: delete the definition, do: DELETE $CRD/widgets.example.com, only: [.kind, .metadata.deletionTimestamp]}
- {name: it waits, do: GET $W/e, until: deletionTimestamp, only: [.metadata]}
- {name: nothing new meanwhile, do: "POST $W?dryRun=All", until: code 40, send: {apiVersion: example.com/v1, kind: Widget, metadata: {name: f}, spec: {colour: red}}, only: [.reason]}
- {name: let the last go, do: PATCH $W/e, as: merge, send: {metadata: {finalizers: null}}, only: [code]}
- {name: the definition is gone, do: GET $CRD/widgets.example.com, until: code 404}
- {name: and its kind, do: GET $W, until: code 404, only: [code]}
