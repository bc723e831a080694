package real

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

const (
	hostDisk = 2 << 30
	// shortDelay is an annotation of the claim that saves time.
	shortDelay = "holon.dev/stand-in-delay: 2s"
	// stranded is for how long a volume has to ask for a promotion before a test believes it.
	stranded = 20 * time.Second
)

// bank is a cluster whose hosts have disks of their own, with a database on a replicated volume and a ledger that writes to it.
type bank struct {
	*site
	*ledger
	namespace, claim string
}

// newBank boots the hosts. It starts no daemon.
func newBank(t *testing.T, nodes int, speak dialect, imageStore string) *bank {
	testenv.Need(t, realHosts, hosts.CheckDisks)
	s := newSiteOf(t, hosts.Config{Hosts: nodes + 1, Disk: hostDisk, ImageStore: imageStore})
	s.nodes, s.visitor = s.fabric.Hosts[:nodes], s.fabric.Hosts[nodes]
	b := &bank{site: s, ledger: newLedger(t, s.visitor, s.nodes, speak), namespace: "default", claim: "data-db-0"}
	t.Cleanup(func() {
		if t.Failed() {
			b.showVolumes()
		}
	})
	return b
}

func newSQLiteBank(t *testing.T, nodes int) *bank {
	b := newBank(t, nodes, sqlite, "")
	b.loadSQLite()
	return b
}

// loadSQLite gives the nodes an image with this machine's sqlite3.
func (s *site) loadSQLite() {
	image := filepath.Join(s.dir, "sqlite.tar")
	const pack = `cd "$(dirname "$0")"; mkdir -p root/bin; cp "$(command -v sqlite3)" "$(command -v busybox)" root/bin
		cp --parents --dereference $(ldd root/bin/sqlite3 | grep -o '/[^ ]*') root; tar -cf "$0" -C root .`
	if out, err := exec.Command("sh", "-ec", pack, image).CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s; 'make deps' installs sqlite3 and busybox", err, out)
	}
	s.check(hosts.Each(s.nodes, func(h *hosts.Host) error {
		_, err := h.Podman(s.t.Context(), "", "import", "--quiet", image, "localhost/sqlite:test")
		return err
	}))
}

// openSQLite is a cluster of three in which the ledger is being written.
func openSQLite(t *testing.T, annotations string) *bank {
	b := newSQLiteBank(t, 3)
	b.found()
	b.deploy("sqlite.yaml", "replicated", annotations)
	b.open(sqliteSetup...)
	b.whole()
	return b
}

var sqliteSetup = []string{"PRAGMA journal_mode = WAL", "CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)"}

func (b *bank) deploy(file, class, annotations string) {
	b.t.Helper()
	b.check(b.apply(file, class, annotations))
}

func (b *bank) apply(file, class, annotations string) error {
	manifest, err := os.ReadFile(filepath.Join("testdata/replicated", file))
	b.check(err)
	_, err = b.nodes[0].Holon(b.t.Context(), strings.NewReplacer("CLASS", class, "ANNOTATIONS", annotations).Replace(string(manifest)), "apply", "-f", "-")
	return err
}

// open prepares the database, and starts the writers.
func (b *bank) open(statements ...string) {
	b.t.Helper()
	for _, sql := range statements {
		b.ask(sql)
	}
	b.write(b.t.Context())
}

// await tries until nothing is missing. Unlike until, it logs nothing.
func (b *bank) await(what string, look func(context.Context) error) {
	b.t.Helper()
	testenv.Within(b.t, patience, what, func() error { return look(b.t.Context()) })
}

// ask repeats a statement until it succeeds.
func (b *bank) ask(sql string) (answer string) {
	b.t.Helper()
	b.await(sql, func(ctx context.Context) error {
		rows, err := b.query(ctx, sql)
		answer = strings.Join(rows, "\n")
		return err
	})
	return answer
}

// replicated is a volume in `holon volume ls`. Its primary is the first of its copies.
type replicated struct {
	Namespace, Claim, Volume, Health, Why string
	SizeBytes                             int64
	Copies                                []struct {
		Node, State string
		TakesOver   bool
	}
}

type volumeList struct {
	Items      []struct{ Node, Volume, State string }
	Replicated []replicated
}

