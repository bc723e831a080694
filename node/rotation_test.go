package node

import (
	"crypto/ed25519"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/p2p"
	"holon/p2p/cert"
)

// rotating is a cluster whose daemons are restarted when they ask for it.
type rotating struct {
	*cluster
	due map[*member]*atomic.Bool
	off map[*member]bool
}

func newRotating(t *testing.T, n int) *rotating {
	r := &rotating{due: map[*member]*atomic.Bool{}, off: map[*member]bool{}}
	r.cluster = newClusterOf(t, n, func(m *member) {
		due := new(atomic.Bool)
		r.due[m], m.configure = due, func(cfg *Config) { cfg.Restart = func() { due.Store(true) } }
	})
	return r
}

func (r *rotating) stop(m *member) {
	if !r.off[m] {
		m.down()
		r.off[m] = true
	}
}

func (r *rotating) stopAll() {
	for _, m := range r.nodes {
		r.stop(m)
	}
}

// start does what a daemon does: it takes the keys that wait.
func (r *rotating) start(m *member) {
	if HasNextKeys(m.dir) {
		err := errors.Join(m.id.Save(m.dir), AdoptKeys(m.dir))
		if err == nil {
			m.id, err = LoadIdentity(m.dir)
		}
		if err != nil {
			r.t.Fatal(err)
		}
	}
	r.due[m].Store(false)
	r.off[m] = false
	m.up()
}

// rotate has a node lead a rotation until it ends. meanwhile is called with each member that has just changed over.
func (r *rotating) rotate(leader *member, keep []*member, meanwhile func(*member)) (err error) {
	var peers []string
	for _, m := range keep {
		peers = append(peers, string(m.id.Peer()))
	}
	done, rotator := make(chan error, 1), leader.security.Rotator
	go func() { done <- rotator.RotateKeys(r.t.Context(), peers, func(string) {}) }()
	r.await("the rotation ends", func() bool {
		over := len(done) > 0
		for _, m := range r.nodes {
			if r.due[m].Load() && !r.off[m] && (over || m != leader) {
				r.stop(m)
				r.start(m)
				meanwhile(m)
			}
		}
		return over
	})
	return <-done
}

func (m *member) viewOf(other *member) core.MemberView {
	members := m.view.Load().Members
	if at := slices.IndexFunc(members, func(v core.MemberView) bool { return v.Peer == other.id.Peer() }); at >= 0 {
		return members[at]
	}
	return core.MemberView{}
}

func (m *member) hasProblem(id string) bool {
	return slices.ContainsFunc(m.monitor.Explainer.Problems(), func(p view.Problem) bool { return p.ID == id })
}

func (m *member) joinToken() cert.Token {
	text, _, err := m.CreateToken(m.c.t.Context(), 1, time.Hour)
	token, unread := cert.ParseToken(text)
	if err := errors.Join(err, unread); err != nil {
		m.c.t.Fatal(err)
	}
	return token
}

func (m *member) letIn(token cert.Token, name string, key ed25519.PrivateKey) (cert.JoinGrant, error) {
	return m.admit(m.c.t.Context(), cert.JoinRequest{
		Version: cert.Version, Cluster: token.Cluster, TokenID: token.ID, Secret: token.Secret, Name: name, PublicKey: key.Public().(ed25519.PublicKey),
	})
}

