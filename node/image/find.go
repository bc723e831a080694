package image

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"holon/node/image/internal/transfer"
	"holon/runtime"
)

const offerMax = 64 << 10 // with a configuration

// Holding is the image that one node has under a name.
type Holding struct {
	Node, Arch, ID string
	Used           int                  // containers there that are made from it
	Config         *runtime.ImageConfig // nil if the node is too old to say
}

// Find asks this node and all peers what a name stands for. Unlike a pod that waits for an image, it waits for every answer.
func (s *Store) Find(ctx context.Context, ref string) (all []Holding, silent []string, err error) {
	var found []holder
	switch i, err := s.cfg.Images.FindImage(ctx, ref); {
	case err == nil:
		found = append(found, holder{peer: Peer{Name: s.cfg.Self, Arch: s.cfg.Arch}, offer: offerOf(i)})
	case runtime.KindOf(err) != runtime.ImageMissing:
		return nil, nil, err
	}
	var mu sync.Mutex
	silent = s.each(ctx, s.cfg.Peers(), request{Op: opAsk, Ref: ref, Config: true}, func(p Peer, r *reply) error {
		var o offer
		if err := json.NewDecoder(io.LimitReader(r, offerMax)).Decode(&o); err != nil || o.ID == "" {
			return err
		}
		if !validOffer(o) {
			return errors.New("invalid answer")
		}
		mu.Lock()
		defer mu.Unlock()
		found = append(found, holder{peer: p, offer: o})
		return nil
	})
	for _, h := range byName(ref, found) {
		all = append(all, Holding{Node: h.peer.Name, Arch: h.peer.Arch, ID: h.ID, Used: h.Used, Config: h.Config})
	}
	slices.SortFunc(all, func(a, b Holding) int { return strings.Compare(a.Node, b.Node) })
	return all, silent, nil
}

// Pull makes a node ask a registry for an image, with each credential in turn and then without.
func (s *Store) Pull(ctx context.Context, node, ref string, auths []runtime.Auth, say func(string)) error {
	if node == s.cfg.Self {
		return s.pull(ctx, ref, auths, say)
	}
	for _, p := range s.cfg.Peers() {
		if p.Name == node {
			return s.order(ctx, p, request{Op: opPull, Ref: ref, Auths: auths}, say)
		}
	}
	return fmt.Errorf("%s cannot be reached, or does not use images", node)
}

func (s *Store) pull(ctx context.Context, ref string, auths []runtime.Auth, say func(string)) (err error) {
	release, ok := tryTake(s.orders)
	if !ok {
		return fmt.Errorf("%s is already getting as many images as it can", s.cfg.Self)
	}
	defer release()
	defer every(ctx, transfer.WaitEvery, func() { say("pulling " + ref) })()
	for _, auth := range append(slices.Clone(auths), runtime.Auth{}) {
		_, err = s.cfg.Images.PullImage(ctx, ref, auth)
		if lack, ok := errors.AsType[*runtime.ImageError](err); !ok || lack.NoRegistry || lack.Busy {
			break // other credentials help only against a refusal
		}
	}
	if lack, ok := errors.AsType[*runtime.ImageError](err); ok {
		if lack.NoRegistry || lack.Busy {
			return fmt.Errorf("%s: %w", runtime.NoRegistryWords, lack.Err)
		}
		return Refused{lack.Err} // without the advice, which is for pods
	}
	return err
}

// Refused is a pull on this node to which the registry has said no.
type Refused struct{ error }

// pullFor pulls an image because another node's user wants that.
func (s *Store) pullFor(ctx context.Context, out *transfer.Writer, req request) error {
	var outcome transfer.End
	if err := s.pull(ctx, req.Ref, req.Auths, out.Wait); err != nil {
		outcome.Error = err.Error()
	}
	return out.End(outcome)
}
