package hub

import (
	"cmp"
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/internal/gitops/git"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

const (
	headProtocol = "/holon/sites-head/1"
	asksMax      = 8 // repositories that are asked at a time
	// triersMax is how many nodes try a repository, in case the first has no git or no way out.
	triersMax = 3
)

// heads keeps the head of each Release's branch in its status.
type heads struct {
	node *feature.Node
	open func(cache.Object) (cache.Object, error)
	call peers.Call[state.ReleaseSpec, state.ReleaseHead]

	mu    sync.Mutex
	polls map[string]*poll // by the Release's UID
}

type poll struct {
	spec   string
	at     core.Instant
	asking bool
}

func newHeads(n *feature.Node, open func(cache.Object) (cache.Object, error)) *heads {
	h := &heads{node: n, open: open}
	h.call = peers.Call[state.ReleaseSpec, state.ReleaseHead]{Protocol: headProtocol, Here: h.here}
	h.call.Serve(n.Peers)
	return h
}

// ask starts a task for each repository that is due.
func (h *heads) ask(ctx context.Context, releases []*state.Release, tasks *sync.WaitGroup) {
	h.mu.Lock()
	defer h.mu.Unlock()
	before, now, asking := h.polls, h.node.Now(), 0
	for _, p := range before {
		if p.asking {
			asking++
		}
	}
	h.polls = map[string]*poll{}
	for _, r := range releases {
		p := cmp.Or(before[string(r.UID)], &poll{})
		h.polls[string(r.UID)] = p
		if r.Spec.Commit != "" {
			p.spec = "" // so that it is asked at once when it follows its branch again
		}
		if r.Spec.Commit != "" || p.asking || asking >= asksMax || p.spec == r.Spec.Digest() && now < p.at+r.Spec.Period()-time.Second {
			continue
		}
		*p, asking = poll{r.Spec.Digest(), now, true}, asking+1
		tasks.Go(func() {
			h.update(ctx, r)
			h.mu.Lock()
			defer h.mu.Unlock()
			p.asking = false
		})
	}
}

func (h *heads) update(ctx context.Context, r *state.Release) {
	before, head := r.Head(), state.ReleaseHead{}
	nodes := h.node.View().Speaking(state.SitesLevel)
	for _, node := range nodes[:min(len(nodes), triersMax)] {
		answer, err := h.call.Ask(ctx, h.node.Peers, node, r.Spec)
		if head.Commit = answer.Commit; err == nil && answer.Error == "" {
			head.Error = ""
			break
		}
		head.Error = cmp.Or(head.Error, state.SiteText(node+": "+cmp.Or(answer.Error, errorText(err))))
	}
	head.Spec, head.Commit = before.Spec, cmp.Or(head.Commit, before.Commit)
	// git's errors quote ports and durations, so only the first one is stored.
	if ctx.Err() != nil || head == before || head.Error != "" && before.Error != "" {
		return
	}
	key := cache.Key{Resource: state.Releases, Name: r.Name}
	if _, err := h.node.Mutate(ctx, object.StatusChange(key, r.UID, &r.Status, &state.ReleaseStatus{Head: head})); err != nil {
		h.node.Log.Warn("cannot store the status of a Release", "name", r.Name, "error", err)
	}
}

func (h *heads) here(ctx context.Context, spec state.ReleaseSpec) (head state.ReleaseHead, _ error) {
	remote := git.Remote{URL: spec.URL, Branch: spec.Branch}
	var err error
	if spec.SecretName != "" {
		remote.Secret, err = object.SecretData(h.node.Cache.Now(), h.open, metav1.NamespaceSystem, spec.SecretName)
	}
	if err == nil {
		head.Commit, err = remote.Head(ctx)
	}
	head.Error = errorText(err)
	return head, nil
}
