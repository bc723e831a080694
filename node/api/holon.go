package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/kinds"
	"holon/node/api/view"
)

const (
	holonPath = "/apis/" + kinds.HolonGroup + "/" + kinds.HolonVersion + "/"

	// noNamespace stands for none in the path of why.
	noNamespace = "-"
)

// Members joins nodes to the cluster and parts them from it.
type Members interface {
	// Status is this node's view of the cluster.
	Status(ctx context.Context) (ClusterStatus, error)
	// CreateToken, Tokens and RevokeToken manage join tokens.
	CreateToken(ctx context.Context, uses int, ttl time.Duration) (token string, info TokenInfo, err error)
	Tokens(ctx context.Context) ([]TokenInfo, error)
	RevokeToken(ctx context.Context, id string) error
	// Leave removes this node from the cluster for good; Drain stops its pods
	// and moves them away (`holon down` follows it with a signal of its own).
	Leave(ctx context.Context, progress func(string)) error
	Drain(ctx context.Context, progress func(string)) error
	// EvictMember ends the membership of another node for good: by its name, or by its peer
	// ID where several bore one.
	EvictMember(ctx context.Context, member string, e MemberEviction) error
	// ConfirmSync lets a sync of this node drop what its peers have deleted, though
	// it is much.
	ConfirmSync(ctx context.Context, progress func(string)) error
}

// TokenRequest asks for a join token.
type TokenRequest struct {
	Uses       int   `json:"uses"`
	TTLSeconds int64 `json:"ttlSeconds"`
}

// TokenCreated is a new token with its secret, shown only once.
type TokenCreated struct {
	Token string    `json:"token"`
	Info  TokenInfo `json:"info"`
}

// TokenList is the answer to a list of tokens.
type TokenList struct {
	Items []TokenInfo `json:"items"`
}

// Progress is one line of the answer to drain and leave: some with Progress, then
// one with Done or Error.
type Progress struct {
	Progress string `json:"progress,omitempty"`
	Done     bool   `json:"done,omitempty"`
	Error    string `json:"error,omitempty"`
}

