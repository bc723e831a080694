package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/backup/restic"
	"holon/node/internal/backup/vault"
	"holon/node/internal/shell/peers"
)

// A site is a cluster with one target, a directory.
type site struct {
	*Checker
	t   *testing.T
	dir string

	found map[string]state.BackupFinding // what has been recorded, by claim
}

func newSite(t *testing.T) *site {
	t.Parallel()
	s := &site{t: t, dir: t.TempDir(), found: map[string]state.BackupFinding{}}
	s.Checker = NewChecker(CheckerConfig{Cluster: "ours", Cache: cache.New(1, 1, nil), Vaults: s, Peers: peers.New(peers.Config{})})
	s.cfg.Found = func(_ context.Context, _ string, f state.BackupFinding) error {
		s.found[f.Name] = f
		return nil
	}
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) access(password string) vault.Access {
	return vault.Access{URL: "dir:n1:" + s.dir, Secret: map[string][]byte{state.BackupPassword: []byte(password)}}
}

func (s *site) Open(a vault.Access) (*vault.Vault, error) { return vault.Open(a, "ours", "n1", nil) }

func (s *site) OpenTarget(string) (*vault.Vault, error) { return s.Open(s.access("right")) }

func (s *site) backUp(p vault.Place) *state.Backup {
	v, err := vault.Open(s.access("right"), p.Cluster, "n1", nil)
	s.must(err)
	defer v.Close()
	r, err := v.Own(s.t.Context(), p)
	s.must(err)
	made, err := r.SaveFiles(s.t.Context(), restic.Meta{Time: time.Now()}, map[string]io.Reader{"file": strings.NewReader("some text")})
	s.must(err)
	v.Name = "nas"
	return new(v.Describe(p, &made))
}

func (s *site) files(pattern string) []string {
	found, err := filepath.Glob(filepath.Join(s.dir, pattern))
	s.must(err)
	return found
}

func TestProbe(t *testing.T) {
	s := newSite(t)
	want := func(password string, want holonv1.BackupProbe) {
		t.Helper()
		if got, err := s.ProbeBackups(t.Context(), holonv1.BackupAccess(s.access(password))); err != nil || got != want {
			t.Errorf("with the password %q: %+v, %v; want %+v", password, got, err, want)
		}
	}
	want("any", holonv1.BackupProbe{})
	if left := s.files("*/*"); len(left) > 0 {
		t.Errorf("the probe has left %q", left)
	}
	s.backUp(vault.Place{Cluster: "theirs"})
	want("any", holonv1.BackupProbe{Others: 1})
	s.backUp(vault.Place{Cluster: "ours"})
	want("wrong", holonv1.BackupProbe{Used: true, WrongPassword: true, Others: 1})
	want("right", holonv1.BackupProbe{Used: true, Others: 1})

	target := state.BackupTarget{Spec: state.BackupTargetSpec{URL: s.access("").URL}}
	target.Status.Objects.LastGood = &state.Backup{Cluster: "ours"}
	value, err := state.Unstructured(&target)
	s.must(err)
	s.must(s.cfg.Cache.Apply([]cache.Object{{Key: cache.Key{Resource: state.BackupTargets, Name: "nas"}, Source: cache.Decoded(value)}}, nil))
	s.must(os.RemoveAll(s.dir + "/ours"))
	want("right", holonv1.BackupProbe{Lost: true, Others: 1})
}

func TestCheckFindsWhatIsLost(t *testing.T) {
	s := newSite(t)
	target := state.BackupTarget{}
	target.Status.Objects.LastGood = s.backUp(vault.Place{Cluster: "ours"})
	for _, name := range []string{"changed", "forgotten", "removed"} {
		good := s.backUp(vault.Place{Cluster: "ours", Namespace: "shop", Name: name, UID: "u"})
		target.Status.Claims = append(target.Status.Claims, state.ClaimBackup{Namespace: "shop", Name: name, BackupState: state.BackupState{LastGood: good}})
	}
	value, err := state.Unstructured(&target)
	s.must(err)
	s.must(s.cfg.Cache.Apply([]cache.Object{{Key: cache.Key{Resource: state.BackupTargets, Name: "nas"}, Source: cache.Decoded(value)}}, nil))

	for _, pack := range s.files("ours/volumes/shop/changed/u/data/*/*") {
		data, err := os.ReadFile(pack)
		s.must(err)
		data[20]++
		s.must(errors.Join(os.Remove(pack), os.WriteFile(pack, data, fs.ModePerm)))
	}
	s.must(os.Remove(s.files("ours/volumes/shop/forgotten/u/snapshots/*")[0]))
	s.must(os.RemoveAll(s.dir + "/ours/volumes/shop/removed"))

	got := map[string]holonv1.BackupChecked{}
	s.must(s.CheckBackups(t.Context(), holonv1.BackupCheck{Target: "nas"}, func(c holonv1.BackupChecked) { got[c.Claim] = c }))
	if c := got[""]; !c.Ended || c.Problem != "" || c.Backups != 1 || c.Read == 0 {
		t.Errorf("the objects: %+v", c)
	}
	for claim, words := range map[string]string{"changed": "damaged", "forgotten": "is gone from the target", "removed": "has no repository"} {
		if c := got[claim]; !c.Ended || !strings.Contains(c.Problem, words) || s.found[claim].Message != c.Problem {
			t.Errorf("%s: %+v, recorded as %+v, want %q", claim, c, s.found[claim], words)
		}
	}
	if f := s.found[""]; f.Message != "" || !f.Whole {
		t.Errorf("the objects are recorded as %+v", f)
	}
	if err := s.CheckBackups(t.Context(), holonv1.BackupCheck{Target: "nas", Namespace: "shop", Claim: "typo"}, nil); err == nil {
		t.Error("a claim without backups passes")
	}
}

func TestOneCheckAtATime(t *testing.T) {
	s := newSite(t)
	for range 2 { // the turn is given back
		ctx, cancel := context.WithCancel(t.Context())
		err := s.CheckBackups(ctx, holonv1.BackupCheck{Target: "nas"}, func(holonv1.BackupChecked) {
			if err := s.CheckBackups(ctx, holonv1.BackupCheck{Target: "nas"}, func(holonv1.BackupChecked) {}); !errors.Is(err, holonv1.ErrBusy) {
				t.Errorf("a second check: %v", err)
			}
			cancel()
		})
		if cancel(); !errors.Is(err, context.Canceled) {
			t.Errorf("a check whose client has left: %v", err)
		}
	}
}
