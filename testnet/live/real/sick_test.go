package real

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

const (
	wardAddress = "10.77.0.240"
	// sickFor is longer than a node may take to give a job up, so that a false failover would show.
	sickFor = 35 * time.Second
)

// ward is a bank whose client knows only a floating address. That is always on the machine of the database, which is the worst place.
type ward struct{ *bank }

func openWard(t *testing.T) ward {
	testenv.Need(t, testenv.Hours)
	w := ward{newBank(t, 3, postgres, filepath.Join(testenv.Bin("_real"), "store"))}
	w.doors = []string{wardAddress + ":5432"}
	w.found()
	w.run(w.nodes[0], "address", "add", wardAddress)
	w.deploy("probed.yaml", "", "")
	w.open("CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)")
	return w
}

// in is the ward for a subtest.
func (w ward) in(t *testing.T) ward {
	s, b := *w.site, *w.bank
	s.t, b.site = t, &s
	return ward{&b}
}

func (w ward) started() string { return w.ask("SELECT pg_postmaster_start_time()") }

// longestWait is the longest time without a commit while something happens, and until the next commit after it.
func (w ward) longestWait(happens func()) (longest time.Duration) {
	ctx, stop := context.WithCancel(w.t.Context())
	var timing sync.WaitGroup
	defer timing.Wait()
	defer stop()
	timing.Go(func() {
		for ctx.Err() == nil {
			began := time.Now()
			_ = w.awaitCommit(ctx) // it fails only at the end
			longest = max(longest, time.Since(began))
		}
	})
	happens()
	w.commits()
	return
}

// A fault strikes one part of the primary's machine. Its cure comes only after the outcome has been judged.
type fault struct {
	name   string
	moves  bool   // otherwise the database must not even restart
	words  string // in the status of another node
	strike func(w ward, h *hosts.Host) (cure func())
}

var faults = []fault{
	{"disk dead", true, "has failed", func(w ward, h *hosts.Host) func() {
		w.check(h.FailDisk())
		return func() { w.cut(h) }
	}},
	{"disk hung", true, "hangs", hung((*hosts.Host).HangDisk)},
	{"disk slow", false, "disk keeps stalling", slow((*hosts.Host).HangDisk)},
	{"Podman dead", false, "for its container runtime", killPodman},
	{"Podman hung", false, "for its container runtime", hung((*hosts.Host).HangPodman)},
	{"Podman slow", false, "container runtime keeps stalling", slow((*hosts.Host).HangPodman)},
	{"Podman dead, and the container ends", true, "for its container runtime", andCrash(killPodman)},
	{"Podman hung, and the container ends", true, "for its container runtime", andCrash(hung((*hosts.Host).HangPodman))},
	{"no container starts", true, "could not start the pods", andCrash(func(w ward, h *hosts.Host) func() {
		w.script(h, "break runc", `mount --bind /bin/false "$(command -v runc)"`)
		return func() { w.script(h, "repair runc", `umount --lazy "$(command -v runc)"`) }
	})},
	{"daemon dead", true, "holon does not run there", func(w ward, h *hosts.Host) func() {
		w.check(h.Kill(w.t.Context()))
		return func() {}
	}},
	{"daemon hung", true, "holon does not run there", hung(hangDaemon)},
	{"daemon slow", false, "daemon keeps stalling", slow(hangDaemon)},
	{"disk process dead", false, "disk process ended", killProcess("disk")},
	{"disk process hung", false, "disk process hung", hung(hangProcess("disk"))},
	{"disk process slow", false, "disk process keeps stalling", slow(hangProcess("disk"))},
	{"network process dead", false, "network process ended", killProcess("network")},
	{"network process hung", false, "network process hung", hung(hangProcess("network"))},
	{"network process slow", false, "network process keeps stalling", slow(hangProcess("network"))},
	{"cable dead", true, "is unreachable", func(w ward, h *hosts.Host) func() {
		w.check(h.LinkDown(w.t.Context()))
		return func() { w.check(h.LinkUp(w.t.Context())) }
	}},
	{"cable hung", true, "is unreachable", func(w ward, h *hosts.Host) func() { // it has a carrier, and nothing passes
		w.sever(h, append(w.besides(h), w.visitor)...)
		return func() {}
	}},
	{"cable slow", false, "", func(w ward, h *hosts.Host) func() {
		link, err := h.Narrow(w.t.Context(), hosts.Shape{BitsPerSecond: 10e6, Delay: 10 * time.Millisecond, Loss: 0.02, Queue: 100 * time.Millisecond})
		w.check(err)
		return func() { w.check(link.Close(w.t.Context())) }
	}},
	{"cable flaps", false, "", func(w ward, h *hosts.Host) func() {
		for range 4 {
			w.check(h.LinkDown(w.t.Context()))
			time.Sleep(2 * time.Second)
			w.check(h.LinkUp(w.t.Context()))
			time.Sleep(5 * time.Second)
		}
		return func() {}
	}},
}

type (
	strike = func(ward, *hosts.Host) (cure func())
	// A brake stops one part of a host, or lets it go on.
	brake = func(h *hosts.Host, on bool) error
)

func hung(stop brake) strike {
	return func(w ward, h *hosts.Host) func() {
		w.check(stop(h, true))
		return func() { w.check(stop(h, false)) }
	}
}

