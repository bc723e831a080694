package agent

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/disk"
	"holon/node/disk/agent/internal/ext4"
	"holon/testnet/testenv"
)

const (
	testVolume = "pvc-test"
	testSize   = 32 << 20
	patience   = 2 * time.Minute
)

// TestMain lets this program be a disk process, whose version is the name under which it was started.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Verb {
		os.Exit(Main(os.Args[2:], filepath.Base(os.Args[0]), func(dir string) {
			os.WriteFile(filepath.Join(dir, "pid"), []byte(strconv.Itoa(os.Getpid())), 0o600)
		}))
	}
	testenv.IsolateRoot()
	os.Exit(m.Run())
}

// engine plays the daemon of one node.
type engine struct {
	Dirs
	t       *testing.T
	name    string
	setup   Setup
	conn    *Conn
	last    Answer
	order   disk.Order
	unheard []disk.Order // sent again if the connection ends before they are repeated
	killed  int          // the last process that was
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newEngine(t *testing.T, name string) *engine {
	e := &engine{Dirs: DirsOf(t.TempDir()), t: t, name: name}
	why := e.Unable()
	testenv.Need(t, testenv.Time, testenv.FullSpeed, testenv.Root, testenv.FUSE, testenv.That("to mount images", testenv.Unless(why == "", why)))
	self, err := os.Executable()
	must(t, err)
	e.setup = Setup{Program: self, Seed: sha256.Sum256([]byte(name)), Listen: netip.MustParseAddr("127.0.0.1")}
	t.Cleanup(func() {
		e.cut()
		if log, _ := os.ReadFile(filepath.Join(e.Data, "log")); t.Failed() || bytes.Contains(log, []byte("goroutine ")) {
			t.Errorf("the log of %s:\n%s", name, log)
		}
	})
	e.send(Request{})
	return e
}

func (e *engine) start() error {
	log, err := os.OpenFile(filepath.Join(e.Data, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	c := exec.Command(e.setup.Program, Verb, e.Data)
	c.Stdout, c.Stderr, c.SysProcAttr = log, log, &syscall.SysProcAttr{Setsid: true}
	if err := c.Start(); err != nil {
		return err
	}
	go c.Wait()
	return nil
}

func (e *engine) hangUp() {
	if e.conn != nil {
		e.conn.Close()
	}
	e.conn, e.last = nil, Answer{}
}

// cut is a power cut, but for the page cache.
func (e *engine) cut() {
	e.hangUp()
	if err := e.Kill(context.Background()); err != nil {
		e.t.Error(err)
	}
}

func (e *engine) send(r Request) {
	if r.Setup = &e.setup; e.conn == nil {
		var err error
		e.conn, err = e.Connect(e.t.Context(), e.start)
		must(e.t, err)
	}
	e.conn.Send(r)
}

func (e *engine) awaitAnswer(what string, good func(Answer) bool) Answer {
	e.t.Helper()
	for late := time.After(patience); e.last.Port == 0 || !good(e.last); {
		if e.conn == nil {
			e.send(Request{Orders: e.unheard})
		}
		select {
		case a, open := <-e.conn.Answers:
			if e.last = a; !open {
				e.hangUp()
			}
		case <-late:
			e.t.Fatalf("%s never says %s: %+v", e.name, what, e.last)
		}
	}
	return e.last
}

// await waits for a state under the last order.
func (e *engine) await(what string, good func(disk.State) bool) disk.State {
	e.t.Helper()
	return e.awaitAnswer(what, func(a Answer) bool {
		return len(a.Volumes) == 1 && a.Volumes[0].Serial == e.order.Serial && good(a.Volumes[0])
	}).Volumes[0]
}

func (e *engine) change(c Change) error {
	e.last.Changed = nil
	e.send(Request{Change: &c})
	return e.awaitAnswer("that it has made a change", func(a Answer) bool { return a.Changed != nil }).Changed.Err()
}

// tell changes the order, and waits until it binds.
func (e *engine) tell(change func(*disk.Order)) disk.State {
	e.t.Helper()
	change(&e.order)
	e.order.Volume, e.order.Seat, e.order.Serial = testVolume, e.name, e.order.Serial+1
	e.unheard = []disk.Order{e.order}
	defer func() { e.unheard = nil }()
	e.send(Request{Orders: e.unheard})
	return e.await("that it obeys", func(disk.State) bool { return true })
}

func (e *engine) peer() disk.Peer {
	port := e.awaitAnswer("its port", func(Answer) bool { return true }).Port
	e.setup.Port = port // after a power cut as well
	return disk.Peer{Node: e.name, Address: fmt.Sprint("127.0.0.1:", port), Key: e.setup.Key()}
}

func (e *engine) follow(primary *engine) {
	e.tell(func(o *disk.Order) {
		*o = disk.Order{Serial: o.Serial, Role: disk.Copy, Size: testSize, Peers: []disk.Peer{primary.peer()}}
	})
}

func (e *engine) lead(term uint64, peers ...disk.Peer) {
	e.tell(func(o *disk.Order) {
		*o = disk.Order{Serial: o.Serial, Role: disk.Primary, Size: testSize, Term: term, Mount: true, MinCopies: 1, Peers: peers}
	})
	e.await("Mounted", func(s disk.State) bool { return s.Mount == disk.Mounted })
}

func (e *engine) pin() {
	e.await("that the copy is current", func(s disk.State) bool { return s.Copies[0].Current })
	e.tell(func(o *disk.Order) { o.Peers[0].Pinned = true })
}

func (e *engine) unmount() {
	e.tell(func(o *disk.Order) { o.Mount = false })
	e.await("Unmounted, and no lag", func(s disk.State) bool {
		return s.Mount == disk.Unmounted && s.Leads && (len(s.Copies) == 0 || s.Copies[0].Current && s.Copies[0].Lag == 0)
	})
}

func (e *engine) file(name string) string { return filepath.Join(e.Files(testVolume), name) }

// kill ends the process that has come after the last one that was killed.
func (e *engine) kill(after time.Duration) {
	testenv.Within(e.t, patience, "a successor", func() error {
		text, _ := os.ReadFile(filepath.Join(e.Data, "pid"))
		pid, err := strconv.Atoi(string(text))
		fresh := err == nil && pid != e.killed
		if fresh {
			e.killed = pid
		}
		return testenv.Unless(fresh, pid, err)
	})
	time.Sleep(after)
	must(e.t, unix.Kill(e.killed, unix.SIGKILL))
	e.hangUp()
}

func newPrimary(t *testing.T) *engine {
	e := newEngine(t, "a")
	draft, err := e.Draft(t.Context(), testVolume, testSize, func(string) error { return nil })
	must(t, err)
	must(t, e.change(Change{Draft: draft, To: testVolume}))
	return e
}

// newPair has a mounted volume with a pinned copy.
func newPair(t *testing.T) (a, b *engine) {
	a, b = newPrimary(t), newEngine(t, "b")
	b.follow(a)
	a.lead(1, b.peer())
	a.pin()
	return a, b
}

func writeSynced(path, text string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteString(text); err != nil {
		return err
	}
	return f.Sync()
}

func (e *engine) expectFile(name, want string) {
	e.t.Helper()
	if got, err := os.ReadFile(e.file(name)); string(got) != want {
		e.t.Errorf("%s on %s has %q (%v), want %q", name, e.name, got, err, want)
	}
}

// expectEqual unmounts, compares the images, and checks their file system.
func expectEqual(t *testing.T, primary, follower *engine) {
	t.Helper()
	primary.unmount()
	ours, err := os.ReadFile(primary.ImageFile(testVolume))
	must(t, err)
	if theirs, err := os.ReadFile(follower.ImageFile(testVolume)); !bytes.Equal(ours, theirs) {
		t.Errorf("the images differ (%v)", err)
	}
	fsck, err := ext4.Tool("e2fsck")
	must(t, err)
	if said, err := exec.Command(fsck, "-f", "-n", follower.ImageFile(testVolume)).CombinedOutput(); err != nil {
		t.Errorf("e2fsck: %v\n%s", err, said)
	}
}

// load writes to files past the page cache, syncs them, and compares what it reads back.
type load struct {
	t       *testing.T
	synced  atomic.Int64
	stopped atomic.Bool
	running sync.WaitGroup
}

func startLoad(e *engine) *load {
	l := &load{t: e.t}
	for n := range 3 {
		l.running.Go(func() {
			if err := l.write(e.file(fmt.Sprint("load", n))); err != nil && !l.stopped.Swap(true) {
				l.t.Errorf("under load: %v", err)
			}
		})
	}
	e.t.Cleanup(func() { l.stopped.Store(true); e.cut(); l.running.Wait() })
	return l
}

func (l *load) write(path string) error {
	const block, blocks = 4096, 256
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|unix.O_DIRECT, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	aligned, err := unix.Mmap(-1, 0, 2*block*blocks, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return err
	}
	defer unix.Munmap(aligned)
	want, got, random := aligned[:block*blocks], aligned[block*blocks:], rand.NewChaCha8(sha256.Sum256([]byte(path)))
	span := func() (from, to int) {
		from = rand.N(blocks)
		return from * block, min(from+1+rand.N(1+rand.N(96)), blocks) * block
	}
	_, err = f.WriteAt(want, 0)
	for err == nil && !l.stopped.Load() {
		from, to := span()
		random.Read(want[from:to])
		if _, err = f.WriteAt(want[from:to], int64(from)); err == nil && rand.N(3) == 0 {
			err = f.Sync()
			l.synced.Add(1)
		}
		if from, to = span(); err == nil {
			if _, err = f.ReadAt(got[from:to], int64(from)); err == nil && !bytes.Equal(got[from:to], want[from:to]) {
				err = fmt.Errorf("%s has other bytes between %d and %d than were written", path, from, to)
			}
		}
	}
	return err
}

func (l *load) progress() {
	l.t.Helper()
	before := l.synced.Load()
	if testenv.Within(l.t, patience, "further syncs", func() error { return testenv.Unless(l.synced.Load() > before+3 || l.stopped.Load(), l.synced.Load()) }); l.t.Failed() {
		l.t.FailNow()
	}
}

func (l *load) stop() {
	l.progress()
	l.stopped.Store(true)
	l.running.Wait()
}
