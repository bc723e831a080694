package images

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/images/unused"
	"holon/runtime"
)

const (
	// imageWait is how long an order waits for a transfer before the core hears how far
	// it is: an order that takes long holds up others, and the end of its own run.
	imageWait = 100 * time.Millisecond
	// silentFor is how long a registry that did not answer is not asked again where
	// the image can be had without it.
	silentFor = time.Minute
	silentMax = 256 // names that silence is remembered for
)

// Kubernetes' words.
const (
	pullAlways       = "Always"
	pullIfNotPresent = "IfNotPresent"
	pullNever        = "Never"
)

// Provide runs a pod, and gets the images that it lacks. A registry is the last
// to be asked, but for those of policy Always: there it is the first, and what is
// here or at another node serves where no registry answers. Never means that no
// registry is asked; other nodes are.
// People use Never for images that they loaded by hand, and here loading applies
// to the cluster.
func (f *Fetcher) Provide(ctx context.Context, o core.Order, spec runtime.Spec, run func(runtime.Spec) error) error {
	if f.cfg.Images == nil {
		return run(spec)
	}
	if _, err := f.imageStore(ctx); err != nil {
		return err
	}
	if f.steward != nil {
		f.steward.noteLogins(o, spec)
	}
	secrets := f.pullSecretsOf(o)
	original := spec.Containers
	spec.Containers = slices.Clone(original) // the core's is shared
	for i := range spec.Containers {
		if c := &spec.Containers[i]; c.PullPolicy != pullAlways || f.silent.lately(c.Image) {
			c.PullPolicy = pullNever
		}
	}
	came := map[string]error{}   // by image: what came of looking for it
	silent := map[string]error{} // by image: that no registry answered
	for {
		err := run(spec)
		lack, ok := errors.AsType[*runtime.ImageError](err)
		if !ok || runtime.KindOf(err) != runtime.ImageMissing {
			return err
		}
		at := slices.IndexFunc(spec.Containers, func(c runtime.Container) bool { return c.Image == lack.Image && !c.Waits })
		if at < 0 {
			return err
		}
		if before, again := came[lack.Image]; again && !lack.Ask {
			if before == nil {
				before = errVanished
			}
			return withCause(err, before)
		}
		setPolicy(spec.Containers, lack.Image, pullNever)
		if lack.Ask {
			if err = f.askFirst(ctx, spec, lack.Image, secrets); silentRegistry(err) {
				silent[lack.Image], err = err, nil
			}
		} else {
			err = f.bringImage(ctx, spec, err, silent[lack.Image], original[at].PullPolicy, secrets)
			came[lack.Image] = err
		}
		if err != nil {
			return err
		}
	}
}

// askFirst asks a registry for an image of policy Always. If none answers, which is an
// error of its own, what is here or at another node will do.
func (f *Fetcher) askFirst(ctx context.Context, spec runtime.Spec, ref string, secrets *pullSecrets) error {
	err := f.pullImage(ctx, spec, ref, secrets)
	if !silentRegistry(err) {
		if e, ok := errors.AsType[*runtime.Error](err); ok && e.Kind == runtime.ImageMissing && f.store.Here(ctx, ref) {
			refused := *e
			refused.Next = "this node has a copy: to use it, set imagePullPolicy to IfNotPresent, the default for all tags but latest"
			return &refused
		}
		return err
	}
	f.silent.note(ref)
	f.podFact(spec, true, "RegistryUnreachable", "no registry responded for image %s, so a copy from this or another node is used: %v",
		ref, errors.Unwrap(err))
	return err
}

// bringImage gets an image that is not here: from another node, else from a registry.
func (f *Fetcher) bringImage(ctx context.Context, spec runtime.Spec, missing, silent error, policy string, secrets *pullSecrets) error {
	lack, _ := errors.AsType[*runtime.ImageError](missing)
	var elsewhere error
	if policy == pullNever || !f.pulls.underway(lack.Image) {
		elsewhere = f.getImage(ctx, spec, lack.Image)
		if kind := runtime.KindOf(elsewhere); elsewhere == nil || kind == runtime.Pulling || kind == runtime.NoDiskSpace {
			return elsewhere
		}
	}
	if policy == pullNever {
		e, _ := errors.AsType[*runtime.Error](withCause(missing, elsewhere))
		never := *e
		never.Kind = runtime.ImageNeverPull
		return &never
	}
	err := silent // who has not answered is not asked again
	if err == nil {
		err = f.pullImage(ctx, spec, lack.Image, secrets)
	}
	if runtime.KindOf(err) == runtime.ImageMissing {
		return withCause(err, elsewhere)
	}
	return err
}

