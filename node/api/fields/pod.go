package fields

const (
	noProfiles     = "not supported: the container gets the default profile of its runtime"
	noSeccompFiles = "seccomp profiles from files on the node are not supported; use RuntimeDefault or Unconfined"
	noVolumeKind   = "this kind of volume is not supported yet; use configMap, secret, downwardAPI, projected, emptyDir, hostPath, nfs or persistentVolumeClaim"
	noEphemeral    = "not supported: use emptyDir for data that is deleted with the pod, or a PersistentVolumeClaim for data that stays"
	noDevices      = "resource claims are not supported; ask for a device in resources.limits, such as nvidia.com/gpu: 1"
)

// podSpecRules classify corev1.PodSpec but for its containers.
var podSpecRules = rules{
	honoured: []string{
		"containers", "initContainers", "volumes", "restartPolicy", "terminationGracePeriodSeconds", "nodeSelector", "nodeName", "hostname", "subdomain",
		"enableServiceLinks", "activeDeadlineSeconds", "overhead", "overhead.*", "preemptionPolicy", "runtimeClassName",
		"readinessGates", "readinessGates[].conditionType", "affinity", "priorityClassName", "serviceAccountName", "serviceAccount", "automountServiceAccountToken",
		"securityContext", "securityContext.fsGroup", "securityContext.fsGroupChangePolicy", "securityContext.runAsGroup",
		"securityContext.runAsNonRoot", "securityContext.runAsUser", "securityContext.supplementalGroups",
		"securityContext.seccompProfile", "securityContext.seccompProfile.type",
		"securityContext.sysctls", "securityContext.sysctls[].name", "securityContext.sysctls[].value",
		"tolerations", "tolerations[].key", "tolerations[].operator", "tolerations[].value", "tolerations[].effect",
		"tolerations[].tolerationSeconds",
		"topologySpreadConstraints", "topologySpreadConstraints[].maxSkew", "topologySpreadConstraints[].topologyKey",
		"topologySpreadConstraints[].whenUnsatisfiable", "topologySpreadConstraints[].minDomains",
		"topologySpreadConstraints[].labelSelector",
		"topologySpreadConstraints[].nodeAffinityPolicy", "topologySpreadConstraints[].nodeTaintsPolicy",
		"volumes[].name",
		"volumes[].emptyDir", "volumes[].emptyDir.medium", "volumes[].emptyDir.sizeLimit",
		"volumes[].hostPath", "volumes[].hostPath.path", "volumes[].hostPath.type",
		"volumes[].nfs", "volumes[].nfs.server", "volumes[].nfs.path", "volumes[].nfs.readOnly",
		"imagePullSecrets", "imagePullSecrets[].name",
		"hostAliases", "hostAliases[].ip", "hostAliases[].hostnames", "shareProcessNamespace",
		"hostIPC", "hostNetwork", "hostPID",
		"dnsPolicy", "dnsConfig", "dnsConfig.nameservers", "dnsConfig.searches",
		"dnsConfig.options", "dnsConfig.options[].name", "dnsConfig.options[].value",
		"volumes[].configMap", "volumes[].configMap.name", "volumes[].configMap.optional", "volumes[].configMap.defaultMode",
		"volumes[].configMap.items", "volumes[].configMap.items[].key", "volumes[].configMap.items[].path",
		"volumes[].configMap.items[].mode",
		"volumes[].persistentVolumeClaim", "volumes[].persistentVolumeClaim.claimName", "volumes[].persistentVolumeClaim.readOnly",
		"volumes[].secret", "volumes[].secret.secretName", "volumes[].secret.optional", "volumes[].secret.defaultMode",
		"volumes[].secret.items", "volumes[].secret.items[].key", "volumes[].secret.items[].path",
		"volumes[].secret.items[].mode",
		"volumes[].downwardAPI", "volumes[].downwardAPI.defaultMode", "volumes[].downwardAPI.items",
		"volumes[].projected", "volumes[].projected.defaultMode", "volumes[].projected.sources",
		"volumes[].projected.sources[].configMap", "volumes[].projected.sources[].configMap.name",
		"volumes[].projected.sources[].configMap.optional", "volumes[].projected.sources[].configMap.items",
		"volumes[].projected.sources[].configMap.items[].key", "volumes[].projected.sources[].configMap.items[].path",
		"volumes[].projected.sources[].configMap.items[].mode",
		"volumes[].projected.sources[].secret", "volumes[].projected.sources[].secret.name",
		"volumes[].projected.sources[].secret.optional", "volumes[].projected.sources[].secret.items",
		"volumes[].projected.sources[].secret.items[].key", "volumes[].projected.sources[].secret.items[].path",
		"volumes[].projected.sources[].secret.items[].mode",
		"volumes[].projected.sources[].downwardAPI", "volumes[].projected.sources[].downwardAPI.items",
		"volumes[].projected.sources[].serviceAccountToken", "volumes[].projected.sources[].serviceAccountToken.path",
		"volumes[].projected.sources[].serviceAccountToken.audience", "volumes[].projected.sources[].serviceAccountToken.expirationSeconds",
	},
	filled: []string{"priority"},
	warned: map[string]string{
		"hostUsers":         "has no effect: the container runtime decides about user namespaces",
		"setHostnameAsFQDN": "not supported yet: the pod only has its short hostname",
		"topologySpreadConstraints[].matchLabelKeys": "not supported yet: the whole constraint has no effect",

		"securityContext.appArmorProfile":          noProfiles,
		"securityContext.seLinuxChangePolicy":      noProfiles,
		"securityContext.seLinuxOptions":           noProfiles,
		"securityContext.supplementalGroupsPolicy": "not supported: groups from the image are added unless runAsGroup is set",
	},
	refused: map[string]string{
		"ephemeralContainers": "are added to a pod that runs, with kubectl debug",
		"hostnameOverride":    "not supported yet; use hostname",
		"os":                  "holon runs Linux containers",
		"resourceClaims":      noDevices,
		"resources":           "resources of the whole pod are not supported yet; set them on its containers",
		"schedulerName":       "holon's own scheduler places every pod",
		"schedulingGates":     "not supported, and the pod would start before its gates open",
		"workloadRef":         "gang scheduling is not supported",

		"securityContext.seccompProfile.localhostProfile":  noSeccompFiles,
		"volumes[].projected.sources[].clusterTrustBundle": noVolumeKind,
		"volumes[].projected.sources[].podCertificate":     noVolumeKind,
		"securityContext.windowsOptions":                   "holon runs Linux containers",

		"volumes[].awsElasticBlockStore": noVolumeKind, "volumes[].azureDisk": noVolumeKind, "volumes[].azureFile": noVolumeKind,
		"volumes[].cephfs": noVolumeKind, "volumes[].cinder": noVolumeKind, "volumes[].csi": noVolumeKind,
		"volumes[].ephemeral": noEphemeral, "volumes[].fc": noVolumeKind,
		"volumes[].flexVolume": noVolumeKind, "volumes[].flocker": noVolumeKind, "volumes[].gcePersistentDisk": noVolumeKind,
		"volumes[].gitRepo": noVolumeKind, "volumes[].glusterfs": noVolumeKind,
		"volumes[].image": noVolumeKind, "volumes[].iscsi": noVolumeKind,
		"volumes[].photonPersistentDisk": noVolumeKind,
		"volumes[].portworxVolume":       noVolumeKind, "volumes[].quobyte": noVolumeKind,
		"volumes[].rbd": noVolumeKind, "volumes[].scaleIO": noVolumeKind,
		"volumes[].storageos": noVolumeKind, "volumes[].vsphereVolume": noVolumeKind,
	},
	harmless: map[string][]any{
		"hostUsers":         {true},
		"setHostnameAsFQDN": {false},
		"os":                {map[string]any{"name": "linux"}},
		"schedulerName":     {"default-scheduler"},
		"securityContext.supplementalGroupsPolicy": {"Merge"},
	},
}

