package fields

// What is below spec and webhooks is honoured, and checked by Kubernetes' own rules.
var (
	Definition       = merged(typeRules.at(""), metadataRules.at("metadata"))
	Webhooks         = merged(rules{honoured: []string{"metadata", "webhooks"}, filled: []string{"apiVersion", "kind"}}.at(""), metadataRules.at("metadata"))
	AdmissionBinding = merged(rules{honoured: []string{"metadata", "spec"}, filled: []string{"apiVersion", "kind"}}.at(""), metadataRules.at("metadata"))
	AdmissionPolicy  = merged(typeRules.at(""), metadataRules.at("metadata"), rules{
		honoured: []string{"paramKind", "matchConstraints", "validations", "failurePolicy", "matchConditions", "variables"},
		warned:   map[string]string{"auditAnnotations": "has no effect: holon keeps no audit log"},
	}.at("spec"))
)
