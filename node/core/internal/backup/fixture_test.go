package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/node/core/internal/run"
	"holon/node/core/internal/show"
	"holon/node/core/internal/step"
	"holon/node/core/internal/storage"
)

var (
	nas  = state.MakeKey(state.BackupTargets, "", "nas")
	data = parttest.Key(state.Claims, "data")
	noon = time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)
)

const day = 24 * time.Hour

// pods stands in for the runner.
type pods struct {
	writers []run.Writer
	paused  bool
}

func (*pods) Observed() bool                      { return true }
func (*pods) Ending() bool                        { return false }
func (p *pods) Writers(*state.Claim) []run.Writer { return p.writers }
func (p *pods) Pause(*state.Claim)                { p.paused = true }
func (p *pods) Unpause()                          { p.paused = false }

// node is n0 with the claim data, which one pod writes, and with a shell that does at once what it is told.
type node struct {
	*parttest.Node
	t      *testing.T
	c      *Controller
	st     *storage.Storage
	show   *show.Presenter
	pods   pods
	moving bool

	fail      map[OrderKind]Answer // in place of success
	stopAt    OrderKind            // is not answered
	pending   Order                // the last order of that kind
	did       []string             // the kinds of the orders for claims
	stored    map[string][]state.Backup
	notes     map[string]state.BackupKeeper // of the claim's repository
	originals map[string]string
	cluster   string
	made      int
	shown     map[state.Key]map[string]any
}

func newNode(t *testing.T, members int) *node {
	n := &node{Node: parttest.New(t, members), t: t, fail: map[OrderKind]Answer{}, stored: map[string][]state.Backup{}, notes: map[string]state.BackupKeeper{}, shown: map[state.Key]map[string]any{}}
	n.st, n.show = storage.New(n.Env, n.Roster, n.Catalog, nil), show.New(n.Cluster, nil, nil, nil)
	n.Readers[state.Claims] = n.st.ReadClaim
	n.boot()
	n.Idle()
	n.setClock(noon.Add(-time.Minute))
	n.addClaim(data, "n0")
	n.pods.writers = []run.Writer{{Run: "r", Pod: parttest.Key(state.Pods, "db"), Running: []string{"main"}, Alive: true, Stays: true,
		Template: &corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "main"}}}}}}
	n.pass(time.Minute)
	return n
}

// boot makes the controller from what has been persisted.
func (n *node) boot() {
	marks := map[string][]byte{}
	for _, kv := range n.Env.Out.Persist {
		if delete(marks, kv.Key); isMark(kv.Key) && kv.Value != nil {
			marks[kv.Key] = kv.Value
		}
	}
	n.c, _ = New(n.Env, n.Roster, n.Catalog, n.st, &n.pods, func(state.Key) bool { return n.moving }, n.show.Board(),
		func(_ string, f func(string, []byte) error) error {
			for key, mark := range marks {
				_ = f(key, mark)
			}
			return nil
		})
	n.Readers[state.BackupTargets], n.Readers[state.VolumeSnapshots], n.Parts = n.c.ReadTarget, n.c.ReadSnapshot, []parttest.Part{n.st, n.c}
	for _, key := range n.Env.Records.Keys() {
		if r := key.Resource(); r == state.BackupTargets || r == state.VolumeSnapshots {
			_ = n.Readers[r](key, n.Env.Records.Record(key))
		}
	}
}

func (n *node) setClock(to time.Time) { n.Env.Clocks.HearOwn(to.UnixMilli(), n.Env.Now) }

func (n *node) created() string {
	return "metadata: {creationTimestamp: '" + n.Env.Timestamp() + "'}\n"
}

func (n *node) addClaim(key state.Key, on string) {
	uid := n.Apply(key, n.created()+"spec: {resources: {requests: {storage: 1Gi}}}")
	if err := n.Env.SetRanked(key, uid, state.ClaimBinding, 0, state.EncodeRegister(state.Binding{Node: on, Volume: "pvc-" + uid.String()})); err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) annotate(name, value string) {
	n.Apply(data, fmt.Sprintf("metadata: {annotations: {%s: %s}}", name, value))
}

func (n *node) addTarget(more string) {
	n.Apply(nas, n.created()+"spec: {url: 'dir:n0:/b', secretRef: {namespace: default, name: nas}, "+more+"}")
}

func (n *node) request(name string, expires bool) state.Key {
	key := parttest.Key(state.VolumeSnapshots, name)
	n.Apply(key, fmt.Sprintf("metadata: {labels: {%s: '%v'}}\nspec: {source: {persistentVolumeClaimName: data}}", state.BackupExpires, expires))
	return key
}