// containerRules classify corev1.Container.
var containerRules = rules{
	honoured: []string{
		"name", "image", "imagePullPolicy", "command", "args", "workingDir",
		"ports", "ports[].name", "ports[].containerPort", "ports[].hostPort", "ports[].hostIP", "ports[].protocol",
		"env", "env[].name", "env[].value", "env[].valueFrom",
		"env[].valueFrom.fieldRef", "env[].valueFrom.fieldRef.apiVersion", "env[].valueFrom.fieldRef.fieldPath",
		"env[].valueFrom.resourceFieldRef", "env[].valueFrom.resourceFieldRef.containerName",
		"env[].valueFrom.resourceFieldRef.resource", "env[].valueFrom.resourceFieldRef.divisor",
		"env[].valueFrom.configMapKeyRef", "env[].valueFrom.configMapKeyRef.name",
		"env[].valueFrom.configMapKeyRef.key", "env[].valueFrom.configMapKeyRef.optional",
		"env[].valueFrom.secretKeyRef", "env[].valueFrom.secretKeyRef.name",
		"env[].valueFrom.secretKeyRef.key", "env[].valueFrom.secretKeyRef.optional",
		"envFrom[].secretRef", "envFrom[].secretRef.name", "envFrom[].secretRef.optional",
		"envFrom", "envFrom[].prefix", "envFrom[].configMapRef", "envFrom[].configMapRef.name", "envFrom[].configMapRef.optional",
		"resources", "resources.requests", "resources.requests.cpu", "resources.requests.memory",
		"resources.limits", "resources.limits.cpu", "resources.limits.memory", "resources.limits.*", "resources.requests.*",
		"volumeMounts", "volumeMounts[].name", "volumeMounts[].mountPath", "volumeMounts[].subPath", "volumeMounts[].subPathExpr", "volumeMounts[].readOnly",
		"securityContext", "securityContext.allowPrivilegeEscalation", "securityContext.capabilities",
		"securityContext.capabilities.add", "securityContext.capabilities.drop", "securityContext.privileged",
		"securityContext.readOnlyRootFilesystem", "securityContext.runAsGroup", "securityContext.runAsNonRoot",
		"securityContext.runAsUser", "securityContext.seccompProfile", "securityContext.seccompProfile.type",
		"resizePolicy", "resizePolicy[].resourceName", "resizePolicy[].restartPolicy",
		"stdin", "stdinOnce", "tty", "terminationMessagePath", "terminationMessagePolicy",
	},
	warned: map[string]string{
		"volumeMounts[].mountPropagation":  "mount propagation is not supported",
		"volumeMounts[].recursiveReadOnly": "only the mount itself is read-only",

		"resources.limits.ephemeral-storage":   "only data in emptyDir volumes on disk counts towards the limit",
		"resources.requests.ephemeral-storage": "not supported yet: ignored when choosing a node for the pod",

		"securityContext.appArmorProfile": noProfiles,
		"securityContext.procMount":       "not supported: /proc is masked as usual",
		"securityContext.seLinuxOptions":  noProfiles,
	},
	refused: map[string]string{
		"env[].valueFrom.fileKeyRef": "variables from files are not supported",
		"resources.claims":           noDevices,
		"restartPolicy":              "only init containers can have their own restart policy: Always, which makes them sidecars; set it on the pod",
		"restartPolicyRules":         "restart rules for a single container are not supported yet; set restartPolicy on the pod",
		"volumeDevices":              noVolumeKind,

		"securityContext.seccompProfile.localhostProfile": noSeccompFiles,
		"securityContext.windowsOptions":                  "holon runs Linux containers",
	},
	harmless: map[string][]any{
		"volumeMounts[].mountPropagation":  {"None"},
		"volumeMounts[].recursiveReadOnly": {"Disabled"},
		"securityContext.procMount":        {"Default"},
	},
}