// holonRoutes serve what Kubernetes has no words for:
//
//	GET    status          GET status?watch=1   the latter in JSON lines
//	GET    status/all                      a view.ReachList
//	GET    status/quorum                   a Quorum
//	POST   quorum/recover                  a QuorumRecovery; answers a QuorumRecovered
//	GET    view            GET view?watch=1     a view.Frame, or lines of them
//	GET    view/problems   also with watch=1    a view.ProblemList, or lines of them
//	GET    usage           GET usage?history=nodes     GET usage?workload=KEY     a view.Usage
//	POST   links                           a LinkRequest; answers a Link
//	GET    why                             a view.WhyList
//	GET    why/RESOURCE/NAMESPACE/NAME     NAMESPACE "-" for none
//	POST   conflicts/RESOURCE/NAMESPACE/NAME    a Settlement
//	POST   compact/RESOURCE/NAMESPACE/NAME      a Compaction
//	GET    tokens          POST tokens     DELETE tokens/ID
//	GET    datakeys        POST datakeys   the latter makes a new one
//	POST   credentials                     a CredentialRequest; answers a Credential
//	POST   drain           POST leave      JSON lines, see Progress
//	POST   evict/NAME                      a MemberEviction; answers a MemberEvicted
//	GET    rotation                        a RotationPlan; POST takes a RotationRequest and answers JSON lines, see Progress
//	POST   rebalance                       a RebalanceRequest
//	GET    whatif?lose=NODE&lose=NODE
//	GET    snapshot                        bytes, see crdt/snapshot
//	GET    images?node=NAME                without a node: of all
//	POST   images                          an archive, its SHA-256 as a trailer; see ImageProgress
//	POST   images/copy                     an ImageCopy; JSON lines, see Progress
//	GET    images/find?name=NAME           an ImageHoldings
//	DELETE images/copies?name=NAME&node=NODE&force=true    an ImageRemoved
//	POST   images/pull                     an ImagePull; JSON lines, see Progress
//	GET    restores/persistentvolumeclaims/NAMESPACE/NAME?id=ID    a RestorePoint, see BackupChoice; POST restores one in place
//	GET    restores/files/NAMESPACE/NAME?ref=REF&path=PATH         a tar archive
//	POST   recoveries                      a RecoveryRequest; JSON lines, see RecoveryLine
//	GET    volumes                         a VolumeList
//	POST   volumes/persistentvolumeclaims/NAMESPACE/NAME    a VolumeAbandonment
//	GET    volumes/archives/NAMESPACE/NAME    a tar archive; PUT takes one, see ArchiveRequest and ArchiveNote
//	DELETE volumes/NODE/VOLUME             one that is unused
//	POST   volumes/undelete                a VolumeUndeletion; the answer is a VolumeUndeleted
//	POST   volumes/moves/NAMESPACE/NAME    a VolumeMoveRequest; the answer is a VolumeMove
//	GET    volumes/moves/NAMESPACE/NAME?from=NODE    a VolumeMove; DELETE cancels it
//	POST   volumes/promotions/NAMESPACE/NAME     a VolumePromotionRequest; the answer is a VolumePromotion
//	POST   volumes/conversions/NAMESPACE/NAME    a VolumeConversionRequest; the answer is a VolumeConversion
//	GET    volumes/conversions/NAMESPACE/NAME?node=NODE    a VolumeConversion; DELETE cancels it
//	POST   backups/locate                  a BackupAccess with only a URL; answers a BackupPlace
//	POST   backups/probe                   a BackupAccess; answers a BackupProbe
//	POST   backups/check                   a BackupCheck; JSON lines, see BackupCheckLine
//	GET    backups/progress/NODE           a BackupProgress
//	POST   notifications/test              a ReceiverTest; answers a ReceiverTested
//	POST   sync/confirm                    JSON lines, see Progress
func (s *Server) holonRoutes(mux *http.ServeMux) {
	handle := func(pattern string, f func(http.ResponseWriter, *http.Request) error) {
		mux.Handle(pattern, answerWith(f))
	}
	b := s.config.Backend
	ledger := func() (*backupLedger, error) { return readBackupLedger(s.config.Cache, b) }
	images, volumes, plans, tokens, keys := imageHandlers{b}, volumeHandlers{b, ledger}, planHandlers{b, ledger}, tokenHandlers{b}, keyHandlers{b}
	views := viewHandlers{b, s.config.Viewer, s.access}
	handle("GET "+holonPath+"status", views.clusterStatus)
	handle("GET "+holonPath+"why/{resource}/{namespace}/{name}", plans.why)
	handle("POST "+holonPath+"conflicts/{resource}/{namespace}/{name}", s.conflicts.settleConflict)
	handle("POST "+holonPath+"compact/{resource}/{namespace}/{name}", s.conflicts.compact)
	handle("GET "+holonPath+"tokens", tokens.tokens)
	handle("POST "+holonPath+"tokens", tokens.createToken)
	handle("DELETE "+holonPath+"tokens/{id}", tokens.revokeToken)
	handle("POST "+holonPath+"rebalance", plans.rebalance)
	handle("GET "+holonPath+"whatif", plans.whatIf)
	handle("GET "+holonPath+"snapshot", s.snapshots.snapshot)
	handle("GET "+holonPath+"images", images.images)
	handle("POST "+holonPath+"images", images.loadImage)
	handle("POST "+holonPath+"images/copy", images.copyImage)
	handle("GET "+holonPath+"volumes", volumes.volumes)
	handle("POST "+holonPath+"volumes/persistentvolumeclaims/{namespace}/{name}", volumes.abandonVolume)
	handle("DELETE "+holonPath+"volumes/{node}/{volume}", volumes.removeVolume)
	handle("GET "+holonPath+"datakeys", keys.dataKeys)
	handle("POST "+holonPath+"datakeys", keys.rotateDataKey)
	handle("POST "+holonPath+"credentials", s.credentials.createCredential)
	handle("POST "+holonPath+"drain", withProgress(b.Drain))
	handle("POST "+holonPath+"sync/confirm", withProgress(b.ConfirmSync))
	handle("POST "+holonPath+"leave", withProgress(b.Leave))
	handle("POST "+holonPath+"evict/{name}", s.credentials.evictMember)
	handle("POST "+holonPath+"links", s.credentials.createLink)
	if rotator, ok := b.(KeyRotator); ok {
		handle("GET "+holonPath+"rotation", rotationHandlers{rotator}.plan)
		handle("POST "+holonPath+"rotation", rotationHandlers{rotator}.rotate)
	}
	if keeper, ok := b.(QuorumKeeper); ok {
		quorum := quorumHandlers{keeper, views.rightsOf}
		handle("GET "+holonPath+"status/quorum", quorum.show)
		handle("POST "+holonPath+"quorum/recover", quorum.recoverVoters)
	}
	if archiver, ok := b.(VolumeArchiver); ok {
		archives := archiveHandlers{archiver}
		handle("GET "+archivesPath+"{namespace}/{name}", archives.export)
		handle("PUT "+archivesPath+"{namespace}/{name}", archives.load)
	}
	if mover, ok := b.(VolumeMover); ok {
		moves := moveHandlers{mover}
		handle("POST "+holonPath+"volumes/moves/{namespace}/{name}", moves.begin)
		handle("GET "+holonPath+"volumes/moves/{namespace}/{name}", moves.follow)
		handle("DELETE "+holonPath+"volumes/moves/{namespace}/{name}", moves.follow)
	}
	if promoter, ok := b.(VolumePromoter); ok {
		handle("POST "+holonPath+"volumes/promotions/{namespace}/{name}", promoteVolume(promoter))
	}
	if converter, ok := b.(VolumeConverter); ok {
		conversions := conversionHandlers{converter}
		handle("POST "+holonPath+"volumes/conversions/{namespace}/{name}", conversions.begin)
		handle("GET "+holonPath+"volumes/conversions/{namespace}/{name}", conversions.follow)
		handle("DELETE "+holonPath+"volumes/conversions/{namespace}/{name}", conversions.follow)
	}
	if undeleter, ok := b.(VolumeUndeleter); ok {
		handle("POST "+holonPath+"volumes/undelete", undeleteHandler{undeleter, s.access, s.namespaceTakes}.undelete)
	}
	if restorer, ok := b.(Restorer); ok {
		restores := restoreHandlers{restorer, s.access, s.log}
		handle("GET "+holonPath+"restores/persistentvolumeclaims/{namespace}/{name}", restores.find)
		handle("POST "+holonPath+"restores/persistentvolumeclaims/{namespace}/{name}", restores.inPlace)
		handle("GET "+holonPath+"restores/files/{namespace}/{name}", restores.files)
		handle("POST "+holonPath+"recoveries", restores.plan)
	}
	if finder, ok := b.(ImageFinder); ok {
		handle("GET "+holonPath+"images/find", findImage(finder))
		handle("POST "+holonPath+"images/pull", pullImage(finder))
	}
	if remover, ok := b.(ImageRemover); ok {
		handle("DELETE "+holonPath+"images/copies", removeImage(remover))
	}
	if inspector, ok := b.(BackupInspector); ok {
		backups := backupHandlers{inspector}
		handle("POST "+holonPath+"backups/locate", backups.locate)
		handle("POST "+holonPath+"backups/probe", backups.probe)
		handle("POST "+holonPath+"backups/check", backups.check)
		handle("GET "+holonPath+"backups/progress/{node}", backups.progress)
	}
	if recorder, ok := b.(UsageRecorder); ok {
		handle("GET "+holonPath+"usage", usageHandler{recorder, s.config.Cache, s.access}.serve)
	}
	if tester, ok := b.(ReceiverTester); ok {
		handle("POST "+holonPath+"notifications/test", testReceiver(tester))
	}
	if s.config.Viewer != nil {
		handle("GET "+holonPath+"view", views.serveView)
		handle("GET "+holonPath+"view/problems", views.serveProblems)
		handle("GET "+holonPath+"status/all", views.statusOfAll)
		handle("GET "+holonPath+"why", views.whyAll)
	}
}

