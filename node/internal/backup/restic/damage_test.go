package restic

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/node/internal/backup/target"
)

func TestOpening(t *testing.T) {
	ctx := t.Context()
	wantError(t, failure(Open(ctx, newMemory(), options)), ErrNoRepository, "")
	r, m := inMemory(t)
	got(r.SaveFiles(ctx, Meta{}, nil))(t)
	before := m.names("")
	wantError(t, failure(Open(ctx, m, Options{Password: "wrong"})), ErrWrongPassword, "")
	wantError(t, failure(Init(ctx, m, Options{Password: "wrong"})), ErrWrongPassword, "")
	wantLines(t, m.names(""), before)
	delete(m.files, "config")
	wantError(t, failure(Init(ctx, m, options)), ErrDamaged, "config is missing")
}

func TestTwoNodesMakeOneRepository(t *testing.T) {
	for turn := 0; ; turn++ {
		ctx, m, requests := t.Context(), newMemory(), 0
		var other *Repository
		m.hook = func(_, _ string, do func() error) error {
			if requests++; requests == turn+1 {
				other = got(Init(ctx, m, options))(t)
			}
			return do()
		}
		r := got(Init(ctx, m, options))(t)
		if m.hook = nil; other == nil {
			return
		}
		got(other.Snapshot(ctx, got(r.SaveFiles(ctx, Meta{}, nil))(t).ID))(t)
		if keys := m.names("keys/"); len(keys) != 1 {
			t.Errorf("turn %d: keys %v", turn, keys)
		}
	}
}

func TestDamageIsFoundAndNothingIsPruned(t *testing.T) {
	for name, c := range map[string]struct {
		damage     func(m *memory)
		restorable bool
	}{
		"a bit in a pack":     {damage: func(m *memory) { m.files[m.largestPack()][100] ^= 1 }},
		"a short pack":        {damage: func(m *memory) { m.files[m.largestPack()] = m.files[m.largestPack()][:1000] }},
		"a lost pack":         {damage: func(m *memory) { delete(m.files, m.largestPack()) }},
		"a bit in a snapshot": {damage: func(m *memory) { m.files[m.names("snapshots/")[0]][20] ^= 1 }},
		"a bit in the index":  {func(m *memory) { m.files[m.names("index/")[0]][20] ^= 1 }, true},
		"a lost index":        {func(m *memory) { delete(m.files, m.names("index/")[0]) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			r, m := inMemory(t)
			s := got(r.SaveFiles(ctx, Meta{}, streams(versions[0])))(t)
			c.damage(m)
			wantError(t, failure(r.Check(ctx, nil)), ErrDamaged, "")
			before := m.names("")
			r.Prune(ctx) // it reads no data, so it may not notice
			wantLines(t, m.names(""), before)
			if files, err := contents(ctx, r, s.ID); !c.restorable {
				wantError(t, err, ErrDamaged, "")
			} else if err != nil || !maps.Equal(files, versions[0]) {
				t.Errorf("not restored: %v", err)
			}
		})
	}
}

func TestABackupReplacesWhatWasLost(t *testing.T) {
	t.Parallel()
	dir := sample(t)
	r, m := inMemory(t)
	settle(t, dir)
	first := save(t, r, dir)
	for _, name := range m.names("data/") {
		delete(m.files, name)
		wantRestored(t, r, save(t, r, dir).ID, listing(t, dir))
	}
	wantRestored(t, r, first.ID, listing(t, dir))
}

func TestLostSnapshotsDoNotEmptyTheRepository(t *testing.T) {
	r, m := inMemory(t)
	got(r.SaveFiles(t.Context(), Meta{}, streams(versions[0])))(t)
	delete(m.files, m.names("snapshots/")[0])
	before := m.names("")
	got(r.Prune(t.Context()))(t)
	wantLines(t, m.names(""), before)
}

