package tidy

// A verdict says how somebody who does not read Events learns of a Warning.
type verdict struct {
	problems []string // the reasons under which it is in the list of problems if it lasts
	excuse   string   // or why it need not be
}

func listedAs(problems ...string) verdict { return verdict{problems: problems} }
func excused(why string) verdict          { return verdict{excuse: why} }

// warnings has a verdict for each reason that a node gives a Warning Event.
var warnings = map[string]verdict{
	// Pods and workloads
	"CreateContainerConfigError":      listedAs("CannotStart"),
	"FailedCreate":                    listedAs("FailedCreate", "Unschedulable"),
	"FailedScheduling":                listedAs("Unschedulable"),
	"Restarting":                      listedAs("Crashing"),
	"FailedPostStartHook":             listedAs("Crashing"),
	"Unhealthy":                       listedAs("NotReady", "Crashing"),
	"FailedMount":                     listedAs("FailedMount", "FilesNotWritten"),
	"ResizeError":                     listedAs("ResizeError"),
	"StandbyFailed":                   listedAs("StandbyFailed"),
	"DeviceChanged":                   listedAs("CannotStart", "Unschedulable"),
	"LeaseEnded":                      listedAs("WaitingForLease"),
	"Preempted":                       listedAs("Unschedulable", "PodFailed"),
	"InvalidTemplate":                 listedAs("NoPod"),
	"PlanNotWritten":                  listedAs("PlanNotWritten"),
	"PodFailed":                       listedAs("JobFailed", "CronJobFailed"),
	"DeadlineExceeded":                listedAs("JobFailed", "CronJobFailed"),
	"NotRepeated":                     listedAs("CronJobFailed"),
	"NetworkPolicyUnsupported":        listedAs("CannotStart", "Unschedulable"),
	"NodeAffinity":                    listedAs("CannotStart", "Unschedulable"),
	"Completed":                       excused("it is never a Warning, and only shares its variable with PodFailed"),
	"StaysWithVolume":                 excused("the pod runs, and 'holon why' says where and why for as long as it stays"),
	"AddressGone":                     excused("the pod is made anew, and is listed if it does not start"),
	"Failed":                          excused("it is about a debugging container, whose user sees the error"),
	"FailedPreStopHook":               excused("the pod ends all the same"),
	"OrphanRemoved":                   excused("the node has stopped a pod that nobody wants"),
	"MissedSchedule":                  excused("the last of the missed runs is made up for"),
	"TooManyMissedTimes":              excused("the last of the missed runs is made up for"),
	"UnexpectedJob":                   excused("somebody has made a Job with the name of one run, and the next run has another name"),
	"FailedPull":                      listedAs("ImageMissing"),
	"FailedToRetrieveImagePullSecret": listedAs("ImageMissing"),
	"RegistryUnreachable":             excused("the pod starts with a copy of its image"),
	"ImagesDiffer":                    excused("the pod starts with one of them, and 'holon image load' warns whoever causes it"),

	// Volumes, backups and snapshots
	"FailedBinding":          listedAs("Unschedulable"),
	"VolumeUnused":           listedAs("VolumeUnused", "VolumeSetAside"),
	"VolumeFailedDelete":     listedAs("VolumeNotTidied"),
	"VolumeFailedUndelete":   listedAs("VolumeNotTidied"),
	"VolumeMoveFailed":       listedAs("VolumeNotTidied"), // a move that fails leaves the volume where it was, and its command says so
	"VolumeFrozen":           listedAs("VolumeFrozen"),
	"VolumeStopped":          listedAs("VolumeWaiting"),
	"VolumeDiffers":          listedAs("VolumeDiffers"),
	"VolumeFailedOver":       listedAs("VolumeDegraded"),
	"VolumeForced":           listedAs("VolumeSetAside"),
	"VolumeAbandoned":        excused("an administrator has asked for it"),
	"VolumeConversionFailed": excused("the claim stays as it was, and the command says so"),
	"VolumeRemovedEarly":     listedAs("DiskNearlyFull"),
	"BackupFailed":           listedAs("BackupFailed"),
	"BackupOverdue":          listedAs("BackupOverdue"),
	"BackupsDamaged":         listedAs("BackupsDamaged"),
	"BackupsNotRemoved":      listedAs("BackupsNotRemoved"),
	"BackupHookFailed":       listedAs("BackupHookFailed"),
	"ThawFailed":             listedAs("ThawFailed"),
	"CopyFailed":             listedAs("CopyFailed"),

	// Traffic
	"ServiceNotCarried":        listedAs("ServiceNotCarried"),
	"IngressNotServed":         listedAs("IngressNotServed"),
	"PodNetworkDegraded":       listedAs("PodNetworkDegraded"),
	"FirewallBlocks":           listedAs("FirewallBlocks"),
	"ClientAddressHidden":      listedAs("ClientAddressHidden"),
	"AddressNotHeld":           listedAs("AddressNotHeld"),
	"NetworkPolicyNotEnforced": listedAs("NetworkPolicyNotEnforced"),
	"AddressInUse":             listedAs("AddressUnheld"),
	"LoadBalancerPending":      listedAs("LoadBalancerPending"),
	"ExternalIPPending":        listedAs("LoadBalancerPending"),
	"NodePortTaken":            listedAs("NodePortTaken"),
	"CIDRNotAvailable":         listedAs("CIDRNotAvailable"),
	"CertificateFailed":        listedAs("CertificateFailed"),
	"AddressHeld":              excused("it is never a Warning, and only shares its variable with AddressInUse"),
	"ClusterIPReallocated":     excused("the Service works at its new address, and its name leads there"),
	"NodePortReallocated":      excused("the Service works at its new port"),
	"LoadBalancerReallocated":  excused("the Service works at its new address"),
	"PodCIDRReallocated":       excused("the pods are made anew in the new subnet"),

	// Members
	"NodeUnreachable": listedAs("NodeUnreachable"),
	"HomesHeld":       listedAs("NodeUnreachable"),
	"NameTaken":       listedAs("NameTaken"),
	"Cloned":          listedAs("Cloned"),
	"AwaitsUpdate":    listedAs("MemberTooOld"),
	"NodeUnsteady":    excused("the penalty ends by itself, and the node is listed whenever it is away"),
	"MemberEvicted":   excused("an administrator has asked for it"),
	"Evicted":         excused("an administrator has asked for it, and this node stops"),
	"VotersRecovered": excused("an administrator has asked for it"),
	"MemberRejected":  excused("the record is ignored, and the members stay as they were"),
	"BadFrame":        excused("the message is ignored, and a member that sends nothing else becomes unreachable"),

	// Records
	"FieldConflict":    listedAs("Conflict"),
	"NameConflict":     listedAs("Conflict"),
	"MergedInvalid":    listedAs("MergedInvalid"), // a custom object is served as it is, and its next edit has to mend it
	"InvalidRecord":    listedAs("InvalidRecord"),
	"SyncHeld":         listedAs("SyncHeld"),
	"NotWritten":       excused("a write fails if its object has just gone, or if the disk fails, which is listed"),
	"ResultNotWritten": excused("a write fails if its object has just gone, or if the disk fails, which is listed"),
	"NotDeleted":       excused("a write fails if its object has just gone, or if the disk fails, which is listed"),
	"EditLost":         excused("the merge is over, and all nodes have the same object"),
	"DeletedAgain":     excused("the merge is over, and all nodes have the same object"),
	"Quarantined":      excused("the cluster runs without the record, and 'holon status' has a note while it is kept"),
	"ReplicaForked":    excused("the node mends this itself"),
	"ReplicaRenewed":   excused("the node mends this itself"),
	"ReplicaReplaced":  excused("the node mends this itself"),
	"StoreDivergence":  excused("the nodes mend this themselves"),

	// Reasons that are computed, by folder and expression. The verdict must hold for any value, also one that is added later.
	"node/core/internal/run: pod.FailureEvent(err.Kind, r.failed)": listedAs("CannotStart", "ImageMissing"),  // whatever order has failed
	"node/core/internal/run: reason":                               listedAs("CannotStart", "Unschedulable"), // why a node refuses a pod
	"node/core/internal/run: state.EndReason(e.Message)":           listedAs("PodFailed", "Unschedulable"),
	"node/core/internal/run: t.Reason":                             listedAs("NodeCondition"),     // a pressure, which is a condition too
	"node/core/internal/scale: is.Reason":                          listedAs("AutoscalerFailing"), // of any false condition
	"node/internal/gitops: r.Reason":                               listedAs("FetchFailed"),       // any is a problem under its own name
	"node/internal/traffic/ingresses: p.Reason":                    listedAs("IngressNoBackend"),  // the same, but for IngressNoEffect
	"node/core/internal/gc: e.Reason":                              excused("it passes on a Fact, which has its verdict where it is made"),
	"ApplyFailed":                                                  listedAs("ApplyFailed"),
}
