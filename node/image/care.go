package image

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// removeTimeout bounds the removal of one image on another node.
const removeTimeout = 2 * time.Minute

// Steward is the part of a node that knows where its images came from, and removes them.
type Steward interface {
	// Arrived is told where a registry had an image that came from another node.
	Arrived(id string, sources []string)
	// Short is told how many free bytes a transfer lacked.
	Short(wanted uint64)
	// Vouch answers whether this node has an image and is not removing it. The zero Voucher says no.
	Vouch(ctx context.Context, id string) (Voucher, error)
	Remove(ctx context.Context, r Removal) error
}

// Voucher is a node's word that it has an image.
type Voucher struct {
	Disk  string   `json:"disk,omitempty"` // see runtime.ImageDisk
	Names []string `json:"names,omitempty"`
}

// Removal is what a user wants removed from one node.
type Removal struct {
	ID string `json:"-"`
	// Untag are the names to take from the image, and Whole says that the image goes.
	Untag []string `json:"untag,omitempty"`
	Whole bool     `json:"whole,omitempty"`
	// NeedCopy lets it go only if another node vouches for it.
	NeedCopy bool `json:"needCopy,omitempty"`
	// Refuse are the names that workloads have for it: the node keeps no spare copy while they do.
	Refuse []string `json:"refuse,omitempty"`
}

// careAnswer answers vouch and remove.
type careAnswer struct {
	Voucher
	Error string `json:"error,omitempty"`
}

func decodeCare(r io.Reader) (a careAnswer, err error) {
	if err = json.NewDecoder(io.LimitReader(r, offerMax)).Decode(&a); err == nil && a.Error != "" {
		err = errors.New(a.Error)
	}
	return a, err
}

// Vouchers asks the peers of this node's architecture for their word on an image. A peer that does not answer has none.
func (s *Store) Vouchers(ctx context.Context, id string) (all []Voucher) {
	var mu sync.Mutex
	alike := slices.DeleteFunc(slices.Clone(s.cfg.Peers()), func(p Peer) bool { return p.Arch != s.cfg.Arch })
	s.each(ctx, alike, request{Op: opVouch, ID: id}, func(_ Peer, r *reply) error {
		a, err := decodeCare(r)
		mu.Lock()
		defer mu.Unlock()
		if err == nil && a.Disk != "" {
			all = append(all, a.Voucher)
		}
		return err
	})
	return all
}

// Remove has a node remove an image or some of its names.
func (s *Store) Remove(ctx context.Context, node string, r Removal) error {
	ctx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	if node == s.cfg.Self {
		return s.cfg.Steward.Remove(ctx, r)
	}
	peers := s.cfg.Peers()
	at := slices.IndexFunc(peers, func(p Peer) bool { return p.Name == node })
	if at < 0 {
		return errors.New("it is out of reach")
	}
	answer, err := s.dial(ctx, peers[at].ID, request{Op: opRemove, ID: r.ID, Removal: &r})
	var a careAnswer
	if err == nil {
		defer answer.Close()
		a, err = decodeCare(answer)
	}
	if err != nil && a.Error == "" {
		return fmt.Errorf("it did not answer, or runs a version before 0.3.0: %w", err)
	}
	return err
}

// care answers vouch and remove.
func (s *Store) care(ctx context.Context, w io.Writer, req request) error {
	if s.cfg.Steward == nil || req.ID == "" || req.Op == opRemove && req.Removal == nil {
		return errors.New("invalid request")
	}
	limit, permits := askTimeout, s.answers
	if req.Op == opRemove {
		limit, permits = removeTimeout, s.orders
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	release, err := take(ctx, permits)
	if err != nil {
		return err
	}
	defer release()
	var a careAnswer
	if req.Op == opVouch {
		a.Voucher, err = s.cfg.Steward.Vouch(ctx, req.ID)
	} else {
		req.Removal.ID = req.ID
		err = s.cfg.Steward.Remove(ctx, *req.Removal)
	}
	if err != nil {
		a.Error = err.Error()
	}
	return json.NewEncoder(w).Encode(a)
}
