package images

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/images/unused"
	"holon/runtime"
)

const (
	registryTimeout = 10 * time.Second
	// doubtFor is how long an image counts as leaving after a removal of which the runtime gave no outcome.
	doubtFor  = 10 * time.Minute
	loginsMax = 256 // repositories
)

var (
	errLastCopy = errors.New("no other node in reach vouches for a copy, so this may be the last one")
	errLeaving  = errors.New("it is being removed already; try again in a moment")
)

// steward removes this node's images, and gives other nodes its word on them. It implements image.Steward.
//
// Two nodes must not each remove an image because the other has it. So a node first marks the image as leaving, and only then
// asks the others, who do not vouch for what they have marked. Of any nodes that try at once, the last to mark sees the marks of
// the rest. This needs no clock and no majority: a node that cannot be reached does not count.
type steward struct {
	books    *books
	cleaner  runtime.ImageCleaner
	vouchers func(ctx context.Context, id string) []image.Voucher
	auths    func(sealed []core.SealedUse, ref string) []runtime.Auth
	wanted   chan int64 // the free bytes that a transfer lacked

	mu      sync.Mutex
	leaving map[string]time.Time        // by ID: until when; zero: until the removal ends
	logins  map[string][]core.SealedUse // by repository: the pull secrets of the last pod from it, still sealed
}

// Arrived implements image.Steward.
func (s *steward) Arrived(id string, sources []string) {
	s.books.change(func(l *unused.Ledger) bool {
		before := l.Images[id].Sources
		l.AddSources(id, sources, false)
		return !slices.Equal(before, l.Images[id].Sources)
	})
}

// Short implements image.Steward.
func (s *steward) Short(wanted uint64) {
	select {
	case s.wanted <- int64(wanted):
	default: // the transfer will ask again
	}
}

// Vouch implements image.Steward. It looks at the mark first: one that is set later belongs to a removal that asks later, too.
func (s *steward) Vouch(ctx context.Context, id string) (image.Voucher, error) {
	s.mu.Lock()
	leaving := s.isLeaving(id)
	s.mu.Unlock()
	if leaving {
		return image.Voucher{}, nil
	}
	found, err := s.books.FindImage(ctx, id)
	if err != nil {
		return image.Voucher{}, err
	}
	disk, err := s.cleaner.ImageDisk(ctx)
	return image.Voucher{Disk: disk.ID, Names: found.Names}, err
}

func (s *steward) isLeaving(id string) bool {
	until, marked := s.leaving[id]
	return marked && (until.IsZero() || time.Now().Before(until))
}

// removeIf removes an image unless check, which runs while the image is marked, objects.
func (s *steward) removeIf(ctx context.Context, id string, check func() error) error {
	s.mu.Lock()
	until, marked := s.leaving[id]
	if marked && until.IsZero() {
		s.mu.Unlock()
		return errLeaving
	}
	s.leaving[id] = time.Time{}
	s.mu.Unlock()
	err := check()
	if err == nil {
		until = time.Time{}
		if err = s.books.RemoveImage(ctx, id); runtime.KindOf(err) == runtime.Unavailable || err != nil && ctx.Err() != nil {
			until = time.Now().Add(doubtFor) // the runtime may still be at it
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.leaving, id); time.Now().Before(until) {
		s.leaving[id] = until
	}
	return err
}

// others counts the copies of an image that other nodes vouch for, under all of names.
func (s *steward) others(ctx context.Context, id string, names []string) int {
	disk, err := s.cleaner.ImageDisk(ctx)
	if err != nil {
		return 0
	}
	var copies []unused.Copy
	for _, v := range s.vouchers(ctx, id) {
		copies = append(copies, unused.Copy(v))
	}
	return unused.Others(copies, disk.ID, names)
}

// Remove implements image.Steward.
func (s *steward) Remove(ctx context.Context, r image.Removal) error {
	if len(r.Refuse) > 0 {
		s.books.change(func(l *unused.Ledger) bool {
			l.Refuse(r.ID, r.Refuse)
			return true
		})
	}
	for _, name := range r.Untag {
		if err := s.cleaner.UntagImage(ctx, r.ID, name); err != nil {
			return err
		}
	}
	if !r.Whole {
		return nil
	}
	return s.removeIf(ctx, r.ID, func() error {
		if r.NeedCopy && s.others(ctx, r.ID, nil) == 0 {
			return errLastCopy
		}
		return nil
	})
}

// noteLogins remembers a pod's pull secrets, to ask its registries with later.
func (s *steward) noteLogins(o core.Order, spec runtime.Spec) {
	sealed := slices.DeleteFunc(slices.Clone(o.Sealed), func(use core.SealedUse) bool { return !use.ForPull })
	if len(sealed) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.logins) >= loginsMax {
		clear(s.logins)
	}
	for _, c := range spec.Containers {
		s.logins[unused.Repository(c.Image)] = sealed
	}
}

// askRegistry succeeds if a registry has this very image now, and still knows its names.
func (s *steward) askRegistry(ctx context.Context, i runtime.Image) error {
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	err := errors.New("it did not come from a registry")
	for _, source := range unused.Sources(i) {
		if err = s.cleaner.AskRegistry(ctx, source); err == nil {
			for _, name := range i.Names {
				if err := s.cleaner.AskRegistry(ctx, unused.FullName(name)); err != nil {
					return err
				}
			}
			return nil
		}
		if silentRegistry(err) {
			return err
		}
		if s.pullsAgain(ctx, i.ID, source) {
			return nil
		}
	}
	return err
}

// pullsAgain asks a registry that wants a pull secret, which Podman takes only for a pull. That downloads no layer if this
// node has pulled the image itself.
func (s *steward) pullsAgain(ctx context.Context, id, source string) bool {
	s.mu.Lock()
	sealed := s.logins[unused.Repository(source)]
	s.mu.Unlock()
	pulled := false
	s.books.read(func(l *unused.Ledger) { pulled = l.Images[id].Pulled })
	return pulled && slices.ContainsFunc(s.auths(sealed, source), func(auth runtime.Auth) bool {
		again, err := s.books.runtimeImages.PullImage(ctx, source, auth)
		return err == nil && again.ID == id
	})
}