// holonResources are what discovery shows of the group: clients take a group
// without resources for a broken one.
var holonResources = []metav1.APIResource{
	{Name: "status", SingularName: "status", Kind: "ClusterStatus", Verbs: []string{"get"}},
	{Name: "datakeys", SingularName: "datakey", Kind: "DataKey", Verbs: []string{"create", "list"}},
	{Name: "images", SingularName: "image", Kind: "Image", Verbs: []string{"create", "delete", "get"}},
	{Name: "credentials", SingularName: "credential", Kind: "Credential", Verbs: []string{"create"}},
	{Name: "volumes", SingularName: "volume", Kind: "Volume", Verbs: []string{"create", "delete", "get"}},
	{Name: "tokens", SingularName: "token", Kind: "JoinToken", Verbs: []string{"create", "delete"}},
}

func holonResource(name string) schema.GroupResource {
	return schema.GroupResource{Group: kinds.HolonGroup, Resource: name}
}

// tokenHandlers manage join tokens.
type tokenHandlers struct{ backend Members }

func (h tokenHandlers) tokens(w http.ResponseWriter, r *http.Request) error {
	tokens, err := h.backend.Tokens(r.Context())
	if err != nil {
		return ofBackend(err, holonResource("tokens"), "")
	}
	if tokens == nil {
		tokens = []TokenInfo{}
	}
	writeJSON(w, r, http.StatusOK, TokenList{Items: tokens})
	return nil
}

