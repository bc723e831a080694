package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/images/unused"
	adoption "holon/node/internal/kube/defaults"
	"holon/runtime"
)

const (
	diskEvery = 10 * time.Second
	// While a disk stays short, the pause between two tries doubles. Each try asks peers and registries.
	collectPauseMin = 10 * time.Second
	collectPauseMax = 5 * time.Minute
	// pullRoom is how much more is freed after a pull that ran out of space: the size of its image is not known.
	pullRoom = 1 << 30
)

var errNeeded = errors.New("the cluster cannot do without it")

// collector notes which images this node's pods use, and removes unused ones when the disk is short. Its one goroutine owns it.
type collector struct {
	cfg     *Config
	steward *steward

	pods  cache.Mark
	here  unused.Uses
	tight bool
	pause time.Duration
	next  time.Time // no try before
}

func (c *collector) run(ctx context.Context) {
	tick := time.NewTicker(diskEvery)
	defer tick.Stop()
	for {
		var wanted int64
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case wanted = <-c.steward.wanted:
		}
		c.noteUses()
		c.look(ctx, wanted)
	}
}

// noteUses counts an image as used when a pod with it comes or goes, so a node whose pods stay writes nothing.
func (c *collector) noteUses() {
	s := c.cfg.Cache.Now()
	before, empty := c.here, false
	c.steward.books.read(func(l *unused.Ledger) { empty = len(l.Images) == 0 })
	if mark := s.Mark(state.Pods); mark != c.pods && !empty {
		c.pods, c.here = mark, podsHere(s, c.cfg.Node)
	}
	changed := unused.Uses{}
	if !maps.Equal(before, c.here) {
		for _, uses := range []unused.Uses{before, c.here} {
			for key, use := range uses {
				if use.Need == unused.ByPodHere || before[key].Need == unused.NotNeeded { // not a pod that had finished before
					changed[key] = use
				}
			}
		}
	}
	c.steward.books.change(func(l *unused.Ledger) bool {
		touched := len(changed) > 0 && l.Touch(changed, time.Now())
		return len(l.Refused) > 0 && l.Forgive(usesOf(s, c.cfg.Node)) || touched
	})
}

// look frees the disk if it is short, and says so if it stays tight.
func (c *collector) look(ctx context.Context, wanted int64) {
	disk, err := c.disk(ctx)
	if err != nil {
		return // the node reports a runtime that does not answer
	}
	tight := core.Gauge(disk).Tight()
	if tight != c.tight || unused.Target(disk, 0) == 0 {
		c.tight, c.pause, c.next = tight, 0, time.Time{}
	}
	if !tight {
		c.cfg.Troubles(nil)
	}
	target := unused.Target(disk, wanted)
	if target == 0 || wanted == 0 && time.Now().Before(c.next) || c.cfg.View().Blind {
		return
	}
	why := "Unused images stay until you run 'holon defaults adopt " + string(defaults.RemoveUnusedImages) + "'."
	if adoption.Cluster(c.cfg.Cache.Now()).Has(defaults.RemoveUnusedImages) {
		why = c.collect(ctx, &disk, target)
		// The jitter parts two nodes that have each kept an image because the other was removing it.
		c.pause = min(max(2*c.pause, collectPauseMin), collectPauseMax)
		c.next = time.Now().Add(c.pause + rand.N(2*diskEvery))
	}
	var troubles []state.Trouble
	if c.tight = core.Gauge(disk).Tight(); c.tight && ctx.Err() == nil {
		// Without the free bytes: each change of this text goes to every node.
		troubles = append(troubles, state.Trouble{Reason: "DiskShort", Text: fmt.Sprintf(
			"The disk that holds its images (%s) is almost full. %s Free some space, or remove images with 'holon image rm'.", image.Bytes(disk.Total), why)})
	}
	c.cfg.Troubles(troubles)
}

func (c *collector) disk(ctx context.Context) (runtime.Space, error) {
	ctx, cancel := context.WithTimeout(ctx, diskEvery)
	defer cancel()
	disk, err := c.steward.cleaner.ImageDisk(ctx)
	return disk.Space, err
}

// collect removes images until target bytes are free, and keeps disk up to date. It returns why the others stay.
func (c *collector) collect(ctx context.Context, disk *runtime.Space, target int64) (why string) {
	images, err := c.steward.books.Images(ctx)
	if err != nil {
		return fmt.Sprintf("Its images cannot be listed: %v.", err)
	}
	var order []unused.Candidate
	var kept unused.Kept
	uses := usesOf(c.cfg.Cache.Now(), c.cfg.Node)
	c.steward.books.read(func(l *unused.Ledger) { order, kept = unused.Choose(images, l, uses) })
	needed, failure, silent := 0, "", map[string]bool{}
	for _, candidate := range order {
		if disk.Free >= target || ctx.Err() != nil {
			break
		}
		again, err := c.remove(ctx, candidate, silent)
		if errors.Is(err, errNeeded) {
			needed++
			continue
		} else if err != nil {
			failure = fmt.Sprintf(" A removal failed: %.200s.", err.Error())
			continue
		}
		c.pause = 0
		c.cfg.Record(core.Fact{Reason: "ImageRemoved", Message: fmt.Sprintf("removed the unused image %s (%s, %s) because only %s of the disk was free; %s",
			cmp.Or(strings.Join(candidate.Names, ", "), "without a name"), image.Short(candidate.ID), image.Bytes(candidate.Size), image.Bytes(disk.Free), again)})
		now, err := c.disk(ctx) // images share layers, so their sizes do not add up
		if err != nil {
			break
		}
		*disk = now
	}
	return fmt.Sprintf("No more images can be removed (in use: %d; the host's own: %d; last or spare copies: %d).%s", kept.Used, kept.Hosts, needed, failure)
}

// remove removes one image if the cluster can do without it, and says where it can be had again.
// silent has the registries that did not answer in this round.
func (c *collector) remove(ctx context.Context, candidate unused.Candidate, silent map[string]bool) (again string, err error) {
	inRegistry := func() bool {
		sources := unused.Sources(candidate.Image)
		if len(sources) == 0 {
			return false
		}
		registry, _, _ := strings.Cut(sources[0], "/")
		if silent[registry] {
			return false
		}
		err := c.steward.askRegistry(ctx, candidate.Image)
		silent[registry], again = silentRegistry(err), "its registry has it"
		return err == nil
	}
	again = "another node has it"
	err = c.steward.removeIf(ctx, candidate.ID, func() error {
		if !candidate.MayGo(c.steward.others(ctx, candidate.ID, candidate.Names), inRegistry) {
			return errNeeded
		}
		// Asking took time, in which a pod may have come or the host may have named it.
		now, err := c.steward.books.FindImage(ctx, candidate.ID)
		if err != nil {
			return err
		}
		if now.Note == nil || now.Note.Shared || now.Used > 0 || len(now.Names) > len(candidate.Names) ||
			usesOf(c.cfg.Cache.Now(), c.cfg.Node).Of(now).Need > candidate.Need {
			return errNeeded
		}
		return nil
	})
	return again, err
}

// makeRoom has unused images removed after a pull that ran out of space. The pod's next try then finds more.
func (f *Fetcher) makeRoom(ctx context.Context, failure error) {
	if f.steward == nil || !strings.Contains(failure.Error(), "no space left on device") {
		return
	}
	if disk, err := f.steward.cleaner.ImageDisk(ctx); err == nil {
		f.steward.Short(uint64(disk.Free + min(pullRoom, (disk.Total-disk.Free)/2)))
	}
}
