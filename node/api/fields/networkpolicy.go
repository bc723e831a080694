package fields

import "slices"

var (
	policyPortRules = rules{honoured: []string{"protocol", "port", "endPort"}}
	policyPeerRules = rules{honoured: slices.Concat(
		[]string{"podSelector", "namespaceSelector", "ipBlock", "ipBlock.cidr", "ipBlock.except"},
		selectorFields("podSelector"), selectorFields("namespaceSelector"),
	)}
)

var NetworkPolicy = merged(
	typeRules.at(""), metadataRules.at("metadata"),
	rules{honoured: append(selectorFields("podSelector"),
		"podSelector", "policyTypes", "ingress", "ingress[].from", "ingress[].ports", "egress", "egress[].to", "egress[].ports",
	)}.at("spec"),
	policyPeerRules.at("spec.ingress[].from[]"), policyPortRules.at("spec.ingress[].ports[]"),
	policyPeerRules.at("spec.egress[].to[]"), policyPortRules.at("spec.egress[].ports[]"),
)