// pass lets time pass, and steps only when the controller has asked for it. The roster is left alone
// meanwhile, or it would find that its members never answer.
func (n *node) pass(d time.Duration) {
	n.t.Helper()
	n.Env.Clocks.Keep(n.Env.Now, func(string) bool { return true })
	n.Env.Journal.Note(step.ClockChanged)
	for end := n.Env.Now + d; ; {
		n.Env.Out.Wake = 0
		n.st.Step()
		n.c.Step()
		n.c.Audit(func(format string, args ...any) { n.t.Fatalf(format, args...) })
		derived, _ := n.show.Take()
		for _, d := range derived {
			n.shown[d.Key] = d.Value
		}
		orders := n.c.Take()
		for _, o := range orders {
			n.carryOut(o)
		}
		switch wake := n.Env.Out.Wake; {
		case len(orders) > 0:
		case wake != 0 && wake <= end:
			n.Env.Now = wake
		case n.Env.Now < end:
			n.Env.Now = end
		default:
			return
		}
	}
}

func (n *node) carryOut(o Order) {
	repo := ""
	if o.Claim != nil {
		repo = o.Claim.UID.String()
		n.did = append(n.did, o.Kind.String())
	}
	if o.Kind == Capture && len(o.Freeze) > 0 && !n.pods.paused {
		n.t.Error("pods are frozen that the runner still probes")
	}
	a := n.fail[o.Kind]
	if o.Claim == nil {
		a.Found = nil // it is about the claim
	}
	switch {
	case o.Kind == Close:
		return
	case o.Kind == n.stopAt:
		n.pending = o
		return
	case a.Failure != "":
	case o.Kind == Commit || o.Kind == SaveObjects:
		n.made++
		a.Backup = &state.Backup{ID: fmt.Sprintf("%08d", n.made), Time: metav1.NewTime(o.Time), Target: o.Target, Cluster: n.cluster, ClaimUID: repo, Node: "n0", Mode: o.Mode}
		n.stored[repo] = append(n.stored[repo], *a.Backup)
		if a.Repository = "of " + repo; o.Keeper != nil {
			n.notes[a.Backup.ID] = *o.Keeper
		}
	case o.Kind == List:
		a.Kept, a.Originals = maps.Clone(n.notes), n.originals
		a.Listed = slices.SortedStableFunc(slices.Values(n.stored[repo]), func(a, b state.Backup) int { return a.Time.Compare(b.Time.Time) })
	case o.Kind == Forget:
		for _, k := range o.Keep {
			n.notes[k.ID] = k.By
		}
		maps.DeleteFunc(n.notes, func(id string, _ state.BackupKeeper) bool { return slices.Contains(o.Release, id) })
		n.stored[repo] = slices.DeleteFunc(n.stored[repo], func(b state.Backup) bool { return slices.Contains(o.IDs, b.ID) })
	}
	n.c.Answered(o, a)
}

// expect lets time pass, and checks what was ordered for claims since the last call.
func (n *node) expect(d time.Duration, want string) {
	n.t.Helper()
	n.pass(d)
	if got := strings.Join(n.did, ", "); got != want {
		n.t.Fatalf("ordered %q, want %q", got, want)
	}
	n.did = nil
}

func (n *node) repository() string { return n.st.Locate(data).Claim.UID.String() }

// kept checks when the backups in a repository were made.
func (n *node) kept(repo, want string) {
	n.t.Helper()
	var times []string
	for _, b := range n.stored[repo] {
		times = append(times, b.Time.Format("06-01-02T15"))
	}
	if got := strings.Join(times, " "); got != want {
		n.t.Fatalf("the target has backups of %s, want %s", got, want)
	}
}

// stands checks how the claim data is shown at the target.
func (n *node) stands(phase, says string) {
	n.t.Helper()
	var t state.BackupTarget
	if err := state.Convert(n.shown[nas], &t); err != nil || t.Status.Claims[0].Phase != phase || !strings.Contains(t.Status.Claims[0].Message, says) {
		n.t.Fatalf("status %+v (%v), want %s and %q", t.Status.Claims, err, phase, says)
	}
}

func (n *node) snapshot(key state.Key) state.VolumeSnapshotStatus {
	var s state.VolumeSnapshot
	if err := state.Convert(n.shown[key], &s); err != nil {
		n.t.Fatal(err)
	}
	return s.Status
}
