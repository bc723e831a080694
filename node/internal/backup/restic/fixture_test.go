package restic

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/internal/backup/target"
	"holon/node/internal/volume/tree"
	"holon/testnet/testenv"
)

var (
	long    = testenv.Long()
	options = Options{Password: "password of the test", Writer: "cluster", Host: "node-a"}
)

func TestMain(m *testing.M) {
	scryptN, scryptP = 16, 1
	if repo := os.Getenv(victimVariable); repo != "" {
		os.Exit(victim(repo, os.Args[1], os.Args[2]))
	}
	os.Exit(m.Run())
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// got is for calls that must not fail: got(f())(t).
func got[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		must(t, err)
		return v
	}
}

func failure[T any](_ T, err error) error { return err }

func wantError(t testing.TB, err, is error, text string) {
	t.Helper()
	if err == nil || is != nil && !errors.Is(err, is) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %v with %q", err, is, text)
	}
}

func noise(seed, n int) []byte {
	p := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(p)
	return p
}

func writeAt(path string, offset int64, p []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(failure(f.WriteAt(p, offset)), f.Close())
}

// sample makes a directory with every kind of file and attribute.
func sample(t testing.TB) string {
	dir := t.TempDir()
	at := func(path string) string { return filepath.Join(dir, path) }
	must(t,
		os.MkdirAll(at("a/b"), 0o750), os.Mkdir(at("empty"), 0o700), os.Mkdir(at("d\xe9"), 0o755),
		os.WriteFile(at("a/b/file"), []byte("text"), 0o640), os.WriteFile(at("a.txt"), nil, 0o600),
		os.WriteFile(at("big"), noise(1, 5<<20+1), 0o644), os.WriteFile(at("db"), noise(2, 1<<20), 0o600),
		os.WriteFile(at("d\xe9/caf\xe9 \n\xff\"\\<"), []byte("latin"), 0o644), os.WriteFile(at("naïve\u2028"), []byte("utf"), 0o644),
		writeAt(at("sparse"), 1<<20, noise(3, 5000)), os.Truncate(at("sparse"), 9<<20),
		os.Link(at("a/b/file"), at("hard")), os.Link(at("a/b/file"), at("a/hard")),
		os.Symlink("/no/where", at("dangling")), os.Symlink("a/b", at("link")),
		unix.Mkfifo(at("fifo"), 0o620), os.Chmod(at("empty"), 0o777|fs.ModeSticky),
		unix.Setxattr(at("big"), "user.a", []byte("\x00\xff\n"), 0), unix.Setxattr(at("a"), "user.dir", []byte("d"), 0),
		os.Chtimes(at("a"), time.Time{}, time.Unix(1e9, 123456789)), os.Chtimes(at("a.txt"), time.Time{}, time.Unix(0, 0)),
	)
	if testenv.Root() == nil {
		must(t, os.Chown(dir, 999, 998), os.Chown(at("a/b"), 70, 70), os.Lchown(at("dangling"), 5, 6), os.Chown(at("big"), 3_000_000, 33),
			unix.Mknod(at("null"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
	}
	must(t, os.Chmod(at("big"), 0o755|fs.ModeSetuid), os.Chmod(dir, 0o750))
	return dir
}

// listing describes a directory without the help of the code under test. The first line is the directory itself.
func listing(t testing.TB, dir string) (lines []string) {
	t.Helper()
	first, buf := map[uint64]string{}, make([]byte, 4096)
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		st, name := info.Sys().(*syscall.Stat_t), strings.TrimPrefix(path, dir)
		if first[st.Ino] == "" {
			first[st.Ino] = name
		}
		link, _ := os.Readlink(path)
		line := fmt.Sprintf("%q = %q %v %d:%d %d %q %d", name, first[st.Ino], info.Mode(), st.Uid, st.Gid, info.ModTime().UnixNano(), link, st.Rdev)
		if info.Mode().IsRegular() {
			f, sum := got(os.Open(path))(t), sha256.New()
			must(t, failure(io.CopyBuffer(sum, struct{ io.Reader }{f}, buf)), f.Close())
			line += fmt.Sprintf(" %d %.8x", info.Size(), sum.Sum(nil))
		}
		for _, name := range slices.Sorted(strings.SplitSeq(string(buf[:got(unix.Llistxattr(path, buf))(t)]), "\x00")) {
			if n, err := unix.Lgetxattr(path, name, buf); err == nil {
				line += fmt.Sprintf(" %q=%q", name, buf[:n])
			}
		}
		lines = append(lines, line)
		return nil
	}))
	return lines
}

func wantLines(t testing.TB, have, want []string) {
	t.Helper()
	for i := range max(len(have), len(want)) {
		if i >= min(len(have), len(want)) || have[i] != want[i] {
			t.Fatalf("from line %d on, got\n%s\nwant\n%s", i, strings.Join(have[i:min(i+3, len(have))], "\n"), strings.Join(want[i:min(i+3, len(want))], "\n"))
		}
	}
}

func wantRestored(t testing.TB, r *Repository, snapshotID string, want []string) {
	t.Helper()
	dir := t.TempDir()
	got(r.Restore(t.Context(), snapshotID, dir, RestoreOptions{}))(t)
	wantLines(t, listing(t, dir), want)
	must(t, os.RemoveAll(dir))
}

// backUp goes through all steps. meanwhile is what the pod does before it is frozen.
func backUp(ctx context.Context, r *Repository, dir string, m Meta, meanwhile func()) (Snapshot, error) {
	b, err := r.Begin(ctx, dir, BackupOptions{})
	if err != nil {
		return Snapshot{}, err
	}
	defer b.Close()
	if _, err := b.Pass(ctx); err != nil {
		return Snapshot{}, err
	}
	if meanwhile != nil {
		meanwhile()
	}
	if _, err := b.Capture(ctx); err != nil {
		return Snapshot{}, err
	}
	return b.Commit(ctx, m)
}

