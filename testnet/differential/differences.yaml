# Where holon answers otherwise than kube-apiserver, and why. `where` is a regular expression for "script/step: field".
- where: 'builtin/take it without a version: code'
  why: Released versions accept a PUT of a Lease without a resourceVersion, so programs may rely on that.
- where: 'builtin/put a missing one: code'
  why: A PUT never creates. Use POST or a server-side apply.
- where: 'builtin/apply to scale: code'
  why: The scale subresource takes no server-side apply. Patch it, or apply spec.replicas to the object.
- where: 'builtin/a dry run of one: \.spec\.(clusterIP.*|ipFamil.*|internalTrafficPolicy|sessionAffinity)'
  why: A Service's address and these defaults are derived once it is stored, so a dry run lacks them.
- where: 'builtin/.*: \.metadata\.(annotations\.holon\.dev/(run|slot)|labels)'
  why: A pod names its run and its slot, and shows its labels even if it has none.
- where: '(builtin/apply without a manager|objects/(apply an unknown field|wrong kind)): code'
  why: holon answers a request that makes no sense with 400.
- where: 'definitions/deprecated: warning\[0]'
  why: The default warning does not suggest another version.
- where: '.*: \.metadata\.continue|objects/discovery: \.resources\[widgets]\.verbs'
  why: The same meaning; lists of custom objects are written like those of other kinds.
- where: 'objects/(status|scaled): \.metadata\.managedFields\[differential,Update,status]\.fieldsV1'
  why: Kubernetes makes the writer of a status the owner of labels that it has just ignored.
- where: 'objects/scaled: \.metadata\.managedFields\[differential,Update,scale]\.time'
  why: Kubernetes leaves out the time of a write through scale.
