package fields

// templateFields are a template and the selector of its pods.
var templateFields = []string{
	"template", "template.metadata", "template.spec",
	"selector", "selector.matchLabels", "selector.matchExpressions", "selector.matchExpressions[].key",
	"selector.matchExpressions[].operator", "selector.matchExpressions[].values",
}

// deploymentRules classify appsv1.DeploymentSpec.
var deploymentRules = rules{
	honoured: append([]string{
		"replicas", "strategy", "strategy.type", "strategy.rollingUpdate", "strategy.rollingUpdate.maxSurge",
		"strategy.rollingUpdate.maxUnavailable",
		"minReadySeconds", "progressDeadlineSeconds", "revisionHistoryLimit", "paused",
	}, templateFields...),
}

var Deployment = merged(
	typeRules.at(""), metadataRules.at("metadata"), deploymentRules.at("spec"),
	templateMetadataRules.at("spec.template.metadata"), templateSpec,
)

var (
	ReplicaSet            = replicasFields(templateFields...)
	ReplicationController = replicasFields("selector", "template", "template.metadata", "template.spec")
)

func replicasFields(template ...string) Table {
	spec := rules{honoured: append([]string{"replicas", "minReadySeconds"}, template...)}
	return merged(typeRules.at(""), metadataRules.at("metadata"), spec.at("spec"),
		templateMetadataRules.at("spec.template.metadata"), templateSpec)
}

// statefulSetRules classify appsv1.StatefulSetSpec.
var statefulSetRules = rules{
	honoured: append([]string{
		"replicas", "serviceName", "podManagementPolicy", "ordinals", "ordinals.start", "updateStrategy", "updateStrategy.type",
		"updateStrategy.rollingUpdate", "updateStrategy.rollingUpdate.partition", "updateStrategy.rollingUpdate.maxUnavailable",
		"minReadySeconds", "revisionHistoryLimit",
		"persistentVolumeClaimRetentionPolicy", "persistentVolumeClaimRetentionPolicy.whenDeleted", "persistentVolumeClaimRetentionPolicy.whenScaled",
		"volumeClaimTemplates", "volumeClaimTemplates[].metadata", "volumeClaimTemplates[].spec",
	}, templateFields...),
}

// claimMetadataRules classify the metadata of a claim template.
var claimMetadataRules = rules{
	honoured: []string{"name", "labels", "annotations"},
	filled:   append([]string{"generateName", "namespace"}, metadataRules.filled...),
	warned:   templateMetadataRules.warned,
}

var StatefulSet = merged(
	typeRules.at(""), metadataRules.at("metadata"), statefulSetRules.at("spec"),
	rules{filled: []string{"apiVersion", "kind", "status"}}.at("spec.volumeClaimTemplates[]"),
	claimMetadataRules.at("spec.volumeClaimTemplates[].metadata"), claimRules.at("spec.volumeClaimTemplates[].spec"),
	templateMetadataRules.at("spec.template.metadata"), templateSpec,
)

// daemonSetRules classify appsv1.DaemonSetSpec.
var daemonSetRules = rules{
	honoured: append([]string{
		"updateStrategy", "updateStrategy.type", "updateStrategy.rollingUpdate",
		"updateStrategy.rollingUpdate.maxUnavailable", "updateStrategy.rollingUpdate.maxSurge",
		"minReadySeconds", "revisionHistoryLimit",
	}, templateFields...),
}

var DaemonSet = merged(
	typeRules.at(""), metadataRules.at("metadata"), daemonSetRules.at("spec"),
	templateMetadataRules.at("spec.template.metadata"), templateSpec,
)
