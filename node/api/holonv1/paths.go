// Package holonv1 has the paths, requests, answers and errors of holon's own routes, those that Kubernetes has no words for.
// The command line and the parts of a node import it; only the daemon needs the server, package api.
package holonv1

import "holon/node/api/kinds"

// Path is where all of these routes begin. The first segment behind it is the resource by which RBAC knows a route.
const Path = "/apis/" + kinds.HolonGroup + "/" + kinds.HolonVersion

// NoNamespace stands in a path for the namespace of an object that has none.
const NoNamespace = "-"

// The cluster as one node sees it. With ?watch=1, the first three answer in JSON lines.
const (
	StatusPath   = Path + "/status"       // GET: ClusterStatus
	ViewPath     = Path + "/view"         // GET: view.Frame
	ProblemsPath = ViewPath + "/problems" // GET: view.ProblemList
	ReachPath    = StatusPath + "/all"    // GET: view.ReachList
	QuorumPath   = StatusPath + "/quorum" // GET: Quorum
	WhyPath      = Path + "/why"          // GET: view.WhyList; GET /RESOURCE/NAMESPACE/NAME: Why
	WhatIfPath   = Path + "/whatif"       // GET ?lose=NODE&lose=NODE: WhatIf
)

// Members, and what is placed on them.
const (
	TokensPath        = Path + "/tokens"         // GET: TokenList; POST TokenRequest: TokenCreated; DELETE /ID
	DrainPath         = Path + "/drain"          // POST: lines of Progress
	LeavePath         = Path + "/leave"          // POST: lines of Progress
	ConfirmSyncPath   = Path + "/sync/confirm"   // POST: lines of Progress
	EvictPath         = Path + "/evict"          // POST /NAME MemberEviction: MemberEvicted
	RecoverQuorumPath = Path + "/quorum/recover" // POST QuorumRecovery: QuorumRecovered
	RebalancePath     = Path + "/rebalance"      // POST RebalanceRequest: Rebalanced
)

// Objects. Each path goes on with /RESOURCE/NAMESPACE/NAME.
const (
	ConflictsPath = Path + "/conflicts" // POST Settlement
	CompactPath   = Path + "/compact"   // POST Compaction: Compacted
)

// Security.
const (
	CredentialsPath = Path + "/credentials" // POST access.CredentialRequest: access.Credential
	LinksPath       = Path + "/links"       // POST LinkRequest: Link
	DataKeysPath    = Path + "/datakeys"    // GET: DataKeyList; POST: the DataKeyInfo of a new one
	RotationPath    = Path + "/rotation"    // GET: RotationPlan; POST RotationRequest: lines of Progress
)

// Volumes. From AbandonPath on, each path goes on with /NAMESPACE/CLAIM.
const (
	VolumesPath     = Path + "/volumes"                       // GET: VolumeList; DELETE /NODE/VOLUME
	UndeletePath    = VolumesPath + "/undelete"               // POST VolumeUndeletion: VolumeUndeleted
	AbandonPath     = VolumesPath + "/persistentvolumeclaims" // POST VolumeAbandonment
	ArchivesPath    = VolumesPath + "/archives"               // GET: a tar archive; PUT one: lines of ArchiveNote
	MovesPath       = VolumesPath + "/moves"                  // POST VolumeMoveRequest, GET or DELETE ?from=NODE: VolumeMove
	PromotionsPath  = VolumesPath + "/promotions"             // POST VolumePromotionRequest: VolumePromotion
	ConversionsPath = VolumesPath + "/conversions"            // POST VolumeConversionRequest, GET or DELETE ?node=NODE: VolumeConversion
	RepairsPath     = VolumesPath + "/repairs"                // POST VolumeRepairRequest: a VolumeConversion, to be followed at ConversionsPath
)

// SnapshotPath answers GET with the cluster's objects, in the format of crdt/snapshot.
const SnapshotPath = Path + "/snapshot"

// Backups. RestoreClaimPath and RestoreFilesPath go on with /NAMESPACE/CLAIM.
const (
	LocateBackupsPath  = Path + "/backups/locate"                  // POST BackupAccess with only a URL: BackupPlace
	ProbeBackupsPath   = Path + "/backups/probe"                   // POST BackupAccess: BackupProbe
	CheckBackupsPath   = Path + "/backups/check"                   // POST BackupCheck: lines of BackupCheckLine
	BackupProgressPath = Path + "/backups/progress"                // GET /NODE: BackupProgress
	RestoreClaimPath   = Path + "/restores/persistentvolumeclaims" // GET ?BackupChoice: RestorePoint; POST one to restore it in place
	RestoreFilesPath   = Path + "/restores/files"                  // GET ?ref=REF&path=PATH: a tar archive
	RecoveriesPath     = Path + "/recoveries"                      // POST RecoveryRequest: lines of RecoveryLine
)

// Images.
const (
	ImagesPath      = Path + "/images"       // GET ?node=NODE: ImageList; POST an archive with the trailer ImageSum: lines of ImageProgress
	CopyImagePath   = ImagesPath + "/copy"   // POST ImageCopy: lines of Progress
	FindImagePath   = ImagesPath + "/find"   // GET ?name=NAME: ImageHoldings
	PullImagePath   = ImagesPath + "/pull"   // POST ImagePull: lines of Progress
	ImageCopiesPath = ImagesPath + "/copies" // DELETE ?name=NAME&node=NODE&force=true: ImageRemoved
)

// Monitoring.
const (
	UsagePath        = Path + "/usage"              // GET, also ?history=nodes or ?workload=KEY: view.Usage
	TestReceiverPath = Path + "/notifications/test" // POST ReceiverTest: ReceiverTested
)