// probeRules classify corev1.Probe.
var probeRules = rules{
	honoured: []string{
		"httpGet", "httpGet.path", "httpGet.port", "httpGet.host", "httpGet.scheme",
		"httpGet.httpHeaders", "httpGet.httpHeaders[].name", "httpGet.httpHeaders[].value",
		"tcpSocket", "tcpSocket.port", "tcpSocket.host", "exec", "exec.command", "grpc", "grpc.port", "grpc.service",
		"initialDelaySeconds", "periodSeconds", "timeoutSeconds", "successThreshold", "failureThreshold",
		"terminationGracePeriodSeconds",
	},
}

// hookRules classify corev1.LifecycleHandler.
var hookRules = rules{
	honoured: []string{
		"exec", "exec.command", "sleep", "sleep.seconds",
		"httpGet", "httpGet.path", "httpGet.port", "httpGet.host", "httpGet.scheme",
		"httpGet.httpHeaders", "httpGet.httpHeaders[].name", "httpGet.httpHeaders[].value",
	},
	refused: map[string]string{"tcpSocket": "not supported: such a hook always fails in Kubernetes, too; use exec or httpGet"},
}

// containerTable is a container at a path, with its probes and hooks.
func containerTable(at string) Table {
	all := []Table{containerRules.at(at), rules{
		honoured: []string{"lifecycle"},
		warned:   map[string]string{"lifecycle.stopSignal": "not supported yet: containers are stopped with SIGTERM"},
		harmless: map[string][]any{"lifecycle.stopSignal": {"SIGTERM"}},
	}.at(at)}
	for _, probe := range []string{".livenessProbe", ".readinessProbe", ".startupProbe"} {
		all = append(all, Table{at + probe: {handling: honoured}}, probeRules.at(at+probe))
	}
	for _, hook := range []string{".lifecycle.postStart", ".lifecycle.preStop"} {
		all = append(all, Table{at + hook: {handling: honoured}}, hookRules.at(at+hook))
	}
	return merged(all...)
}

