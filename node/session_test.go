package node

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// podOn is a pod that m sees on another node.
func (m *member) podOn(owner *member) (name string) {
	for _, pod := range m.readyPods() {
		if pod, on, _ := strings.Cut(pod, " on "); on == owner.id.Name {
			name = pod
		}
	}
	return name
}

// TestTheOwnerJudgesToo: whoever may not do something by what the node knows that runs the pod
// is refused, though the node that was asked carries him there; it judges its own clients in
// the API.
func TestTheOwnerJudgesToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.runWeb(2)
		entry, owner := c.nodes[0], c.nodes[1]
		far := entry.podOn(owner)
		ann := access.Actor{User: "ann", Groups: []string{"devs"}, Serial: "5"}
		use := func(who access.Actor) (refused int) {
			t.Helper()
			ask := []func() error{
				func() error {
					return entry.Logs(t.Context(), "default", far, holonv1.LogOptions{Tail: -1, Actor: who}, &bytes.Buffer{})
				},
				func() error {
					_, err := entry.Exec(t.Context(), "default", far, "app", []string{"id"}, holonv1.Stream{Actor: who})
					return err
				},
				func() error { return entry.Attach(t.Context(), "default", far, "app", holonv1.Stream{Actor: who}) },
				func() error { return entry.PortForward(t.Context(), "default", far, 80, holonv1.Stream{Actor: who}) },
			}
			for _, f := range ask {
				if err := f(); errors.Is(err, holonv1.ErrDenied) {
					refused++
				}
			}
			return refused
		}
		if got := use(access.Owner); got != 0 {
			t.Errorf("the owner of the nodes is refused %d times", got)
		}
		if got := use(ann); got != 4 {
			t.Errorf("who has no rights is refused %d times of 4", got)
		}
		if got := owner.log.lines("denied", "user=ann", "entry=n1"); len(got) != 4 {
			t.Errorf("the node that refused logs %q", got)
		}
		err := entry.create(state.RoleBindings, "devs", map[string]any{
			"roleRef":  map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "edit"},
			"subjects": []any{map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "devs"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		c.await("the binding on both nodes", func() bool { return use(ann) == 0 })
		_, err = entry.Mutate(t.Context(), holonv1.Mutation{
			Key: cache.Key{Resource: state.Revocations, Name: "r"}, New: map[string]any{"spec": map[string]any{"serial": "5"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		c.await("the revocation of her credential", func() bool { return use(ann) == 4 })
		ann.Serial = "6"
		if got := use(ann); got != 0 {
			t.Errorf("with another credential she is refused %d times", got)
		}
		ann.By = "eve"
		if got := use(ann); got != 0 {
			t.Errorf("who acts as her is refused %d times", got)
		}
		_, err = entry.Mutate(t.Context(), holonv1.Mutation{
			Key: cache.Key{Resource: state.Revocations, Name: "e"}, New: map[string]any{"spec": map[string]any{"user": "eve"}},
		})
		if err != nil {
			t.Fatal(err)
		}
		c.await("the revocation of who acts as her", func() bool { return use(ann) == 4 })
		ann.By, ann.Groups = "", nil
		if got := use(ann); got != 4 {
			t.Errorf("without her group she is refused %d times of 4", got)
		}
	})
}

func (m *member) has(key cache.Key) bool {
	_, there := m.cfg.Cache.Get(key)
	return there
}

// openAll opens a session of each kind with a pod on another node, and says how they end.
func (m *member) openAll(pod string, who access.Actor) (ends map[string]chan error) {
	ctx := m.c.t.Context()
	silent := func() io.Reader {
		r, w := io.Pipe()
		m.c.t.Cleanup(func() { w.Close() })
		return r
	}
	ends = map[string]chan error{}
	for what, open := range map[string]func() error{
		"log": func() error {
			return m.Logs(ctx, "default", pod, holonv1.LogOptions{Tail: -1, Follow: true, Actor: who}, io.Discard)
		},
		"exec": func() error {
			_, err := m.Exec(ctx, "default", pod, "app", []string{"cat"}, holonv1.Stream{Actor: who, Stdin: silent()})
			return err
		},
		"attach": func() error { return m.Attach(ctx, "default", pod, "app", holonv1.Stream{Actor: who, Stdin: silent()}) },
		"portforward": func() error {
			return m.PortForward(ctx, "default", pod, 7, holonv1.Stream{Actor: who, Stdin: silent()})
		},
	} {
		end := make(chan error, 1)
		ends[what] = end
		go func() { end <- open() }()
	}
	return ends
}

// TestTheOwnerEndsToo: a session ends once the node that runs the pod hears why, though the
// one that was asked does not: n1 hears nobody, n3 says it, and n2 has the pod. Others go on.
func TestTheOwnerEndsToo(t *testing.T) {
	account := cache.Key{Resource: state.ServiceAccounts, Namespace: "default", Name: "robot"}
	binding := cache.Key{Resource: state.RoleBindings, Namespace: "default", Name: "devs"}
	revocation := cache.Key{Resource: state.Revocations, Name: "r"}
	for _, x := range []struct {
		name  string
		means func(entry *member, who *access.Actor) // of the credential
		news  func(n3 *member) error
		why   string
	}{
		{name: "revocation", why: "is revoked", news: func(n3 *member) error {
			_, err := n3.Mutate(n3.c.t.Context(), holonv1.Mutation{Key: revocation, New: map[string]any{"spec": map[string]any{"serial": "5"}}})
			return err
		}},
		{name: "right", why: `User "ann" cannot`, news: func(n3 *member) error { return n3.remove(binding.Resource, binding.Name) }},
		{name: "end", why: "expired", news: func(*member) error { return nil }, means: func(entry *member, who *access.Actor) {
			now, _ := entry.ClusterTime()
			who.From, who.Until = now.Unix(), now.Unix()+30
		}},
		{name: "account", why: "ended together with its ServiceAccount", news: func(n3 *member) error { return n3.remove(account.Resource, account.Name) }, means: func(entry *member, who *access.Actor) {
			o, _ := entry.cfg.Cache.Get(account)
			meta := o.Value()["metadata"].(map[string]any)
			who.Bound = &access.Bound{Namespace: "default", Account: access.BoundName{Name: "robot", UID: meta["uid"].(string)}}
		}},
	} {
		t.Run(x.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC))) // before that nobody knows the time
				c := newCluster(t, 3)
				defer c.close()
				c.runWeb(3)
				entry, owner, n3 := c.nodes[0], c.nodes[1], c.nodes[2]
				grant := map[string]any{
					"roleRef":  map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "edit"},
					"subjects": []any{map[string]any{"apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "devs"}},
				}
				for key, value := range map[cache.Key]map[string]any{account: {}, binding: grant} {
					if err := entry.create(key.Resource, key.Name, value); err != nil {
						t.Fatal(err)
					}
					c.await(key.Name+" on every node", func() bool {
						return !slices.ContainsFunc(c.nodes, func(m *member) bool { return !m.has(key) })
					})
				}
				ann := access.Actor{User: "ann", Groups: []string{"devs"}, Serial: "5"}
				if x.means != nil {
					x.means(entry, &ann)
				}
				ends := entry.openAll(entry.podOn(owner), ann)
				kept := entry.openAll(entry.podOn(owner), access.Owner)
				c.await("open sessions", func() bool { return int(owner.mesh.(tappedMesh).sessions.Load()) == len(ends)+len(kept) })
				c.tap.deafen(entry.id.Peer())
				if err := x.news(n3); err != nil {
					t.Fatal(err)
				}
				c.await("their end at the owner", func() bool { return int(owner.mesh.(tappedMesh).sessions.Load()) == len(kept) })
				for what, end := range ends {
					if err := <-end; !errors.Is(err, holonv1.ErrDenied) || !strings.Contains(err.Error(), x.why) {
						t.Errorf("%s ends with %v", what, err)
					}
				}
				if got := owner.log.lines("for another node ended", "user=ann", "entry=n1"); len(got) != len(ends) {
					t.Errorf("the owner logs %q", got)
				}
				if entry.has(revocation) || !entry.has(binding) || !entry.has(account) {
					t.Error("the node that was asked has heard of it")
				}
				c.tap.deafen("")
			})
		})
	}
}

func TestSessionsHaveRoomAndSayWhenItIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		defer c.close()
		c.runWeb(2)
		entry, owner := c.nodes[0], c.nodes[1]
		far := entry.podOn(owner)
		logs := func(ctx context.Context, follow bool) error {
			return entry.Logs(ctx, "default", far, holonv1.LogOptions{Tail: -1, Follow: follow, Actor: access.Owner}, io.Discard)
		}
		refused := func(limit string) {
			t.Helper()
			if err := logs(t.Context(), false); !errors.Is(err, holonv1.ErrBusy) || !strings.Contains(err.Error(), limit) {
				t.Errorf("one too many: %v; want %q", err, limit)
			}
		}
		ctx, stop := context.WithCancel(t.Context())
		var followers sync.WaitGroup
		for range 200 {
			followers.Go(func() {
				if err := logs(ctx, true); ctx.Err() == nil {
					t.Errorf("a followed log ended: %v", err)
				}
			})
		}
		time.Sleep(time.Second)
		refused("at most 200")
		stop()
		followers.Wait()
		time.Sleep(time.Second)
		if err := logs(t.Context(), false); err != nil {
			t.Errorf("after all have ended: %v", err)
		}
	})
}