func (h tokenHandlers) createToken(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	ask := TokenRequest{Uses: 1, TTLSeconds: int64((24 * time.Hour).Seconds())}
	if len(body) > 0 {
		if err := json.Unmarshal(body, &ask); err != nil {
			return apierrors.NewBadRequest("the body cannot be read as a token request: " + err.Error())
		}
	}
	if ask.Uses <= 0 || ask.TTLSeconds <= 0 {
		return apierrors.NewBadRequest(fmt.Sprintf("uses (%d) and ttlSeconds (%d) must be greater than 0", ask.Uses, ask.TTLSeconds))
	}
	token, info, err := h.backend.CreateToken(r.Context(), ask.Uses, time.Duration(ask.TTLSeconds)*time.Second)
	if err != nil {
		return ofBackend(err, holonResource("tokens"), "")
	}
	writeJSON(w, r, http.StatusCreated, TokenCreated{Token: token, Info: info})
	return nil
}

func (h tokenHandlers) revokeToken(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("id")
	if err := h.backend.RevokeToken(r.Context(), id); err != nil {
		return ofBackend(err, holonResource("tokens"), id)
	}
	writeJSON(w, r, http.StatusOK, successStatus())
	return nil
}

// DataKeyList is the answer to a list of data keys, oldest first.
type DataKeyList struct {
	Items []DataKeyInfo `json:"items"`
}

// keyHandlers list and rotate the keys that encrypt Secrets.
type keyHandlers struct{ backend Keys }

func (h keyHandlers) dataKeys(w http.ResponseWriter, r *http.Request) error {
	keys, err := h.backend.DataKeys(r.Context())
	if err != nil {
		return ofBackend(err, holonResource("datakeys"), "")
	}
	if keys == nil {
		keys = []DataKeyInfo{}
	}
	writeJSON(w, r, http.StatusOK, DataKeyList{Items: keys})
	return nil
}

func (h keyHandlers) rotateDataKey(w http.ResponseWriter, r *http.Request) error {
	id, err := h.backend.RotateDataKey(r.Context())
	if err != nil {
		return ofBackend(err, holonResource("datakeys"), id)
	}
	writeJSON(w, r, http.StatusCreated, DataKeyInfo{ID: id, Newest: true, Here: true})
	return nil
}

// withProgress runs something long and tells how it goes, line by line.
func withProgress(run func(context.Context, func(string)) error) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Content-Type", typeJSON)
		w.WriteHeader(http.StatusOK)
		control, encoder := http.NewResponseController(w), json.NewEncoder(w)
		var mu sync.Mutex // progress may come from several goroutines
		line := func(p Progress) {
			mu.Lock()
			defer mu.Unlock()
			if encoder.Encode(p) == nil { // a client that is gone also ends the request's context
				_ = control.Flush()
			}
		}
		if err := run(r.Context(), func(text string) { line(Progress{Progress: text}) }); err != nil {
			line(Progress{Error: err.Error()})
			return nil
		}
		line(Progress{Done: true})
		return nil
	}
}