// downwardRules classify a file of the downward API.
var downwardRules = rules{honoured: []string{
	"path", "mode", "fieldRef", "fieldRef.apiVersion", "fieldRef.fieldPath",
	"resourceFieldRef", "resourceFieldRef.containerName", "resourceFieldRef.resource", "resourceFieldRef.divisor",
}}

// podSpecTable is a pod's spec at a path. An init container may say that it is a sidecar.
func podSpecTable(at string) Table {
	inits := containerTable(at + ".initContainers[]")
	inits[at+".initContainers[].restartPolicy"] = rule{handling: honoured}
	return merged(podSpecRules.at(at), downwardRules.at(at+".volumes[].downwardAPI.items[]"),
		downwardRules.at(at+".volumes[].projected.sources[].downwardAPI.items[]"), affinityTable(at+".affinity"),
		rules{honoured: selectorFields("labelSelector")}.at(at+".topologySpreadConstraints[]"), containerTable(at+".containers[]"), inits)
}

var templateSpec = podSpecTable("spec.template.spec")

// podMetadataRules differ: a pod with an owner is one that holon derives; see
// validatePodCreate and validatePodUpdate.
var podMetadataRules = rules{
	honoured: []string{"name", "generateName", "namespace", "labels", "annotations", "finalizers"},
	filled:   append([]string{"ownerReferences"}, metadataRules.filled...),
}

var Pod = merged(typeRules.at(""), podMetadataRules.at("metadata"), podSpecTable("spec"),
	rules{honoured: []string{"ephemeralContainers", "ephemeralContainers[].targetContainerName"}}.at("spec"), containerTable("spec.ephemeralContainers[]"))
