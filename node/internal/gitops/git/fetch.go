package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"holon/crdt/state"
)

const (
	// storeFilesMax bounds the packs and indexes of a store. Each fetch adds two or three, and nothing repacks them.
	storeFilesMax = 300
	// fetched names the last commit, so that the next fetch can tell the server what is here.
	fetched = "refs/fetched"
)

// noCommit is an answer of the server. Unlike other failures, it leaves a store in good order.
type noCommit struct{ error }

// Checkout is a commit whose files were written.
type Checkout struct {
	Commit     state.GitCommit
	Submodules []string // their directories are empty
}

// Fetch writes the files of the branch's head into the empty directory tree. head is what Head returned, though the branch may
// have moved since. store is a directory that Fetch makes and keeps, so that the next commit costs about what has changed.
func (r Remote) Fetch(ctx context.Context, head, store, tree string) (Checkout, error) {
	return r.checkOut(ctx, head, store, tree, func(s *session) (string, error) {
		return fetched, s.fetch(ctx, "--depth", strconv.Itoa(depth), "--", r.URL, "+"+r.ref()+":"+fetched)
	})
}

// FetchCommit is Fetch for one commit, without its history. If r has a Branch, a commit that is known not to be on it is refused.
func (r Remote) FetchCommit(ctx context.Context, id, store, tree string) (Checkout, error) {
	if !state.IsCommitHash(id) {
		return Checkout{}, fmt.Errorf("%.70q is not the full hash of a commit", id)
	}
	// Asking first finds a dead link sooner, and keeps it from costing the store.
	head, err := r.Head(ctx)
	if err != nil && !errors.Is(err, errNoDefault) {
		return Checkout{}, err
	}
	return r.checkOut(ctx, id, store, tree, func(s *session) (string, error) {
		// This asks for the commit's history short of the branch. A server refuses that if nothing is left, or if it cannot tell.
		if r.Branch != "" && head != id && s.fetch(ctx, "--shallow-exclude="+r.ref(), "--", r.URL, "+"+id+":"+fetched) == nil {
			return "", r.lacks(id)
		}
		err := s.fetch(ctx, "--depth", "1", "--", r.URL, "+"+id+":"+fetched)
		switch text := fmt.Sprint(err); {
		case strings.Contains(text, "not our ref"):
			return "", r.lacks(id)
		case strings.Contains(text, "unadvertised object"):
			err = r.fetchHistory(ctx, s, id)
		}
		if err != nil {
			return "", err
		}
		if kind, err := s.run(ctx, "cat-file", "-t", id); err != nil || kind != "commit\n" {
			return "", cmp.Or(err, r.lacks(id))
		}
		return id, nil
	})
}

// fetchHistory finds a commit at a server of git's first protocol, which hands out only the heads of branches.
func (r Remote) fetchHistory(ctx context.Context, s *session, id string) error {
	branches := "refs/heads/" + cmp.Or(r.Branch, "*")
	if err := s.fetch(ctx, "--prune", "--depth", strconv.Itoa(math.MaxInt32), "--", r.URL, "+"+branches+":"+branches); err != nil {
		return err
	}
	if having, _ := s.run(ctx, "branch", "--list", "--contains", id, cmp.Or(r.Branch, "*")); having == "" {
		return r.lacks(id)
	}
	return nil
}

func (r Remote) lacks(id string) error {
	if r.Branch != "" {
		return noCommit{fmt.Errorf("the branch %s has no commit %s", r.Branch, id)}
	}
	return noCommit{fmt.Errorf("the repository has no commit %s", id)}
}

func (s *session) fetch(ctx context.Context, args ...string) error {
	_, err := s.run(ctx, append([]string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules"}, args...)...)
	if err != nil && strings.Contains(err.Error(), "index-pack") {
		err = fmt.Errorf("%w (a fetch, of up to %d commits, may take %d MiB at most)", err, depth, packBytesMax>>20)
	}
	return err
}

// checkOut writes the files of the revision that fetch brings into the store. like is a hash of the repository's format.
func (r Remote) checkOut(ctx context.Context, like, store, tree string, fetch func(*session) (string, error)) (c Checkout, err error) {
	s, err := r.open(store, fetchPatience)
	if err != nil {
		return c, err
	}
	defer s.close()
	var revision string
	if err = s.prepare(ctx, store, r.URL, len(like) > 40); err == nil {
		revision, err = fetch(s)
	}
	if err == nil {
		c.Commit, err = s.describe(ctx, revision)
	}
	if err != nil {
		if _, answered := errors.AsType[noCommit](err); !answered || ctx.Err() != nil { // git may have left a lock, or the store is the cause
			err = errors.Join(err, os.RemoveAll(store))
		}
		return c, err
	}
	if c.Submodules, err = s.survey(ctx, c.Commit.ID); err != nil {
		return c, err
	}
	_, err = s.run(ctx, "--work-tree", tree, "read-tree", "--reset", "-u", "--no-recurse-submodules", c.Commit.ID)
	if err != nil {
		return c, errors.Join(err, os.RemoveAll(store))
	}
	return c, os.RemoveAll(filepath.Join(store, "index")) // it describes this tree, not the next
}

// prepare keeps a store that is of this repository and within its bounds, and else makes an empty one.
func (s *session) prepare(ctx context.Context, store, url string, sha256 bool) error {
	create := []string{"init", "--quiet", "--bare", "--template="}
	if sha256 {
		create = append(create, "--object-format=sha256")
	}
	label, text := filepath.Join(store, "description"), fmt.Sprint(url, " ", sha256)
	if found, err := os.ReadFile(label); err == nil && string(found) == text && hasRoom(store) {
		return nil
	}
	if err := os.RemoveAll(store); err != nil {
		return err
	}
	if _, err := s.run(ctx, create...); err != nil {
		return err
	}
	// Files are written as they are stored, whatever .gitattributes says.
	return errors.Join(os.MkdirAll(filepath.Join(store, "info"), 0o700),
		os.WriteFile(filepath.Join(store, "info", "attributes"), []byte("* -text -eol -ident -filter -working-tree-encoding\n"), 0o600),
		os.WriteFile(label, []byte(text), 0o600))
}

func hasRoom(store string) bool {
	files, err := os.ReadDir(filepath.Join(store, "objects", "pack"))
	var size int64
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			size += info.Size()
		}
	}
	return err == nil && len(files) < storeFilesMax && size < packBytesMax
}
