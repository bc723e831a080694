package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"

	"holon/testnet/testenv"
)

// awaitVoters waits until every node knows that all three vote. Before that, the cluster cannot do without its first node.
func awaitVoters(t *testing.T) {
	t.Helper()
	awaitWhole(t)
	for _, node := range nodes {
		testenv.Within(t, patience, node+" knows three voters", func() error {
			var quorum struct{ Voters, Next []any }
			out, err := holon("--context", node, "quorum", "-o", "json")
			if err == nil && (json.Unmarshal(out, &quorum) != nil || len(quorum.Voters) != len(nodes) || len(quorum.Next) > 0) {
				return errors.New(string(out))
			}
			return err
		})
	}
}

// fault is a verb of `holon testnet`, and the one that undoes it.
type fault struct{ verb, undo string }

var (
	kill  = fault{"kill", "start"}
	pause = fault{"pause", "resume"}
	cut   = fault{"partition", "heal"}
)

// during mends the testnet even if the test fails meanwhile, since the next test needs it.
func (f fault) during(t *testing.T, victims []string, body func()) {
	t.Helper()
	check(t, testnet(f.verb, victims...))
	defer func() {
		if f == cut {
			victims = nil
		}
		check(t, testnet(f.undo, victims...))
	}()
	body()
}

func allBut(node string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(other string) bool { return other == node })
}

// The Leases have no annotation: a new cluster of three decides them by majority.
func TestLeasesAreLinearizableUnderFaults(t *testing.T) {
	awaitVoters(t)
	doors := openDoors(t)
	namespace := newNamespace(t, doors, "leases")
	races := []*history{race(t, doors, leaseIn(namespace, "kept"), false), race(t, doors, leaseIn(namespace, "deleted"), true)}
	served := func(by ...string) {
		t.Helper()
		for _, h := range races {
			h.awaitWrites(t, 3, by...)
		}
	}
	served(nodes...)
	for range scaled(1, 10) {
		for _, f := range []fault{kill, pause, cut} {
			victim, began := nodes[rand.N(len(nodes))], time.Now()
			f.during(t, []string{victim}, func() {
				served(allBut(victim)...)
				// Some faults end before the others have noticed them, and some after.
				time.Sleep(rand.N(time.Duration(scaled(4, 8)) * time.Second))
			})
			served(nodes...)
			t.Logf("%s %s and %s: %.1f s", f.verb, victim, f.undo, time.Since(began).Seconds())
		}
		// Only the disks remember what was agreed.
		kill.during(t, nodes, func() {})
		served(nodes...)
	}
	for _, h := range races {
		if err := linearizable(h.finish(t, doors)); err != nil {
			t.Errorf("%s: %v", h.name, err)
		}
	}
}

// This is the planted bug: the same clients and the same checker, with a Lease that each side grants.
func TestTheCheckerRejectsALeaseOfEachSide(t *testing.T) {
	awaitWhole(t)
	doors := openDoors(t)
	lease := leaseIn(newNamespace(t, doors, "each-side"), "lease")
	lease.annotations = map[string]string{"holon.dev/lease": "each-side"}
	h := race(t, doors, lease, false)
	h.awaitWrites(t, 1, nodes...)
	cut.during(t, []string{"n1"}, func() { h.awaitWrites(t, 3, nodes...) })
	// Without the reads, which may be stale anyway, only the two winners are left to find.
	if err := linearizable(acceptedWrites(h.finish(t, doors))); !errors.Is(err, errNotLinearizable) {
		t.Errorf("both sides wrote, and the checker says: %v", err)
	}
}

// election watches candidates that run client-go's leader election as it is.
type election struct {
	t         *testing.T
	namespace string

	mu    sync.Mutex
	terms map[string]context.Context // the last of each candidate; client-go ends it when the candidate must stop leading
	seen  map[string]string          // whom each takes for the leader
}

// stand has a candidate on a node run for office again and again, until the test ends.
func (e *election) stand(node string) {
	client, err := kubernetes.NewForConfig(configOf(e.t, node))
	check(e.t, err)
	config := leaderelection.LeaderElectionConfig{
		Lock: &resourcelock.LeaseLock{
			LeaseMeta: metav1.ObjectMeta{Name: "leader", Namespace: e.namespace},
			Client:    client.CoordinationV1(), LockConfig: resourcelock.ResourceLockConfig{Identity: node},
		},
		// Shorter than the usual 15, 10 and 2 s, with more time between giving up and being replaced.
		LeaseDuration: 9 * time.Second, RenewDeadline: 4 * time.Second, RetryPeriod: 500 * time.Millisecond,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(term context.Context) { e.begin(node, term) },
			OnStoppedLeading: func() {},
			OnNewLeader: func(leader string) {
				e.mu.Lock()
				defer e.mu.Unlock()
				e.seen[node] = leader
			},
		},
	}
	ctx := logr.NewContext(e.t.Context(), logr.Discard())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			leaderelection.RunOrDie(ctx, config)
		}
	})
	e.t.Cleanup(running.Wait)
}

func (e *election) begin(node string, term context.Context) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for other, theirs := range e.terms {
		if theirs.Err() == nil && term.Err() == nil {
			e.t.Errorf("%s begins to lead while %s does", node, other)
		}
	}
	e.terms[node] = term
}

// await waits until a candidate leads.
func (e *election) await(leader string) {
	e.t.Helper()
	began := time.Now()
	testenv.Within(e.t, patience, leader+" leads", func() error {
		e.mu.Lock()
		defer e.mu.Unlock()
		if term := e.terms[leader]; term == nil || term.Err() != nil {
			return fmt.Errorf("the candidates follow %v", e.seen)
		}
		return nil
	})
	e.t.Logf("%s leads after %.1f s", leader, time.Since(began).Seconds())
}

func TestTwoElectionsNeverLeadAtOnce(t *testing.T) {
	awaitVoters(t)
	e := &election{t: t, namespace: newNamespace(t, openDoors(t), "election"), terms: map[string]context.Context{}, seen: map[string]string{}}
	leader, other := "n1", "n2"
	e.stand(leader)
	e.await(leader)
	e.stand(other)
	for range scaled(1, 10) {
		// On a starved machine the lead may change without a fault, so both have to agree on who has it.
		leader, other = e.agreed(leader, other)
		cut.during(t, []string{leader}, func() { e.await(other) })
		awaitWhole(t)
	}
	e.agreed(leader, other)
}

// agreed waits until both candidates know that one of them leads, and returns that one first.
func (e *election) agreed(a, b string) (leader, other string) {
	e.t.Helper()
	testenv.Within(e.t, patience, "both candidates know who leads", func() error {
		e.mu.Lock()
		defer e.mu.Unlock()
		if leader, other = a, b; e.seen[a] == b {
			leader, other = b, a
		}
		if term := e.terms[leader]; term == nil || term.Err() != nil || e.seen[other] != leader {
			return fmt.Errorf("the candidates follow %v", e.seen)
		}
		return nil
	})
	return leader, other
}
