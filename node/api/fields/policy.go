package fields

var Budget = merged(
	typeRules.at(""), metadataRules.at("metadata"),
	rules{
		honoured: append([]string{"minAvailable", "maxUnavailable", "selector", "unhealthyPodEvictionPolicy"}, selectorFields("selector")...),
	}.at("spec"),
)

var PriorityClass = merged(
	rules{
		honoured: []string{"metadata", "value", "globalDefault", "description", "preemptionPolicy"}, filled: []string{"apiVersion", "kind"},
	}.at(""),
	metadataRules.at("metadata"),
)
