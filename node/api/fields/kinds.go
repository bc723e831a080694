package fields

var ConfigMap = merged(
	rules{honoured: []string{"metadata", "data", "binaryData", "immutable"}, filled: []string{"apiVersion", "kind"}}.at(""),
	metadataRules.at("metadata"),
)

var Secret = merged(
	rules{
		honoured: []string{"metadata", "data", "stringData", "type", "immutable"}, filled: []string{"apiVersion", "kind"},
	}.at(""),
	metadataRules.at("metadata"),
)

var Namespace = merged(
	typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{"finalizers"}}.at("spec"),
)

var Node = merged(
	typeRules.at(""), metadataRules.at("metadata"),
	rules{
		honoured: []string{"unschedulable", "taints", "taints[].key", "taints[].value", "taints[].effect"},
		filled:   []string{"podCIDR", "podCIDRs", "providerID", "externalID", "taints[].timeAdded"},
		refused:  map[string]string{"configSource": "a node is configured by its own flags"},
	}.at("spec"),
)

var Event = merged(
	rules{
		honoured: []string{
			"metadata", "involvedObject", "reason", "message", "source", "firstTimestamp", "lastTimestamp", "count", "type", "eventTime",
			"series", "action", "related", "reportingComponent", "reportingInstance",
		},
		filled: []string{"apiVersion", "kind"},
	}.at(""),
	metadataRules.at("metadata"),
)

var NewEvent = merged(
	rules{
		honoured: []string{
			"metadata", "regarding", "reason", "note", "deprecatedSource", "deprecatedFirstTimestamp", "deprecatedLastTimestamp",
			"deprecatedCount", "type", "eventTime", "series", "action", "related", "reportingController", "reportingInstance",
		},
		filled: []string{"apiVersion", "kind"},
	}.at(""),
	metadataRules.at("metadata"),
)

const (
	healthCheck = "has no effect: check the node port itself, which resets connections while its node has no pod for them"
	unchanged   = "has no effect: traffic is forwarded unchanged"
)

// Service keep what says which pods a Service is of and how they are reached.
var Service = merged(typeRules.at(""), metadataRules.at("metadata"), rules{
	filled: []string{"clusterIPs"},
	honoured: []string{
		"type", "selector", "externalName", "clusterIP", "publishNotReadyAddresses",
		"ports", "ports[].name", "ports[].port", "ports[].protocol", "ports[].targetPort", "ports[].nodePort",
		"allocateLoadBalancerNodePorts", "externalIPs", "loadBalancerIP", "loadBalancerSourceRanges", "loadBalancerClass",
		"ipFamilies", "ipFamilyPolicy", // of floating addresses; kinds.adviseService warns where there are none
		"sessionAffinity", "sessionAffinityConfig", "sessionAffinityConfig.clientIP", "sessionAffinityConfig.clientIP.timeoutSeconds",
		"trafficDistribution", "internalTrafficPolicy", "externalTrafficPolicy",
	},
	warned: map[string]string{
		"ports[].appProtocol": unchanged,
		"healthCheckNodePort": healthCheck,
	},
}.at("spec"))

var AddressPool = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{"addresses", "autoAssign"}}.at("spec"))

const noTokens = "has no effect: pods get their tokens without a Secret; 'kubectl create token' makes others"

var ServiceAccount = merged(rules{
	honoured: []string{"metadata", "imagePullSecrets", "imagePullSecrets[].name", "automountServiceAccountToken"}, filled: []string{"apiVersion", "kind"},
	warned: map[string]string{"secrets": noTokens},
}.at(""), metadataRules.at("metadata"))

const noElection = "holon does not elect a holder: the programs that use the lease do"

var Lease = merged(
	rules{honoured: []string{"metadata", "spec"}, filled: []string{"apiVersion", "kind"}}.at(""),
	metadataRules.at("metadata"),
	rules{
		honoured: []string{"holderIdentity", "leaseDurationSeconds", "acquireTime", "renewTime", "leaseTransitions"},
		warned:   map[string]string{"strategy": noElection, "preferredHolder": noElection},
	}.at("spec"),
)
