package gauge

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/disk"
	"holon/node/disk/agent"
	"holon/node/internal/shell/host"
)

const (
	lookEvery = 10 * time.Second
	// The look at the images' room may read all their extents. If that is slow, it takes no more than one part in exposureShare of the time.
	exposureEvery  = 30 * time.Second
	exposureShare  = 1000
	exposureAtMost = time.Hour
	// namedMax is how many volumes get a trouble of their own, of the few that a status has. One more names the others.
	namedMax = 6
)

// The reasons of this package's troubles. That of a volume is "Volume" and the kind of its flaw.
const (
	MoreFlaws   = "MoreVolumeTroubles"
	NotReserved = "ImagesNotReserved"
	AtRisk      = "ImagesAtRisk"
	// OnSharedDisk begins the text about a volume that is on the disk with the node's other volumes.
	OnSharedDisk = "It shares a disk with the other volumes of its node: "
)

// Config is what a Watcher needs of its node.
type Config struct {
	Node     string
	Cache    *cache.Cache
	Locate   func(ctx context.Context, volume string) (dir string, err error)
	Exposure func() agent.Exposure
	Troubles func([]state.Trouble) // replaces what this part says is wrong on the node
}

// Volume is the data of a claim on this node.
type Volume struct {
	Namespace, Claim, Name string
	Reading
	Flaw disk.Flaw

	usersOwn bool // it is a PersistentVolume that a user has written
	written  bool // it has been seen writable
}

// Watcher measures the volumes of the claims whose data is on this node. It is safe for concurrent use.
type Watcher struct {
	cfg  Config
	last atomic.Pointer[[]Volume]

	// The rest belongs to look.
	exposure   agent.Exposure
	exposureAt time.Time
}

// New returns a Watcher that knows nothing until it runs.
func New(cfg Config) *Watcher {
	w := &Watcher{cfg: cfg}
	w.last.Store(new([]Volume))
	return w
}

// Volumes are those of the last look. Do not change them.
func (w *Watcher) Volumes() []Volume { return *w.last.Load() }

// Run does not wait for a look when it ends: a user's directory may be on a server that is gone, and nothing interrupts statfs there.
func (w *Watcher) Run(ctx context.Context) {
	for host.Sleep(ctx, lookEvery) {
		found := make(chan []state.Trouble, 1)
		go func() { found <- w.look(ctx) }()
		select {
		case <-ctx.Done():
		case troubles := <-found:
			w.cfg.Troubles(troubles)
		}
	}
}

func (w *Watcher) look(ctx context.Context) []state.Trouble {
	now, before := w.cfg.Cache.Now(), map[string]Volume{}
	for _, v := range w.Volumes() {
		before[v.Name] = v
	}
	var volumes []Volume
	claims := map[string]string{} // by volume
	for _, claim := range now.List(state.Claims, "") {
		value := claim.Value()
		name, _ := field(value, "spec", "volumeName").(string)
		if claims[name] = claim.Namespace + "/" + claim.Name; name == "" || state.DataNode(cache.MetaMap(value, "annotations")) != w.cfg.Node {
			continue
		}
		v := Volume{Namespace: claim.Namespace, Claim: claim.Name, Name: name}
		if w.measure(ctx, now, &v, before[name]) == nil { // one that is missing or not mounted has a problem of its own
			volumes = append(volumes, v)
		}
	}
	w.last.Store(&volumes)
	if began := time.Now(); began.After(w.exposureAt) {
		w.exposure = w.cfg.Exposure()
		w.exposureAt = began.Add(min(max(exposureEvery, exposureShare*time.Since(began)), exposureAtMost))
	}
	return slices.Concat(ofExposure(w.exposure, claims), ofVolumes(volumes))
}

func (w *Watcher) measure(ctx context.Context, now *cache.State, v *Volume, before Volume) (err error) {
	var dir string
	if _, made := state.ClaimOfVolume(v.Name); made {
		dir, err = w.cfg.Locate(ctx, v.Name)
	} else if pv := now.Find(cache.Key{Resource: state.Volumes, Name: v.Name}); pv != nil {
		dir, _ = cmp.Or(field(pv.Value(), "spec", "local", "path"), field(pv.Value(), "spec", "hostPath", "path")).(string)
		v.usersOwn = true
	}
	if err == nil {
		v.Reading, err = Read(dir)
	}
	// A user may well have mounted a disk read-only.
	if v.written = before.written || !v.ReadOnly; !v.usersOwn || v.written || v.Errors {
		v.Flaw = v.Reading.Flaw(state.Replicated(v.Name), before.Flaw)
	}
	return err
}

func field(value any, path ...string) any {
	for _, key := range path {
		fields, _ := value.(map[string]any)
		value = fields[key]
	}
	return value
}

// ofVolumes leaves the replicated ones out, whose flaws are in the status with their images.
func ofVolumes(volumes []Volume) (troubles []state.Trouble) {
	flawed := slices.DeleteFunc(slices.Clone(volumes), func(v Volume) bool { return v.Flaw.Kind == "" || state.Replicated(v.Name) })
	rank := func(v Volume) int {
		return slices.Index([]string{disk.ReadOnly, disk.Full, disk.NearlyFull}, v.Flaw.Kind)
	}
	slices.SortStableFunc(flawed, func(a, b Volume) int { return rank(a) - rank(b) })
	var others []string
	for i, v := range flawed {
		t := state.Trouble{Reason: "Volume" + v.Flaw.Kind, About: state.MakeKey(state.Claims, v.Namespace, v.Claim), Text: v.Flaw.Why}
		if !v.usersOwn {
			t.Text = OnSharedDisk + t.Text
		}
		if i < namedMax {
			troubles = append(troubles, t)
		} else {
			others = append(others, v.Namespace+"/"+v.Claim)
		}
	}
	if len(others) > 0 {
		troubles = append(troubles, state.Trouble{Reason: MoreFlaws, Text: "Also nearly full, full or read-only: " + strings.Join(others, ", ")})
	}
	return troubles
}

func ofExposure(e agent.Exposure, claims map[string]string) []state.Trouble {
	var words []string
	for _, s := range e.Short {
		why := s.Why
		if e.Never != "" {
			why = e.Never + " reserves no blocks"
		}
		words = append(words, fmt.Sprintf("The image of %s may need more room than the disk has left, since %s.", cmp.Or(claims[s.Volume], s.Volume), why))
	}
	switch {
	case len(words) > 0:
		return []state.Trouble{{Reason: AtRisk, Text: strings.Join(words, " ")}}
	case e.Never != "":
		return []state.Trouble{{Reason: NotReserved, Text: "They are on " + e.Never + ", which takes new blocks for every write. " +
			"If it fills up, their writes fail although they show room, until some is freed."}}
	}
	return nil
}
