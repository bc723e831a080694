package gitops

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/node/api/rbac"
	"holon/node/core"
	"holon/node/internal/gitops/git"
	"holon/node/internal/gitops/plan"
	"holon/node/internal/images"
	"holon/node/internal/shell/object"
)

// shelf has the checkouts of a source by their commits: that of the newest run, and that of the branch's head.
type shelf map[string]git.Checkout

// task is one look or one run. It has a shelf of its own, so it shares nothing with the Controller.
type task struct {
	cfg    *Config
	source *state.GitSource
	values *values
	dir    string
	shelf  shelf
}

// root is where the child sees the checkout. It is the same on every node and at every commit, because it shows in Compose's bind mounts.
func (t *task) root() string { return path.Join("/srv/holon", t.source.Namespace, t.source.Name) }

// jail is the directory that the child sees as /.
func (t *task) jail(commit string) string { return filepath.Join(t.dir, commit) }

func (t *task) look(ctx context.Context, look *plan.Look) plan.Sight {
	if t.values.err != nil {
		return plan.Sight{Reason: state.GitReadFailed, Message: t.values.err.Error()}
	}
	checkout, err := t.find(ctx, look)
	switch {
	case errors.Is(err, git.ErrMissing):
		return plan.Sight{Reason: state.GitMissing, Message: err.Error()}
	case err != nil:
		return plan.Sight{Reason: state.GitFetchFailed, Message: err.Error()}
	}
	sight := plan.Sight{Head: checkout.Commit}
	// The commit of a run with this spec and these values has been read before.
	if _, run := plan.Newest(t.source); sight.Head.ID == run.Commit.ID && run.Spec == t.source.Spec.Digest() && run.Values == t.values.digest {
		return sight
	}
	waits, workloads, err := t.check(ctx, &checkout)
	switch allowed := t.source.Spec.Prune; {
	case err != nil:
		sight.Reason, sight.Message = state.GitReadFailed, "commit "+sight.Head.Short()+": "+err.Error()
	case waits != "" && (allowed == "" || !strings.HasPrefix(sight.Head.ID, allowed)):
		sight.Reason, sight.Message = state.GitPruneWaits, "commit "+sight.Head.Short()+" "+waits
	default:
		sight.Reason, sight.Message = t.gather(ctx, &sight.Head, workloads)
	}
	return sight
}

// find returns the branch's head or the commit that the spec names, and fetches it unless it is known or on the shelf.
func (t *task) find(ctx context.Context, look *plan.Look) (git.Checkout, error) {
	spec := &t.source.Spec
	secret, err := t.secret() // a named commit needs it only if it is not here
	remote := git.Remote{URL: spec.URL, Branch: spec.Branch, Secret: secret}
	head, fetch := spec.Commit, remote.FetchCommit
	if head == "" && err == nil {
		head, err = remote.Head(ctx)
		fetch = remote.Fetch
	}
	switch checkout, held := t.shelf[head]; {
	case head != "" && head == look.Known.ID:
		return git.Checkout{Commit: look.Known}, nil
	case held:
		return checkout, nil
	case err != nil:
		return git.Checkout{}, err
	}
	for commit := range t.shelf {
		if commit != look.Keep {
			delete(t.shelf, commit)
			err = errors.Join(err, os.RemoveAll(t.jail(commit)))
		}
	}
	incoming := t.jail("incoming")
	defer os.RemoveAll(incoming)
	if err := errors.Join(err, os.MkdirAll(incoming+t.root(), 0o700)); err != nil {
		return git.Checkout{}, err
	}
	checkout, err := fetch(ctx, head, t.jail("git"), incoming+t.root())
	if _, held := t.shelf[checkout.Commit.ID]; err != nil || held {
		return checkout, err
	}
	if err := os.Rename(incoming, t.jail(checkout.Commit.ID)); err != nil {
		return checkout, err
	}
	if t.shelf == nil {
		t.shelf = shelf{}
	}
	t.shelf[checkout.Commit.ID] = checkout
	return checkout, nil
}

func (t *task) secret() (map[string][]byte, error) {
	if t.source.Spec.SecretName == "" {
		return nil, nil
	}
	return object.SecretData(t.cfg.Cache.Now(), t.cfg.Open, t.source.Namespace, t.source.Spec.SecretName)
}

// check reads a checkout without changing anything. waits is set if it would prune too much to go unasked.
func (t *task) check(ctx context.Context, checkout *git.Checkout) (waits string, workloads []holonv1.GitWorkload, err error) {
	followed := strings.TrimSuffix(path.Join("/", t.source.Spec.Path), "/") + "/"
	for _, name := range checkout.Submodules { // its files would count as removed
		if dir := "/" + name + "/"; strings.HasPrefix(dir, followed) || strings.HasPrefix(followed, dir) {
			return "", nil, fmt.Errorf("%s is a submodule, which is not fetched; follow its repository too, and a path without it here", name)
		}
	}
	order := t.order()
	order.Check, order.Prune = true, true
	order.Applied, _ = t.applied()
	done, _, err := t.child(ctx, checkout.Commit.ID, order)
	if err != nil {
		return "", nil, err
	}
	return prunesMost(t.cfg.Cache.Now(), order.Applied, done.Marks), done.Workloads, nil
}

// gather gets the images of a release's commit, and says why that must wait if it cannot. It leaves out the workloads that the
// account could not write, whose pull secrets are not its to use.
func (t *task) gather(ctx context.Context, commit *state.GitCommit, workloads []holonv1.GitWorkload) (reason, message string) {
	account := access.Account(t.source.Namespace, t.source.Spec.ServiceAccountName)
	workloads = slices.DeleteFunc(workloads, func(w holonv1.GitWorkload) bool {
		resource, group, _ := strings.Cut(w.Resource, ".")
		return t.cfg.Allows(account, rbac.Request{Verb: "patch", Group: group, Resource: resource, Namespace: w.Namespace, Name: w.Name}) != nil
	})
	err := t.cfg.Gather(ctx, workloads)
	if err == nil {
		return "", ""
	}
	if _, lasts := errors.AsType[images.Unavailable](err); lasts {
		return state.GitReadFailed, "commit " + commit.Short() + ": " + err.Error()
	}
	return state.GitFetchFailed, "commit " + commit.Short() + " waits for an image: " + err.Error()
}

func (t *task) apply(ctx context.Context, a *plan.Apply) plan.Outcome {
	order := t.order()
	applied, rivals := t.applied()
	order.Applied, order.Prune = applied, a.Prune
	done, warnings, err := t.child(ctx, a.Commit.ID, order)
	if err != nil {
		return plan.Outcome{Error: abridged(err.Error()), Warnings: warnings}
	}
	if len(done.Pruned) > 0 {
		t.cfg.Record(core.Fact{
			About: keyOf(t.source), Reason: "Pruned", Message: abridged("commit " + a.Commit.Short() + " no longer has " + strings.Join(done.Pruned, ", ")),
		})
	}
	t.settle(ctx, append(rivals, t.rivalSyncs()...))
	return plan.Outcome{Objects: done.Objects, Unpruned: done.Unpruned, Warnings: warnings}
}