func listVolumes(ctx context.Context, h *hosts.Host) (list volumeList, err error) {
	out, err := h.Holon(ctx, "", "volume", "ls", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	return list, err
}

func (b *bank) volumeOn(ctx context.Context, h *hosts.Host) (replicated, error) {
	list, err := listVolumes(ctx, h)
	for _, v := range list.Replicated {
		if v.Namespace == b.namespace && v.Claim == b.claim {
			return v, nil
		}
	}
	return replicated{}, cmp.Or(err, fmt.Errorf("%s lists no replicated volume of %s", h.Name, b.claim))
}

// says waits until a node shows the volume with some health, and with some words in its sentence.
func (b *bank) says(h *hosts.Host, health, words string) {
	b.t.Helper()
	b.await(fmt.Sprintf("%s says %s and %q", h.Name, health, words), func(ctx context.Context) error {
		v, err := b.volumeOn(ctx, h)
		if err == nil && (v.Health != health || !strings.Contains(v.Why, words)) {
			return fmt.Errorf("%+v", v)
		}
		if err == nil {
			b.t.Logf("%s: %s: %s", h.Name, v.Health, v.Why)
		}
		return err
	})
}

// cast is who has what. Third is nil in a cluster of two.
type cast struct {
	primary, copy, third *hosts.Host
	volume               replicated
}

// healthy waits until all nodes agree that the volume has its two copies, and with three nodes that the second may take over.
func (b *bank) healthy() (c cast) {
	b.t.Helper()
	b.await("the volume is healthy", func(ctx context.Context) error {
		for i, h := range b.nodes {
			v, err := b.volumeOn(ctx, h)
			if err != nil {
				return err
			}
			if v.Health != "Healthy" || len(v.Copies) != 2 || len(b.nodes) > 2 && !v.Copies[1].TakesOver || i > 0 && !slices.Equal(v.Copies, c.volume.Copies) {
				return fmt.Errorf("%s shows %+v", h.Name, v)
			}
			c.volume = v
		}
		return nil
	})
	for _, h := range b.nodes {
		switch h.Name {
		case c.volume.Copies[0].Node:
			c.primary = h
		case c.volume.Copies[1].Node:
			c.copy = h
		default:
			c.third = h
		}
	}
	return c
}

// commits waits for a new commit.
func (b *bank) commits() {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	b.check(b.awaitCommit(ctx))
}

// commitsUnlessStranded also returns, with the sentence, once a node has asked for a promotion for a while.
func (b *bank) commitsUnlessStranded(witness *hosts.Host) (why string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	watched := make(chan string)
	go func() {
		defer close(watched)
		for asked := false; ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(stranded):
			}
			v, _ := b.volumeOn(ctx, witness)
			if asked && v.Health == "NeedsPromotion" {
				cancel()
				watched <- v.Why
				return
			}
			asked = v.Health == "NeedsPromotion"
		}
	}()
	err := b.awaitCommit(ctx)
	cancel()
	if why = <-watched; why == "" {
		b.check(err)
	}
	return why
}

func (b *bank) lost() (lost []int) {
	b.t.Helper()
	b.await("the ledger is read", func(ctx context.Context) (err error) {
		lost, err = b.missing(ctx)
		return err
	})
	return lost
}

// kept waits until the database takes commits, and fails if it lacks one that was acknowledged.
func (b *bank) kept() {
	b.t.Helper()
	b.commits()
	if lost := b.lost(); len(lost) > 0 {
		b.t.Fatalf("%d of %d acknowledged commits are lost, from number %d to %d", len(lost), len(b.acknowledged()), slices.Min(lost), slices.Max(lost))
	}
}

// whole is how every story ends.
func (b *bank) whole() cast {
	b.t.Helper()
	b.kept()
	return b.healthy()
}

func (b *bank) cut(hs ...*hosts.Host) {
	b.t.Helper()
	b.check(hosts.Blackout(b.t.Context(), hs...))
}

// start starts the daemons that do not run, all at once.
func (b *bank) start(hs ...*hosts.Host) {
	b.t.Helper()
	b.check(hosts.Each(hs, func(h *hosts.Host) error {
		if h.Up() {
			return nil
		}
		return h.Start(b.t.Context(), "")
	}))
}

// sever cuts the wire between one node and some others. The ledger still reaches all.
func (b *bank) sever(h *hosts.Host, others ...*hosts.Host) {
	b.t.Helper()
	for _, other := range others {
		b.check(errors.Join(b.fabric.OneWay(b.t.Context(), h.Name, other.Name), b.fabric.OneWay(b.t.Context(), other.Name, h.Name)))
	}
}

// mend undoes every cut and split.
func (b *bank) mend() {
	b.t.Helper()
	b.check(b.fabric.Heal(b.t.Context()))
	b.start(b.nodes...)
}

// onImage runs a script on a host without a daemon, in which $image is a scratch copy of its image of a volume, with the journal replayed.
func (b *bank) onImage(h *hosts.Host, v replicated, script string) string {
	b.t.Helper()
	const prepare = `image=$1; trap 'rm -f "$image"' EXIT
		cp --sparse=always "$(find "$0" -xdev -type f -path "*$2*" -size "$3"c)" "$image"
		e2fsck -p -E journal_only "$image" >&2; `
	out, err := h.Enter(b.t.Context(), "", "sh", "-ec", prepare+script, h.DataDir(), filepath.Join(b.dir, h.Name+".img"), v.Volume, fmt.Sprint(v.SizeBytes))
	if err != nil {
		b.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// checkImages boots the hosts that have images, which must have no power, and has e2fsck look at what the cut has left.
func (b *bank) checkImages(c cast) {
	b.t.Helper()
	for _, h := range []*hosts.Host{c.primary, c.copy} {
		b.check(h.PowerOn(b.t.Context()))
		b.onImage(h, c.volume, `e2fsck -fn "$image"`)
	}
}

func (b *bank) showVolumes() {
	for _, h := range b.nodes {
		for _, line := range []string{"volume ls", "get pods -A -o wide"} {
			out, err := h.Holon(context.Background(), "", strings.Fields(line)...)
			b.t.Logf("%s: holon %s: %v\n%s", h.Name, line, err, out)
		}
	}
}