func TestAFullTargetCanBePruned(t *testing.T) {
	ctx := t.Context()
	r, m := inMemory(t)
	var last Snapshot
	for _, files := range versions {
		last = got(r.SaveFiles(ctx, Meta{}, streams(files)))(t)
	}
	size := m.size()
	m.hook = func(verb, name string, do func() error) error {
		if verb == "put" && strings.HasPrefix(name, "data/") {
			return target.ErrFull
		}
		return do()
	}
	wantError(t, failure(r.SaveFiles(ctx, Meta{}, streams(map[string]string{"more": "x"}))), target.ErrFull, "make room")
	must(t, keepLast(ctx, r, 1), failure(r.Check(ctx, nil)))
	if !maps.Equal(got(contents(ctx, r, last.ID))(t), versions[2]) || m.size() > size-3000 || len(m.names("locks/")) > 0 {
		t.Errorf("%d of %d bytes are left: %v", m.size(), size, m.names(""))
	}
}

func TestARestoreFollowsAPrune(t *testing.T) {
	for turn := 1; ; turn++ {
		ctx, requests := t.Context(), 0
		r, m := inMemory(t)
		got(r.SaveFiles(ctx, Meta{}, streams(versions[0])))(t)
		s := got(r.SaveFiles(ctx, Meta{}, streams(versions[1])))(t)
		m.hook = func(_, _ string, do func() error) error {
			if requests++; requests == turn {
				must(t, keepLast(ctx, r, 1))
			}
			return do()
		}
		if files, err := contents(ctx, r, s.ID); err != nil || !maps.Equal(files, versions[1]) {
			t.Fatalf("with a prune before request %d: %v", turn, err)
		}
		if requests < turn {
			return
		}
	}
}

// forge saves a snapshot whose top tree has this JSON, in which FILE stands for
// a file's fields and TREE for a directory's that holds the file "victim".
func forge(t testing.TB, r *Repository, text string) Snapshot {
	ctx := t.Context()
	b := got(r.begin(ctx, BackupOptions{}))(t)
	defer b.Close()
	store := func(kind blobKind, text string) id {
		must(t, b.packer.save(ctx, packed{kind: kind, id: hash([]byte(text)), data: []byte(text)}))
		return hash([]byte(text))
	}
	file := fmt.Sprintf(`"type":"file","mode":420,"size":4,"content":["%s"]`, store(dataBlob, "evil"))
	dir := fmt.Sprintf(`"type":"dir","mode":493,"subtree":"%s"`, store(treeBlob, `{"nodes":[{"name":"victim",`+file+`}]}`))
	top := store(treeBlob, strings.NewReplacer("FILE", file, "TREE", dir).Replace(text))
	must(t, b.packer.flush(ctx))
	return got(b.writeSnapshot(ctx, got(r.newSnapshotFile(Meta{}, top, nil))(t)))(t)
}

func TestARepositoryCannotWriteOutsideTheVolume(t *testing.T) {
	above := t.TempDir()
	outside, volume := filepath.Join(above, "outside"), filepath.Join(above, "volume")
	must(t, os.Mkdir(outside, 0o755), os.WriteFile(filepath.Join(outside, "victim"), []byte("good"), 0o644))
	before := listing(t, outside)
	link := `{"name":"a","type":"symlink","linktarget":"../outside"}`
	for nodes, refused := range map[string]bool{
		`{"name":"../outside/victim",FILE}`:           true,
		`{"name":"..\\x2foutside\\x2fvictim",FILE}`:   true,
		`{"name":"` + outside + `/victim",FILE}`:      true,
		`{"name":"..",TREE}`:                          true,
		`{"name":".",TREE}`:                           true,
		`{"name":"",TREE}`:                            true,
		`{"name":"a\\x00",FILE}`:                      true,
		link + `,{"name":"a",TREE}`:                   true,
		link + `,{"name":"a/victim",FILE}`:            true,
		`{"name":"a",FILE,"size":3}`:                  true,
		`{"name":"a",FILE,"size":5}`:                  true,
		`{"name":"left",TREE},{"name":"victim",FILE}`: false, // over links that the pod has left
		`{"name":"a","type":"symlink","linktarget":"../outside/victim","links":2,"inode":1,"mode":511},{"name":"b",FILE,"links":2,"inode":1}`: false,
	} {
		must(t, os.RemoveAll(volume), os.Mkdir(volume, 0o755),
			os.Symlink("../outside", filepath.Join(volume, "left")), os.Symlink("../outside/victim", filepath.Join(volume, "victim")))
		r, _ := inMemory(t)
		_, err := r.Restore(t.Context(), forge(t, r, `{"nodes":[`+nodes+`]}`).ID, volume, RestoreOptions{})
		if refused && !errors.Is(err, ErrDamaged) || !refused && err != nil {
			t.Errorf("%s: %v", nodes, err)
		}
		wantLines(t, listing(t, outside), before)
		if names := got(os.ReadDir(above))(t); len(names) != 2 {
			t.Fatalf("%s made %v", nodes, names)
		}
	}
}

