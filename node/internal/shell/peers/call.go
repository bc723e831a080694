package peers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/p2p"
)

// A Call is one kind of question to a node, whether that is this one or another.
type Call[Q, A any] struct {
	Protocol string
	// Here answers on this node.
	Here func(context.Context, Q) (A, error)
	// Timeout is how long another node may be silent, before its answer or within it; 0: only the context bounds that.
	Timeout time.Duration
	// Level is what the node must understand, see state.Level. An older one is refused with ErrStays and the words
	// "SUBJECT not supported by the version of holon on NODE".
	Level   int
	Subject string
	// Anyway asks even a member that seems to be out of reach. Otherwise that fails at once, and Away ends the error's text.
	Anyway bool
	Away   string
	// Silent words the failure to get an answer; nil: Unreachable does.
	Silent func(node string, err error) error
}

// Serve lets other nodes ask this one. Call it before Connect.
func (c Call[Q, A]) Serve(p *Peers) { Answer(p, c.Protocol, c.Here) }

// Ask puts the question to a node by its name. If the answer embeds a Refusal, that becomes the error.
func (c Call[Q, A]) Ask(ctx context.Context, p *Peers, node string, q Q) (a A, err error) {
	if node == p.cfg.Node {
		a, err = c.Here(ctx, q)
	} else {
		a, err = c.askMember(ctx, p, node, q)
	}
	if r, refuses := any(a).(interface{ refusal() error }); refuses && err == nil {
		err = r.refusal()
	}
	return a, err
}

func (c Call[Q, A]) askMember(ctx context.Context, p *Peers, node string, q Q) (a A, err error) {
	m, err := p.Reach(node)
	switch {
	case err != nil && !c.Anyway:
		return a, fmt.Errorf("%w%s", err, c.Away)
	case err == nil && m.Status != nil && m.Status.Level < c.Level:
		return a, Stays(c.Subject + " not supported by the version of holon on " + node + "; update it there first").refusal()
	}
	switch a, err = c.AskPeer(ctx, p, p.PeerOf(node), q); {
	case err == nil:
		return a, nil
	case c.Silent != nil:
		return a, c.Silent(node, err)
	}
	return a, Unreachable(node, err)
}

// AskPeer puts the question to another node by its peer ID, with no checks, and returns the stream's own error.
func (c Call[Q, A]) AskPeer(ctx context.Context, p *Peers, peer p2p.PeerID, q Q) (A, error) {
	return askWithin[A](ctx, p, peer, c.Protocol, q, c.Timeout)
}

// AskOthers puts the question to all other members, as Gather does.
func (c Call[Q, A]) AskOthers(ctx context.Context, p *Peers, q Q) (answers []A, missing []string) {
	return Gather(p, func(m core.MemberView) (A, error) { return c.AskPeer(ctx, p, m.Peer, q) })
}

// Unreachable is the error for a node that gave no answer.
func Unreachable(node string, err error) error {
	return fmt.Errorf("%w: %s: %v", holonv1.ErrUnreachable, node, err)
}

// AsItIs is a Call.Silent that keeps the stream's own error.
func AsItIs(_ string, err error) error { return err }

// A Refusal is embedded in an answer that can say no. It carries that in words, since a stream only tells that there is no answer.
type Refusal struct {
	Absent bool   `json:"absent,omitempty"` // holonv1.ErrNotFound
	Stays  string `json:"stays,omitempty"`  // holonv1.ErrStays, and why
}

// Absent refuses a question about something that the node does not have.
func Absent() Refusal { return Refusal{Absent: true} }

// Stays refuses to change something.
func Stays(why string) Refusal { return Refusal{Stays: why} }

// Refuse turns an error of the core into a Refusal if it is one, and else returns it.
func Refuse(err error) (Refusal, error) {
	switch {
	case errors.Is(err, core.ErrNotFound):
		return Absent(), nil
	case errors.Is(err, core.ErrStays):
		return Stays(strings.TrimPrefix(err.Error(), core.ErrStays.Error()+": ")), nil
	}
	return Refusal{}, err
}

func (r Refusal) refusal() error {
	switch {
	case r.Absent:
		return holonv1.ErrNotFound
	case r.Stays != "":
		return fmt.Errorf("%w: %s", holonv1.ErrStays, r.Stays)
	}
	return nil
}
