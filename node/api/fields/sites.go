package fields

// The kinds of a hub and its sites.
var (
	Site   = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{"key", "values", "hold"}}.at("spec"))
	Uplink = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{"site", "addresses", "hubKey", "interval"}}.at("spec"))

	Release = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{
		"url", "branch", "interval", "secretName", "commit", "prune", "sync", "hold",
		"waves", "waves[].selector", "waves[].soak", "waves[].atOnce", "waves[].maxFailed", "waves[].minCurrent",
	}}.at("spec"))
)
