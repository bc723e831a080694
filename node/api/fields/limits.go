package fields

var ResourceQuota = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{
	"hard", "scopes", "scopeSelector", "scopeSelector.matchExpressions", "scopeSelector.matchExpressions[].scopeName",
	"scopeSelector.matchExpressions[].operator", "scopeSelector.matchExpressions[].values",
}}.at("spec"))

var LimitRange = merged(
	rules{honoured: []string{"metadata", "spec"}, filled: []string{"apiVersion", "kind"}}.at(""), metadataRules.at("metadata"),
	rules{honoured: []string{
		"limits", "limits[].type", "limits[].min", "limits[].max", "limits[].default", "limits[].defaultRequest", "limits[].maxLimitRequestRatio",
	}}.at("spec"),
)

var RuntimeClass = merged(rules{
	honoured: []string{"metadata", "handler", "overhead", "overhead.podFixed", "scheduling", "scheduling.nodeSelector", "scheduling.tolerations"},
	filled:   []string{"apiVersion", "kind"},
}.at(""), metadataRules.at("metadata"))

// PodTemplate is only kept for whoever makes pods of it. Those are reviewed then.
var PodTemplate = merged(rules{honoured: []string{"metadata", "template"}, filled: []string{"apiVersion", "kind"}}.at(""), metadataRules.at("metadata"))

var SigningRequest = merged(typeRules.at(""), metadataRules.at("metadata"), rules{
	honoured: []string{"request", "signerName", "expirationSeconds", "usages"}, filled: []string{"username", "uid", "groups", "extra"},
}.at("spec"))
