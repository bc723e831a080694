package real

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// wrongTurn is how long a node is given to do what it must not, such as taking over with old data.
const wrongTurn = 15 * time.Second

// TestBadDaysOfAReplicatedVolume gives each day a cluster of its own, with SQLite under the ledger.
func TestBadDaysOfAReplicatedVolume(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	for name, day := range map[string]func(*testing.T) *bank{
		"full disks":                 ofThree(fullDisks),
		"failing disks":              ofThree(failingDisks),
		"a stopped copy":             ofThree(stoppedCopy),
		"a restored copy":            ofThree(restoredCopy),
		"a restored primary":         ofThree(restoredPrimary),
		"down with a held flush":     ofThree(downWhileHeld),
		"a hasty rolling reboot":     ofThree(rollingReboot),
		"moves":                      ofThree(moves),
		"a backup and its restore":   ofThree(backupAndRestore),
		"a claim that is made again": ofThree(madeAgain),
		"a forced promotion":         forcedPromotion,
		"a witness":                  withAWitness,
		"conversions":                conversions,
		"a Compose project":          composeProject,
		"an earlier release":         earlierRelease,
		"an update from 0.3.0":       func(t *testing.T) *bank { return updatedUnderLoad(t, "de1bc2fc") },
		"an update from 0.4.0":       func(t *testing.T) *bank { return updatedUnderLoad(t, "6b16eacf") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := day(t)
			b.mend()
			c := b.whole()
			if got := b.ask("PRAGMA integrity_check"); got != "ok" {
				t.Errorf("SQLite's check says %s", got)
			}
			b.cut(b.nodes...)
			b.checkImages(c)
		})
	}
}

func ofThree(day func(*bank, cast)) func(*testing.T) *bank {
	return func(t *testing.T) *bank {
		b := openSQLite(t, shortDelay)
		day(b, b.healthy())
		return b
	}
}

// The images have their room reserved, so commits go on. A copy that cannot store a promotion takes over once it can.
func fullDisks(b *bank, c cast) {
	for _, h := range []*hosts.Host{c.primary, c.copy} {
		b.script(h, "fill the disk", fmt.Sprintf(`cd %s; fallocate -l $(($(df --output=avail -B1 . | tail -n 1) - 1048576)) filler
			! dd if=/dev/zero of=filler bs=4k oflag=append,sync conv=notrunc`, h.DataDir()))
	}
	b.ask("CREATE TABLE IF NOT EXISTS ballast AS SELECT randomblob(4000000)")
	b.kept()
	b.root(c.primary, "cd "+c.primary.DataDir()+"; rm filler; sync -f .") // or the cut brings it back
	b.cut(c.primary)
	b.idle(c.third)
	b.root(c.copy, "rm "+c.copy.DataDir()+"/filler")
	b.kept()
}

// idle lets some time pass, after which the volume has to work or to say why not.
func (b *bank) idle(witness *hosts.Host) {
	b.t.Helper()
	time.Sleep(wrongTurn)
	b.await("the volume works, or says why not", func(ctx context.Context) error {
		v, err := b.volumeOn(ctx, witness)
		if v.Why != "" && v.Health != "Degraded" {
			b.t.Logf("%s: %s: %s", witness.Name, v.Health, v.Why)
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, commitPatience)
		defer cancel()
		if b.awaitCommit(ctx) != nil {
			return fmt.Errorf("it takes no commit, and is %+v: %v", v, err)
		}
		b.kept()
		return nil
	})
}

// The host keeps running on a disk that answers everything with an error.
func failingDisks(b *bank, c cast) {
	b.check(c.copy.FailDisk())
	b.await("a third copy replaces the failed one", func(ctx context.Context) error {
		if v, err := b.volumeOn(ctx, c.third); v.Health != "Healthy" || v.Copies[1].Node != c.third.Name {
			return fmt.Errorf("%+v: %v", v, err)
		}
		return nil
	})
	b.kept()
	b.cut(c.copy)
	b.mend()

	c = b.whole()
	b.check(c.primary.FailDisk())
	b.until("the copy takes over", "["+c.copy.Name+"]", holon(c.third, "get", "pods", "-o", "jsonpath={range .items[*]}[{.spec.nodeName}]{end}"))
	b.kept()
	b.cut(c.primary)
}

func (b *bank) signalDisk(h *hosts.Host, signal syscall.Signal) {
	b.t.Helper()
	if found, err := h.SignalDisk(signal); found == 0 {
		b.t.Fatalf("%s has no disk process: %v", h.Name, err)
	}
}

// The copy's daemon is well, and its connection stays open.
func stoppedCopy(b *bank, c cast) {
	b.signalDisk(c.copy, syscall.SIGSTOP)
	b.says(c.third, "Degraded", c.copy.Name)
	b.kept()
	b.cut(c.primary)
	b.signalDisk(c.copy, syscall.SIGCONT)
	b.idle(c.third)
}