func TestABrokenConnectionIsNotTheEndOfAFile(t *testing.T) {
	r, m := inMemory(t)
	s := got(r.SaveFiles(t.Context(), Meta{}, streams(versions[0])))(t)
	data := m.largestPack()
	m.hook = func(_, name string, do func() error) error {
		if name == data {
			return io.EOF
		}
		return do()
	}
	wantError(t, failure(contents(t.Context(), r, s.ID)), nil, "EOF")
}

func TestLocks(t *testing.T) {
	const user = writerPrefix + "cluster"
	for name, c := range map[string]struct {
		lock lockFile
		// skew is how far its writer's clock is ahead, and wait how long it keeps a backup out.
		skew, wait time.Duration
	}{
		"of this node, before it died": {lock: lockFile{Exclusive: true, Hostname: "node-a", Username: user, Token: "t"}},
		"of another backup":            {lock: lockFile{Hostname: "node-b", Username: user, Token: "t"}},
		"of another node's prune":      {lock: lockFile{Exclusive: true, Hostname: "node-b", Username: user, Token: "t"}, wait: staleAfter},
		"of restic on this host":       {lock: lockFile{Exclusive: true, Hostname: "node-a", Username: "root"}, wait: staleAfter},
		"from the future":              {lock: lockFile{Exclusive: true, Hostname: "node-b"}, skew: 1000 * time.Hour, wait: staleAfter},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := t.Context()
				r, m := inMemory(t)
				c.lock.Time = time.Now().Add(c.skew)
				data := got(r.sealDocument(nil, c.lock))(t)
				must(t, m.Put(ctx, fileName(locksDir, hash(data)), data))
				if c.wait > 0 {
					time.Sleep(c.wait)
					wantError(t, failure(r.SaveFiles(ctx, Meta{}, nil)), ErrLocked, c.lock.Hostname)
					time.Sleep(time.Second)
				}
				got(r.SaveFiles(ctx, Meta{}, nil))(t)
			})
		})
	}
}

func TestALongBackupKeepsItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, m := inMemory(t)
		got(backUp(t.Context(), r, t.TempDir(), Meta{}, func() {
			time.Sleep(5*time.Hour + time.Second)
			wantError(t, failure(r.Prune(t.Context())), ErrLocked, "node-a")
		}))(t)
		wantLines(t, m.names("locks/"), nil)
	})
}

// `restic unlock --remove-all` and a prune may come at any moment of a backup.
func TestABackupWhoseLockWasBrokenIsSoundOrFails(t *testing.T) {
	failed := 0
	for turn := 1; ; turn++ {
		ctx, requests := t.Context(), 0
		r, m := inMemory(t)
		got(r.SaveFiles(ctx, Meta{}, streams(versions[0])))(t)
		got(r.SaveFiles(ctx, Meta{}, streams(versions[1])))(t)
		m.hook = func(_, _ string, do func() error) error {
			if requests++; requests == turn {
				for _, name := range m.names("locks/") {
					delete(m.files, name)
				}
				must(t, keepLast(ctx, r, 1))
			}
			return do()
		}
		_, err := r.SaveFiles(ctx, Meta{}, streams(versions[0]))
		if m.hook = nil; err != nil {
			wantError(t, err, ErrLocked, "removed this node's lock")
			failed++
		}
		if _, err := r.Check(ctx, nil); err != nil {
			t.Fatalf("with a prune before request %d: %v", turn, err)
		}
		if requests < turn {
			break
		}
	}
	if failed == 0 {
		t.Error("no backup lost its lock")
	}
}
