package fields

// roleRules are atomic lists: what is below rules and subjects is checked by valid.
var (
	Role = merged(
		rules{honoured: []string{"metadata", "rules"}, filled: []string{"apiVersion", "kind"}}.at(""), metadataRules.at("metadata"))
	ClusterRole = merged(
		rules{honoured: []string{"metadata", "rules", "aggregationRule"}, filled: []string{"apiVersion", "kind"}}.at(""), metadataRules.at("metadata"))
	Binding = merged(
		rules{
			honoured: []string{"metadata", "subjects", "roleRef", "roleRef.apiGroup", "roleRef.kind", "roleRef.name"},
			filled:   []string{"apiVersion", "kind"},
		}.at(""), metadataRules.at("metadata"))
)

var Revocation = merged(
	rules{
		honoured: []string{"metadata", "spec", "spec.serial", "spec.user", "spec.unlisted", "spec.unlisted.except", "spec.reason"},
		filled:   []string{"apiVersion", "kind"},
	}.at(""),
	metadataRules.at("metadata"),
)

// IssuedCredential is written by nodes only.
var IssuedCredential = merged(
	rules{honoured: []string{"metadata"}, filled: []string{"apiVersion", "kind", "spec"}}.at(""),
	metadataRules.at("metadata"),
)