// saveDisk copies a host's disk while it is off, and returns what puts that back. The volume is healthy again when it returns.
func (b *bank) saveDisk(h *hosts.Host) (putBack func()) {
	clone := func(from, to string) { b.check(exec.Command("cp", "--sparse=always", from, to).Run()) }
	saved := filepath.Join(b.dir, "saved.img")
	b.cut(h)
	clone(h.DiskFile(), saved)
	b.mend()
	b.whole()
	b.kept()
	return func() { clone(saved, h.DiskFile()) }
}

// The old disk has the same image in the same term, and the voters list it as current.
func restoredCopy(b *bank, c cast) {
	putBack := b.saveDisk(c.copy)
	b.cut(c.primary, c.copy)
	putBack()
	b.start(c.copy)
	b.idle(c.third)
}

// The old disk says that it is the primary.
func restoredPrimary(b *bank, c cast) {
	b.run(c.primary, "annotate", "pvc", b.claim, "holon.dev/stand-in-delay=1m", "--overwrite")
	putBack := b.saveDisk(c.primary)
	b.run(c.primary, "annotate", "pvc", b.claim, "holon.dev/stand-in-delay=2s", "--overwrite")
	b.healthy()
	b.cut(c.primary, c.copy)
	putBack()
	b.start(c.primary)
	b.idle(c.third)
}

// A writer that waits for a flush survives SIGKILL, so it could keep a node from going down.
func downWhileHeld(b *bank, c cast) {
	b.run(c.primary, "annotate", "pvc", b.claim, "holon.dev/minCopies=2", "holon.dev/failover=manual")
	b.cut(c.copy)
	b.says(c.primary, "Waiting", "minCopies")
	b.must("holon down", c.primary.Down)
	if mounts, err := c.primary.Mounts(); len(mounts) > 0 || err != nil {
		b.t.Errorf("holon down has left %v mounted: %v", mounts, err)
	}
	b.mend()
	b.whole()

	b.cut(c.copy)
	b.says(c.primary, "Waiting", "minCopies")
	b.cut(c.primary)
}

// Nobody waits for the copies to catch up before the next node goes.
func rollingReboot(b *bank, c cast) {
	for _, h := range []*hosts.Host{c.copy, c.primary, c.third, c.primary, c.copy} {
		b.must("holon down on "+h.Name, h.Down)
		b.cut(h)
		b.start(h)
	}
}

func moves(b *bank, c cast) {
	b.run(c.copy, "volume", "move", b.claim, c.third.Name)
	now := b.whole()
	if now.primary != c.third {
		b.t.Fatalf("the volume is on %s", now.primary.Name)
	}
	// The source loses its power while the next move is under way. That may fail or succeed.
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		now.third.Holon(b.t.Context(), "", "volume", "move", b.claim, now.copy.Name)
	}()
	time.Sleep(time.Second)
	b.cut(now.primary)
	b.idle(now.third)
	b.mend()
	<-ended
}

func backupAndRestore(b *bank, c cast) {
	before := len(b.acknowledged())
	b.run(c.primary, "backup", "to", "dir:"+c.third.Name+":"+filepath.Join(b.dir, "backups"))
	b.kept()
	b.run(c.copy, "restore", "pvc/"+b.claim, "--yes")
	b.await("the claim has another volume", func(ctx context.Context) error {
		if v, err := b.volumeOn(ctx, c.copy); err != nil || v.Volume == c.volume.Volume {
			return fmt.Errorf("%+v: %v", v, err)
		}
		return nil
	})
	c = b.healthy()
	b.commits()
	lost := b.lost()
	if len(lost) == 0 || slices.ContainsFunc(b.acknowledged()[:before], func(n int) bool { return slices.Contains(lost, n) }) {
		b.t.Fatalf("the restore has taken back %v; it should be some commits, and none of the first %d", lost, before)
	}
	b.forgive(lost)
	b.failOver(c, true)
}

// A new claim of the same name must not meet the images of the old one, and an undelete brings those back.
func madeAgain(b *bank, c cast) {
	b.run(c.third, "delete", "statefulset/db", "pvc/"+b.claim)
	b.until("the pod is gone", "[]", holon(c.primary, "get", "pods", "-o", "jsonpath={.items}"))
	b.deploy("sqlite.yaml", "replicated", shortDelay)
	if now := b.healthy(); now.volume.Volume == c.volume.Volume || b.ask("SELECT count(*) FROM sqlite_master") != "0" {
		b.t.Fatalf("the new claim has old data in %+v", now.volume)
	}
	b.run(c.third, "volume", "undelete", b.claim, "--yes")
	b.failOver(b.whole(), true)
}