// ClusterStatus is the answer to `holon status`.
type ClusterStatus struct {
	Cluster  string `json:"cluster"`
	Node     string `json:"node"`
	Peer     string `json:"peer"`
	Runtime  string `json:"runtime"`
	Majority bool   `json:"majorityView"`
	// Counted is how many members count for a majority, Reached how many of them this node
	// sees. Awaited are joins and departures that do not count yet.
	Counted   int          `json:"counted"`
	Reached   int          `json:"reached"`
	Awaited   []string     `json:"awaited,omitempty"`
	Sentences []string     `json:"sentences"` // what an operator should know, in words
	Members   []MemberInfo `json:"members"`
	Records   int          `json:"records"`
	// Problems are those that the user may see, the worst first. Older versions send none, and this one at least an empty list.
	Problems []view.Problem `json:"problems,omitzero"`
	// Notes are the Sentences that no problem repeats.
	Notes []string `json:"notes,omitempty"`
	// ServicePath says in words what carries connections to Services on this node, and why.
	ServicePath string `json:"servicePath,omitempty"`
	// PodRange is where the nodes' pod subnets are taken from; empty without a pod network, and before level 6.
	PodRange string `json:"podRange,omitempty"`
	// FloatingServer is the URL of the API at a floating address; empty if there is none that works with every holder.
	FloatingServer string `json:"floatingServer,omitempty"`
	// Voters says in words who votes; empty unless that matters to this cluster. NoQuorum: there are voters, and no majority of them in reach.
	Voters   string `json:"voters,omitempty"`
	NoQuorum bool   `json:"noQuorum,omitempty"`
}

// ServerOf is the URL of a member's API.
func (s *ClusterStatus) ServerOf(node string) (string, error) {
	for _, m := range s.Members {
		if m.Name == node && m.State != "left" && strings.HasPrefix(m.Server, "https://") {
			return m.Server, nil
		}
	}
	return "", fmt.Errorf("no address is known for a member named %q: see 'holon status'", node)
}

// MemberEviction says how a membership ends. Gone: only if the node is out of reach. Force: it
// counts no more for a majority at once, though those who are left may be too few to say so.
type MemberEviction struct {
	Gone  bool `json:"gone,omitempty"`
	Force bool `json:"force,omitempty"`
}

// MemberInfo is one member as this node sees it.
type MemberInfo struct {
	Name    string   `json:"name"`
	Peer    string   `json:"peer"`
	State   string   `json:"state"` // alive, suspect, unreachable, left
	Since   string   `json:"since,omitempty"`
	Runtime string   `json:"runtime,omitempty"`
	Server  string   `json:"server,omitempty"`
	Addrs   []string `json:"addrs,omitempty"`
	Level   int      `json:"level,omitempty"` // what it understands, see state.Level; 0: not heard from
	// Advertised is Server at the name or address that the member advertises to other sites, if it does.
	Advertised string `json:"advertised,omitempty"`
	// ShutOut: it has missed a rotation of the keys, and needs `holon node rejoin`.
	ShutOut bool `json:"shutOut,omitempty"`
	// NoPolicies says why it cannot enforce NetworkPolicies. It is empty if it can, or if that is not known.
	NoPolicies string `json:"noPolicies,omitempty"`
	// SinceTime is Since by this node's clock. LastHeard is when the member stopped answering, if it has.
	SinceTime time.Time `json:"sinceTime,omitzero"`
	LastHeard time.Time `json:"lastHeard,omitzero"`
}

// TokenInfo describes a join token without its secret.
type TokenInfo struct {
	ID       string `json:"id"`
	UsesLeft int    `json:"usesLeft"`
	Expires  string `json:"expires"` // a duration on the issuer's monotonic clock, or "unknown here"
	Issuer   string `json:"issuer"`
	Revoked  bool   `json:"revoked,omitempty"`
}