func save(t testing.TB, r *Repository, dir string) Snapshot {
	t.Helper()
	return got(backUp(t.Context(), r, dir, Meta{}, nil))(t)
}

// keepLast forgets all but the last snapshots, and prunes.
func keepLast(ctx context.Context, r *Repository, n int) error {
	all, err := r.Snapshots(ctx)
	for _, s := range all[:max(0, len(all)-n)] {
		err = errors.Join(err, r.Forget(ctx, s.ID))
	}
	if err == nil {
		_, err = r.Prune(ctx)
	}
	return err
}

// A program is restic itself, with the environment for one repository.
type program []string

func resticAt(repo string, env ...string) program {
	return append(env, "RESTIC_REPOSITORY="+repo, "RESTIC_PASSWORD="+options.Password)
}

func (p program) command(args ...string) *exec.Cmd {
	cmd := exec.Command("restic", append([]string{"--no-cache"}, args...)...)
	cmd.Env = p
	// Without root, holon stores the user's files as root's, which is how a rootless container sees them. restic gets the same view.
	if os.Geteuid() != 0 && testenv.Namespaces() == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{
			Cloneflags:  syscall.CLONE_NEWUSER,
			UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
			GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}},
		}
	}
	return cmd
}

func (p program) run(t testing.TB, args ...string) string {
	t.Helper()
	testenv.Need(t, testenv.Program("restic"))
	out, err := p.command(args...).CombinedOutput()
	if err != nil {
		t.Fatalf("restic %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// wantRestored leaves out the directory itself, which restic does not know.
func (p program) wantRestored(t testing.TB, snapshotID string, want []string) {
	t.Helper()
	dir := t.TempDir()
	p.run(t, "--no-lock", "restore", snapshotID, "--target", dir)
	wantLines(t, listing(t, dir)[1:], want[1:])
	must(t, os.RemoveAll(dir))
}

// memory is a target. Its hook runs each request, and so can refuse it or lose its answer.
type memory struct {
	mu    sync.Mutex
	files map[string][]byte
	times map[string]time.Time
	read  int
	hook  func(verb, name string, do func() error) error
}

func newMemory() *memory { return &memory{files: map[string][]byte{}, times: map[string]time.Time{}} }

func inMemory(t testing.TB) (*Repository, *memory) {
	m := newMemory()
	return got(Init(t.Context(), m, options))(t), m
}

func (m *memory) request(ctx context.Context, verb, name string, do func() error) error {
	locked := func() error {
		m.mu.Lock()
		defer m.mu.Unlock()
		return do()
	}
	if err := context.Cause(ctx); err != nil {
		return err
	} else if m.hook == nil {
		return locked()
	}
	return m.hook(verb, name, locked)
}

func (m *memory) Put(ctx context.Context, name string, data []byte) error {
	data = bytes.Clone(data)
	return m.request(ctx, "put", name, func() error {
		m.files[name], m.times[name] = data, time.Now()
		return nil
	})
}

func (m *memory) Create(ctx context.Context, name string, data []byte) error {
	return m.request(ctx, "create", name, func() error {
		if m.files[name] == nil {
			m.files[name] = bytes.Clone(data)
		}
		return nil
	})
}

func (m *memory) ReadAt(ctx context.Context, name string, buf []byte, offset int64) error {
	return m.request(ctx, "read", name, func() error {
		data, ok := m.files[name]
		if !ok {
			return fs.ErrNotExist
		} else if offset+int64(len(buf)) > int64(len(data)) {
			return target.ErrShort
		}
		m.read += copy(buf, data[offset:])
		return nil
	})
}

func (m *memory) List(ctx context.Context, dir string) (entries []target.Entry, err error) {
	err = m.request(ctx, "list", dir, func() error {
		for _, path := range m.names(strings.TrimPrefix(dir+"/", "/")) {
			name, _, isDir := strings.Cut(strings.TrimPrefix(path, dir+"/"), "/")
			if len(entries) == 0 || entries[len(entries)-1].Name != name {
				entries = append(entries, target.Entry{Name: name, Dir: isDir, Size: int64(len(m.files[path])), Time: m.times[path]})
			}
		}
		return nil
	})
	return entries, err
}

func (m *memory) Remove(ctx context.Context, name string) error {
	return m.request(ctx, "remove", name, func() error {
		delete(m.files, name)
		return nil
	})
}

func (m *memory) Close() error { return nil }

func (m *memory) names(prefix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.files)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

func (m *memory) size() (n int) {
	for _, data := range m.files {
		n += len(data)
	}
	return n
}

// largestPack is the one with the data, in a small repository.
func (m *memory) largestPack() string {
	return slices.MaxFunc(m.names("data/"), func(a, b string) int { return len(m.files[a]) - len(m.files[b]) })
}

// contents returns the regular files of a snapshot.
func contents(ctx context.Context, r *Repository, snapshotID string, paths ...string) (map[string]string, error) {
	files := map[string]string{}
	return files, r.Walk(ctx, snapshotID, paths, func(e *tree.Entry, content io.Reader) error {
		data, err := io.ReadAll(content)
		if e.Mode.IsRegular() {
			files[e.Path] = string(data)
		}
		return err
	})
}

func streams(files map[string]string) map[string]io.Reader {
	readers := map[string]io.Reader{}
	for name, text := range files {
		readers[name] = strings.NewReader(text)
	}
	return readers
}