// With two nodes the copy needs a user's word. What the old primary wrote meanwhile stays in its image.
func forcedPromotion(t *testing.T) *bank {
	b := newSQLiteBank(t, 2)
	b.found()
	b.deploy("sqlite.yaml", "replicated", shortDelay)
	b.open(sqliteSetup...)
	c := b.whole()
	b.cut(c.copy)
	b.says(c.primary, "Degraded", c.copy.Name)
	b.kept()
	b.cut(c.primary)
	b.start(c.copy)
	b.says(c.copy, "NeedsPromotion", "third machine")
	if out, err := c.copy.Holon(t.Context(), "", "volume", "promote", b.claim); err == nil || !strings.Contains(err.Error(), "--force") {
		t.Fatalf("a promotion without force: %v: %s", err, out)
	}
	t.Log(b.run(c.copy, "volume", "promote", b.claim, "--force"))
	b.commits()
	lost := b.lost()
	if len(lost) == 0 {
		t.Fatal("the copy has commits that were made while it was off")
	}
	b.forgive(lost)

	b.mend()
	if now := b.whole(); now.primary != c.copy {
		t.Fatalf("the old primary has taken the volume back: %+v", now.volume)
	}
	list, err := listVolumes(t.Context(), c.copy)
	if !slices.Contains(list.Items, struct{ Node, Volume, State string }{c.primary.Name, c.volume.Volume, "unused"}) {
		t.Fatalf("the old image is not listed as unused: %+v: %v", list, err)
	}
	// It opens without holon.
	last := b.onImage(c.primary, c.volume, fmt.Sprintf(`unshare --mount sh -ec 'mkdir /run/old; mount -o loop "$0" /run/old
		sqlite3 "$(find /run/old -name ledger.db)" "SELECT n FROM ledger WHERE n = %d"' "$image"`, slices.Max(lost)))
	if strings.TrimSpace(last) != fmt.Sprint(slices.Max(lost)) {
		t.Errorf("the old image lacks commit %d", slices.Max(lost))
	}
	return b
}

func withAWitness(t *testing.T) *bank {
	b := newSQLiteBank(t, 3)
	b.nodes[2].Witness = true
	b.found()
	b.deploy("sqlite.yaml", "replicated", shortDelay)
	b.open(sqliteSetup...)
	for _, both := range []bool{false, true} {
		c := b.whole()
		if !c.third.Witness {
			t.Fatalf("the witness has an image: %+v", c.volume)
		}
		b.failOver(c, both)
		b.mend()
	}
	return b
}

func conversions(t *testing.T) *bank {
	b := newSQLiteBank(t, 3)
	b.found()
	b.deploy("sqlite.yaml", "local", shortDelay)
	b.open(sqliteSetup...)
	b.kept()
	b.run(b.nodes[1], "volume", "convert", b.claim, "replicated")
	b.failOver(b.whole(), true)
	b.mend()
	c := b.whole()
	b.run(c.third, "volume", "convert", b.claim, "local")
	b.kept()
	if v, err := b.volumeOn(t.Context(), c.primary); err == nil {
		t.Fatalf("the claim still has %+v", v)
	}
	b.cut(c.primary)
	b.mend()
	b.kept()
	b.run(c.third, "volume", "convert", b.claim, "replicated")
	return b
}

func composeProject(t *testing.T) *bank {
	b := newSQLiteBank(t, 3)
	b.namespace, b.claim = "books", "data"
	b.found()
	file, err := filepath.Abs("testdata/replicated/compose.yaml")
	b.check(err)
	b.run(b.nodes[0], "compose", "-f", file, "up", "--wait")
	b.open(sqliteSetup...)
	c := b.whole()
	b.failOver(c, false)
	// Another `up` must leave the service with its data, wherever that is now.
	b.run(c.third, "compose", "-f", file, "up", "--wait")
	b.kept()
	return b
}

// An older member would take the volume for a directory, so the class is refused until it is updated.
func earlierRelease(t *testing.T) *bank {
	released := testenv.Bin("released", "921c3eb") // the last without replicated volumes
	testenv.Need(t, testenv.Release("921c3eb"))
	b := newSQLiteBank(t, 3)
	for _, h := range b.nodes {
		h.Program = released
	}
	b.found()
	update := func(h *hosts.Host) {
		b.must("stop "+h.Name, h.Stop)
		h.Program = ""
		b.start(h)
	}
	update(b.nodes[0])
	update(b.nodes[1])
	if err := b.apply("sqlite.yaml", "replicated", shortDelay); err == nil || !strings.Contains(err.Error(), "n3; update it there") {
		t.Fatalf("the class beside an older member: %v", err)
	}
	update(b.nodes[2])
	b.await("the class is accepted", func(context.Context) error { return b.apply("sqlite.yaml", "replicated", shortDelay) })
	b.open(sqliteSetup...)
	b.failOver(b.whole(), false)
	return b
}