// errVanished: bringing it again would be as much use.
var errVanished = errors.New("it was copied from there but is still missing")

func setPolicy(containers []runtime.Container, image, policy string) {
	for i := range containers {
		if containers[i].Image == image {
			containers[i].PullPolicy = policy
		}
	}
}

// withCause adds to a missing image why other nodes do not help.
func withCause(err, elsewhere error) error {
	e, ok := errors.AsType[*runtime.Error](err)
	if !ok || elsewhere == nil {
		return err
	}
	more := *e
	more.Err = fmt.Errorf("%w; and other nodes: %w", e.Err, elsewhere)
	return &more
}

// getImage waits a moment for an image to come from another node. Pulling says that
// it is on its way; each pod that waits for it is told of the beginning and the end.
func (f *Fetcher) getImage(ctx context.Context, spec runtime.Spec, ref string) error {
	t := f.store.Bring(ref, image.Wanted{})
	if t.Join(string(spec.ID)) {
		f.cfg.Go(func() {
			f.tellTransfer(spec, ref, t)
			<-t.Done()
			f.cfg.Offer(core.Arrived{Run: spec.ID}) // a hint: without it the run is ordered again a little later
		})
	}
	timer := time.NewTimer(imageWait)
	defer timer.Stop()
	select {
	case <-t.Done():
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return &runtime.Error{Kind: runtime.Pulling, Op: "get image " + ref, Err: errors.New(t.Words())}
	}
	err := t.Result().Err
	if full, ok := errors.AsType[*image.SpaceError](err); ok {
		return &runtime.Error{Kind: runtime.NoDiskSpace, Op: "get image " + ref, Err: full, Next: "free disk on " + f.cfg.Node}
	}
	return err
}

// tellTransfer makes Events for one pod of the life of a transfer.
func (f *Fetcher) tellTransfer(spec runtime.Spec, ref string, t *image.Transfer) {
	if !t.Found() {
		return
	}
	f.podFact(spec, false, "Pulling", "getting image %s from another node", ref)
	<-t.Done()
	r := t.Result()
	if r.Note != "" {
		f.podFact(spec, true, "ImagesDiffer", "%s", r.Note)
	}
	switch {
	case r.Err != nil:
		f.podFact(spec, true, "FailedPull", "could not get image %s from another node: %v", ref, r.Err)
	case len(r.From) == 0:
		f.podFact(spec, false, "Pulled", "image %s was already here under another name (%s)", ref, image.Short(r.Image.ID))
	default:
		spared := ""
		if r.LayersHere > 0 {
			spared = fmt.Sprintf("; %d of its %d layers were here", r.LayersHere, r.Layers)
		}
		f.podFact(spec, false, "Pulled", "got image %s (%s) from %s in %v, %s over the network%s",
			ref, image.Short(r.Image.ID), strings.Join(r.From, ", "), r.Took.Round(time.Millisecond), image.Bytes(r.Bytes), spared)
	}
}

// podFact tells something of a pod.
func (f *Fetcher) podFact(spec runtime.Spec, warning bool, reason, format string, args ...any) {
	f.cfg.Record(core.Fact{Warning: warning, Reason: reason, About: state.MakeKey(state.Pods, spec.Namespace, spec.Name), Message: fmt.Sprintf(format, args...)})
}

// silence remembers for which images no registry answered, so that a start that does
// not need one does not wait for it each time.
type silence struct {
	mu    sync.Mutex
	since map[string]time.Time
}

func (s *silence) note(image string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since == nil || len(s.since) >= silentMax {
		s.since = map[string]time.Time{}
	}
	s.since[unused.FullName(image)] = time.Now()
}

func (s *silence) lately(image string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, ok := s.since[unused.FullName(image)]
	return ok && time.Since(at) < silentFor
}