// slow lets a part work for half a second in every six, which is out of step with all that a node does every five.
func slow(stop brake) strike {
	return func(w ward, h *hosts.Host) func() {
		for began := time.Now(); time.Since(began) < 2*sickFor; time.Sleep(time.Second / 2) {
			w.check(stop(h, true))
			time.Sleep(5500 * time.Millisecond)
			w.check(stop(h, false))
		}
		return func() {}
	}
}

func hangDaemon(h *hosts.Host, on bool) error {
	if on {
		return h.Pause()
	}
	return h.Resume()
}

func signalProcess(h *hosts.Host, verb string, signal unix.Signal) error {
	found, err := h.SignalProcess(verb, signal)
	if found == 0 {
		return errors.Join(fmt.Errorf("%s has no %s process", h.Name, verb), err)
	}
	return err
}

func hangProcess(verb string) brake {
	return func(h *hosts.Host, on bool) error {
		return signalProcess(h, verb, map[bool]unix.Signal{true: unix.SIGSTOP, false: unix.SIGCONT}[on])
	}
}

func killProcess(verb string) strike {
	return func(w ward, h *hosts.Host) func() {
		w.check(signalProcess(h, verb, unix.SIGKILL))
		return func() {}
	}
}

func killPodman(w ward, h *hosts.Host) (cure func()) {
	w.check(h.KillPodman(w.t.Context()))
	return func() { w.check(h.StartPodman(w.t.Context())) }
}

func andCrash(first strike) strike {
	return func(w ward, h *hosts.Host) func() {
		pid, err := h.Podman(w.t.Context(), "", "ps", "--filter", "ancestor=localhost/debian/postgres:12", "--format", "{{.Pid}}")
		w.check(err)
		cure := first(w, h)
		w.script(h, "kill the database", "kill -9 "+pid)
		return cure
	}
}

// TestSickMachines logs the table of docs/reference/health.md.
func TestSickMachines(t *testing.T) {
	w := openWard(t)
	for _, f := range faults {
		t.Run(f.name, func(t *testing.T) { w.in(t).suffer(f) })
	}
}

func (w ward) suffer(f fault) {
	c, started, began := w.whole(), w.started(), time.Now()
	var cure func()
	waited := w.longestWait(func() {
		cure = f.strike(w, c.primary)
		w.until(c.third.Name+" tells of it", f.words, holon(c.third, "status", "-o", "json"))
		if !f.moves {
			time.Sleep(sickFor - time.Since(began))
			return
		}
		w.await("another database answers", func(context.Context) error {
			if w.started() == started {
				return errors.New("it is still the same")
			}
			return nil
		})
	})
	w.kept()
	moved := w.started()
	cure()
	w.mend()
	after := w.whole()
	if (after.primary != c.primary) != f.moves || (moved != started) != f.moves || w.started() != moved {
		w.t.Fatalf("it ran on %s since %s, then since %s, and runs on %s since %s", c.primary.Name, started, moved, after.primary.Name, w.started())
	}
	w.run(c.third, "wait", "--for=condition=Ready", "node/"+c.primary.Name, "--timeout=2m")
	w.t.Logf("%s: the client waited for %.1f s; moved: %v; none of %d commits is lost", f.name, waited.Seconds(), f.moves, len(w.acknowledged()))
}

// Every other time the machines lose their carrier, as they do when the switch itself reboots.
func TestOutagesOfTheSwitchRestartNothing(t *testing.T) {
	w := openWard(t)
	started, ctx := w.started(), t.Context()
	for round, seconds := range []time.Duration{1, 2, 3, 3, 4, 4, 5, 5, 6, 7, 8, 10, 12, 15, 20, 25, 30, 45, 60, 120} {
		w.whole()
		if round%2 == 0 {
			w.check(w.fabric.Partition(ctx, []string{"n1"}, []string{"n2"}, []string{"n3"}, []string{"n4"}))
		} else {
			w.check(hosts.Each(w.fabric.Hosts, func(h *hosts.Host) error { return h.LinkDown(ctx) }))
		}
		time.Sleep(seconds * time.Second)
		w.check(hosts.Each(w.fabric.Hosts, func(h *hosts.Host) error { return h.LinkUp(ctx) }))
		waited := w.longestWait(w.mend)
		w.whole()
		if now := w.started(); now != started {
			t.Fatalf("after %d s without the switch, the database has run since %s, not %s", seconds, now, started)
		}
		t.Logf("away for %d s: the next commit came %.1f s later; none of %d is lost", seconds, waited.Seconds(), len(w.acknowledged()))
	}
}

func TestSystemdRestartsADaemonThatHangs(t *testing.T) {
	testenv.Need(t, testenv.Hours, testenv.Machine, testenv.FUSE, testenv.LoopDevices, testenv.Built("holon", "_real", "_debian"),
		testenv.Program("systemd-nspawn", "nsenter", "unshare", "pgrep", "mkfs.btrfs"))
	const restarts = `[ "$(systemctl show -p NRestarts --value holon)" = %d ]`
	y := newYear(t, "btrfs")
	m := y.machines()[0]
	time.Sleep(75 * time.Second) // longer than the watchdog's patience
	m.run(fmt.Sprintf(restarts, 0))
	m.run(`kill -STOP "$(systemctl show -p MainPID --value holon)"`)
	m.await(fmt.Sprintf(restarts, 1))
	y.whole("its daemon has hung")
	if broken := y.broken.Load(); broken > 0 {
		t.Errorf("%d commits have failed", broken)
	}
}
