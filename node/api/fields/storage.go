package fields

// claimRules classify corev1.PersistentVolumeClaimSpec.
var claimRules = rules{
	honoured: append([]string{
		"accessModes", "resources", "resources.requests", "resources.requests.storage", "storageClassName", "volumeMode", "volumeName",
		"selector", "dataSource", "dataSource.apiGroup", "dataSource.kind", "dataSource.name",
		"dataSourceRef", "dataSourceRef.apiGroup", "dataSourceRef.kind", "dataSourceRef.name",
	}, selectorFields("selector")...),
	warned: map[string]string{"resources.limits": "not enforced: a volume can use all the space on its node's disk"},
	refused: map[string]string{
		"dataSourceRef.namespace":   "a VolumeSnapshot must be in the claim's namespace; 'holon restore --from' takes a backup of another one",
		"volumeAttributesClassName": "a volume is a directory and has no attributes",
	},
}

const noVolumeSource = "volumes of this kind are not supported: hostPath, local and nfs are"

// volumeRules classify corev1.PersistentVolumeSpec.
var volumeRules = rules{
	honoured: append([]string{
		"accessModes", "capacity", "capacity.storage", "storageClassName", "volumeMode", "persistentVolumeReclaimPolicy",
		"hostPath", "hostPath.path", "hostPath.type", "local", "local.path",
		"nfs", "nfs.server", "nfs.path", "nfs.readOnly", "mountOptions",
		"claimRef", "claimRef.apiVersion", "claimRef.kind", "claimRef.namespace", "claimRef.name", "claimRef.uid",
		"nodeAffinity", "nodeAffinity.required", "nodeAffinity.required.nodeSelectorTerms",
	}, nodeTermFields("nodeAffinity.required.nodeSelectorTerms[]")...),
	filled: []string{"claimRef.resourceVersion", "claimRef.fieldPath"},
	refused: map[string]string{
		"local.fsType":              "holon mounts no devices: name a directory",
		"volumeAttributesClassName": "a volume is a directory and has no attributes",

		"awsElasticBlockStore": noVolumeSource, "azureDisk": noVolumeSource, "azureFile": noVolumeSource, "cephfs": noVolumeSource,
		"cinder": noVolumeSource, "csi": noVolumeSource, "fc": noVolumeSource, "flexVolume": noVolumeSource, "flocker": noVolumeSource,
		"gcePersistentDisk": noVolumeSource, "glusterfs": noVolumeSource, "iscsi": noVolumeSource,
		"photonPersistentDisk": noVolumeSource, "portworxVolume": noVolumeSource, "quobyte": noVolumeSource, "rbd": noVolumeSource,
		"scaleIO": noVolumeSource, "storageos": noVolumeSource, "vsphereVolume": noVolumeSource,
	},
}

var Volume = merged(typeRules.at(""), metadataRules.at("metadata"), volumeRules.at("spec"))

var Claim = merged(typeRules.at(""), metadataRules.at("metadata"), claimRules.at("spec"))

var StorageClass = merged(rules{
	honoured: []string{
		"metadata", "provisioner", "parameters", "reclaimPolicy", "mountOptions", "allowVolumeExpansion", "volumeBindingMode",
		"allowedTopologies", "allowedTopologies[].matchLabelExpressions", "allowedTopologies[].matchLabelExpressions[].key",
		"allowedTopologies[].matchLabelExpressions[].values",
	},
	filled: []string{"apiVersion", "kind"},
}.at(""), metadataRules.at("metadata"))

var Snapshot = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{"nodes"}}.at("spec"))

var BackupTarget = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{
	"url", "secretRef", "secretRef.namespace", "secretRef.name", "hostKey", "schedule", "timeZone", "suspend",
	"keep", "keep.last", "keep.hourly", "keep.daily", "keep.weekly", "keep.monthly", "keep.yearly",
}}.at("spec"))

var Receiver = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{
	"type", "secretRef", "secretRef.namespace", "secretRef.name", "after", "severity", "every", "from", "to",
}}.at("spec"))

var GitSource = merged(typeRules.at(""), metadataRules.at("metadata"), rules{honoured: []string{
	"url", "branch", "path", "interval", "serviceAccountName", "secretName", "envSecretName", "targetNamespace", "suspend", "majorityOnly", "sync", "rewind", "prune",
	"commit", "release", "values", "valuesFrom",
}}.at("spec"))

var VolumeSnapshot = merged(typeRules.at(""), metadataRules.at("metadata"), rules{
	honoured: []string{"source", "source.persistentVolumeClaimName", "volumeSnapshotClassName"},
	refused:  map[string]string{"source.volumeSnapshotContentName": "holon has no VolumeSnapshotContents: name a claim"},
}.at("spec"))
