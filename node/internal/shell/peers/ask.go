package peers

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"sync"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/p2p"
)

// A question to a node is one JSON document each way on a stream of its own.
const (
	AnswerTimeout    = 2 * time.Second // for what a node has at hand
	questionBytesMax = 64 << 10
	answerBytesMax   = 4 << 20
)

// Ask puts a question to another node.
func Ask[A any](ctx context.Context, p *Peers, peer p2p.PeerID, protocol string, question any) (answer A, err error) {
	return askWithin[A](ctx, p, peer, protocol, question, 0)
}

// askWithin gives up when the node has been silent for a time, unless that is 0. An answer may take longer while it keeps coming.
func askWithin[A any](ctx context.Context, p *Peers, peer p2p.PeerID, protocol string, question any, silence time.Duration) (answer A, err error) {
	opening := ctx
	if silence > 0 {
		var opened context.CancelFunc
		opening, opened = context.WithTimeout(ctx, silence)
		defer opened()
	}
	s, err := p.Open(opening, peer, protocol)
	if err != nil {
		return answer, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, s.Reset)()
	var in io.Reader = s
	if silence > 0 {
		silent := time.AfterFunc(silence, s.Reset)
		defer silent.Stop()
		in = watched{s, func() { silent.Reset(silence) }}
	}
	if err := json.NewEncoder(s).Encode(question); err != nil {
		return answer, err
	}
	_ = s.CloseWrite() // the other side reads no further than the question
	err = json.NewDecoder(io.LimitReader(in, answerBytesMax)).Decode(&answer)
	return answer, err
}

// watched tells of each read.
type watched struct {
	io.Reader
	moved func()
}

func (w watched) Read(p []byte) (int, error) {
	defer w.moved()
	return w.Reader.Read(p)
}

// Answer registers the function that answers the questions of a protocol.
func Answer[Q, A any](p *Peers, protocol string, answer func(context.Context, Q) (A, error)) {
	AnswerPeer(p, protocol, func(ctx context.Context, _ p2p.PeerID, q Q) (A, error) { return answer(ctx, q) })
}

// AnswerPeer is Answer for a function that needs to know who asks.
func AnswerPeer[Q, A any](p *Peers, protocol string, answer func(context.Context, p2p.PeerID, Q) (A, error)) {
	p.Handle(protocol, func(ctx context.Context, from p2p.PeerID, s p2p.Stream) {
		defer s.Close()
		var q Q
		if json.NewDecoder(io.LimitReader(s, questionBytesMax)).Decode(&q) != nil {
			return
		}
		if a, err := answer(ctx, from, q); err == nil {
			_ = json.NewEncoder(s).Encode(a)
		} else {
			s.Reset()
		}
	})
}

// Gather calls ask for all other members at once. It returns the answers, and the sorted names of the members
// that are out of reach or for which ask failed.
func Gather[A any](p *Peers, ask func(core.MemberView) (A, error)) (answers []A, missing []string) {
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, m := range p.cfg.View().Members {
		if m.Name == p.cfg.Node || m.State == "left" {
			continue
		}
		all.Go(func() {
			answer, err := *new(A), holonv1.ErrUnreachable
			if m.InReach() {
				answer, err = ask(m)
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				missing = append(missing, m.Name)
			} else {
				answers = append(answers, answer)
			}
		})
	}
	all.Wait()
	slices.Sort(missing)
	return answers, missing
}