// TestRotatedKeysAdmitNobody: the first node is stolen with the cluster key, and the last one is off.
func TestRotatedKeysAdmitNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotating(t, 4)
		defer r.stopAll()
		stolen, leader, other, away := r.nodes[0], r.nodes[1], r.nodes[2], r.nodes[3]
		before := stolen.joinToken()
		time.Sleep(time.Second)
		r.stop(stolen)
		r.stop(away)
		if err := leader.EvictMember(t.Context(), "n1", holonv1.MemberEviction{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second) // for the data key that follows an eviction
		var during cert.Token
		if err := r.rotate(leader, []*member{leader, other}, func(m *member) {
			if m == other {
				during = leader.joinToken()
			}
		}); err != nil {
			t.Fatal(err)
		}
		if !leader.id.ClusterKey.Equal(other.id.ClusterKey) || leader.id.ClusterKey.Equal(stolen.id.ClusterKey) || other.id.ClusterPrivate != nil {
			t.Fatal("the two do not share a new cluster key, or its private half was in the offer")
		}
		r.await("the other fetches that half", func() bool { return other.security.ClusterKey.Key().Equal(leader.id.ClusterPrivate) })
		r.await("they work together", func() bool { return leader.viewOf(other).State == "alive" && leader.viewOf(stolen).State == "left" })

		stranger := ed25519.NewKeyFromSeed(slices.Repeat([]byte{9}, 32))
		for name, token := range map[string]cert.Token{"before": before, "during": during} {
			if _, err := other.letIn(token, "mole", stranger); !errors.Is(err, cert.Refuse(cert.TokenRevoked, "")) {
				t.Errorf("a token from %s the rotation: %v", name, err)
			}
		}
		// However a record that the old key has signed gets here, it makes no member.
		public := stranger.Public().(ed25519.PublicKey)
		chain, _ := cert.Issue(r.key, nil, cert.Request{Cluster: testCluster, Name: "mole", PublicKey: public})
		encoded, _ := chain.Encode()
		mole := cert.PeerIDOf(public)
		if _, err := leader.ask(t.Context(), core.Mutate{
			Key: state.MakeKey(state.Members, "", string(mole)), Upsert: true, NewUID: state.MemberUID(string(mole)), New: map[string][]byte{
				state.MemberName: state.EncodeRegister("mole"), state.MemberChain: state.EncodeRegister(encoded),
				"/vouchers/" + cert.KeyID(leader.id.ClusterKey): state.EncodeRegister(cert.Vouch(r.key, testCluster, mole, "mole", cert.Kept)),
			},
		}); err != nil {
			t.Fatal(err)
		}
		r.start(away)
		if err := away.create(state.ConfigMaps, "planted", map[string]any{}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		for _, m := range []*member{leader, other} {
			_, heard := m.document()[state.MakeKey(state.ConfigMaps, "default", "planted")]
			if _, err := m.peers.Open(t.Context(), away.id.Peer(), "/holon/rotation/1"); !errors.Is(err, p2p.ErrNotMember) || heard {
				t.Errorf("%s talks to the node that was off: %v, heard: %v", m.id.Name, err, heard)
			}
			if m.peers.PeerOf("mole") != "" || !m.hasProblem("node/n4/shut-out") || m.hasProblem("node/n2/old-keys") {
				t.Errorf("%s has the members %v and the problems %v", m.id.Name, m.view.Load().Members, m.monitor.Explainer.Problems())
			}
		}
		keys, _ := leader.security.Keys.DataKeys(t.Context())
		if newest := keys[len(keys)-1]; !slices.Equal(newest.Lacking, []string{"n4"}) || len(keys) > 4 {
			t.Errorf("the data keys: %+v", keys)
		}
		if err := r.rotate(leader, []*member{leader, away}, func(*member) {}); !errors.Is(err, holonv1.ErrInvalid) {
			t.Errorf("keys for a member that is shut out: %v", err)
		}

		grant, err := other.letIn(other.joinToken(), "new", ed25519.NewKeyFromSeed(slices.Repeat([]byte{8}, 32)))
		if err != nil || slices.ContainsFunc(grant.Members, func(m p2p.Member) bool { return m.ID == away.id.Peer() }) {
			t.Errorf("a newcomer is told to listen to %v: %v", grant.Members, err)
		}
		r.stop(away)
		if _, err := other.letIn(other.joinToken(), "n4", away.id.Key); err != nil {
			t.Fatal(err)
		}
		r.await("it is a member again", func() bool { return !leader.viewOf(away).ShutOut })
	})
}

// TestARotationThatWasCutShort: members of both keys work together and say what is wrong, and the next rotation ends it.
func TestARotationThatWasCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotating(t, 4)
		defer r.stopAll()
		r.runWeb(4)
		pods, leader := r.nodes[0].readyPods(), r.nodes[0]
		var changed *member
		if err := r.rotate(leader, r.nodes, func(m *member) { changed = m; r.stop(leader) }); err == nil {
			t.Fatal("a rotation whose leader has died reports success")
		}
		r.start(leader)
		r.await("all see each other", func() bool { return changed.readyNodes() == 4 && leader.readyNodes() == 4 })
		if !changed.hasProblem("node/n1/old-keys") {
			t.Errorf("the problems: %v", changed.monitor.Explainer.Problems())
		}
		if err := r.rotate(leader, r.nodes, func(*member) {}); err != nil {
			t.Fatal(err)
		}
		r.await("all see each other again", func() bool { return changed.readyNodes() == 4 && len(changed.monitor.Explainer.Problems()) == 0 })
		for _, m := range r.nodes {
			if !m.id.ClusterKey.Equal(leader.id.ClusterKey) || m.id.ClusterKey.Equal(r.key.Public()) {
				t.Errorf("%s has other keys", m.id.Name)
			}
		}
		r.await("the same pods", func() bool { return slices.Equal(leader.readyPods(), pods) })
	})
}

// TestMembersThatCannotRotate: one is too old, and one dies after it was promised the keys.
func TestMembersThatCannotRotate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRotating(t, 3)
		defer r.stopAll()
		leader, old, dying := r.nodes[0], r.nodes[1], r.nodes[2]
		r.stop(old)
		old.configure = nil
		r.start(old)
		r.await("it is back", func() bool { return leader.readyNodes() == 3 && old.readyNodes() == 3 })
		plan, err := leader.security.Rotator.RotationPlan(t.Context())
		if err != nil || len(plan.Members) != 3 || plan.Members[1].Fate != holonv1.TooOld || plan.Members[2].Fate != holonv1.GetsKeys {
			t.Fatalf("the plan: %+v, %v", plan, err)
		}
		unvouched := ed25519.NewKeyFromSeed(slices.Repeat([]byte{9}, 32)).Public().(ed25519.PublicKey)
		if _, err := dying.ask(t.Context(), core.CheckVouchers{Key: unvouched}); !errors.Is(err, core.ErrBehind) {
			t.Errorf("a key that has vouched for nobody: %v", err)
		}
		r.stop(dying)
		if err := r.rotate(leader, []*member{leader, dying}, func(*member) {}); err != nil {
			t.Fatal(err)
		}
		if !leader.viewOf(dying).ShutOut || !leader.viewOf(old).ShutOut {
			t.Errorf("the members: %+v", leader.view.Load().Members)
		}
	})
}
