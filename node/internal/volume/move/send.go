package move

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"holon/node/core"
	"holon/node/internal/volume/tree"
	"holon/p2p"
)

// outgoing is what the source keeps of a move between its passes.
type outgoing struct {
	ctx    context.Context
	cancel context.CancelCauseFunc

	busy    sync.Mutex         // held during a pass
	senders map[string]*sender // by volume; none after a pass has failed

	total, done, sent atomic.Int64 // bytes of the pass under way: in the volumes, gone through, and that differed
}

type sender struct {
	stream p2p.Stream
	passes *tree.Sender
}

func (m *Mover) begin(ctx context.Context, move uint64) *outgoing {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := m.outgoing[move]
	if out == nil {
		out = &outgoing{senders: map[string]*sender{}}
		out.ctx, out.cancel = context.WithCancelCause(ctx)
		m.outgoing[move] = out
		m.cfg.Go(func() {
			<-out.ctx.Done()
			out.busy.Lock()
			defer out.busy.Unlock()
			out.hangUp()
		})
	}
	return out
}

func (m *Mover) forget(move uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if out := m.outgoing[move]; out != nil {
		out.cancel(nil)
		delete(m.outgoing, move)
	}
}

func (out *outgoing) hangUp() {
	for _, s := range out.senders {
		s.stream.Reset()
		s.passes.Close()
	}
	clear(out.senders)
}

// send makes one pass over each volume of a move.
func (m *Mover) send(out *outgoing, o core.Relocation) error {
	out.busy.Lock()
	defer out.busy.Unlock()
	ctx, cancel := context.WithCancelCause(out.ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(stallMax, func() { cancel(fmt.Errorf("nothing was copied for %v", stallMax)) })
	defer stalled.Stop()
	if out.total.Load() == 0 {
		m.measure(ctx, out, o.Volumes)
	}
	var before tree.Progress // of the volumes that are through
	for _, v := range o.Volumes {
		p, err := m.sendVolume(ctx, out, o, v, func(p tree.Progress) {
			stalled.Reset(stallMax)
			out.done.Store(before.Bytes + p.Bytes)
			out.sent.Store(before.Sent + p.Sent)
		})
		if err != nil {
			out.hangUp()
			return fmt.Errorf("cannot copy volume %s to %s: %w", v.Name, o.To, cmp.Or(context.Cause(ctx), err))
		}
		before.Bytes, before.Sent = before.Bytes+p.Bytes, before.Sent+p.Sent
	}
	out.total.Store(max(before.Bytes, 1))
	return nil
}

// measure is for the progress bar alone, so a volume that cannot be measured counts as empty.
func (m *Mover) measure(ctx context.Context, out *outgoing, volumes []core.MovedVolume) {
	for _, v := range volumes {
		if bytes, err := m.cfg.Store.Size(ctx, v.Name); err == nil {
			out.total.Add(bytes)
		}
	}
}

func (m *Mover) sendVolume(ctx context.Context, out *outgoing, o core.Relocation, v core.MovedVolume, progress func(tree.Progress)) (p tree.Progress, err error) {
	if out.senders[v.Name] == nil {
		s, err := m.open(ctx, o.To, v)
		if err != nil {
			return p, err
		}
		out.senders[v.Name] = s
	}
	s := out.senders[v.Name]
	defer context.AfterFunc(ctx, s.stream.Reset)()
	if o.Last {
		return s.passes.Finish(ctx, progress)
	}
	return s.passes.Pass(ctx, progress)
}

// open offers a volume to its target.
func (m *Mover) open(ctx context.Context, to string, v core.MovedVolume) (*sender, error) {
	dir, err := m.cfg.Store.Locate(ctx, v.Name)
	if err != nil {
		return nil, refusal(err.Error())
	}
	target, err := m.cfg.Peers.Reach(to)
	if err != nil {
		return nil, err
	}
	stream, err := m.cfg.Peers.Open(ctx, target.Peer, dataProtocol)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, stream.Reset)()
	m.mu.Lock()
	m.attempts++
	offered := offer{Staged: v.Staged, Epoch: m.cfg.Epoch, Attempt: m.attempts}
	m.mu.Unlock()
	var answer verdict
	if err = writeLine(stream, offered); err == nil {
		err = readLine(stream, &answer)
	}
	if err == nil && answer.Refused != "" {
		err = refusal(answer.Refused)
	}
	if err != nil {
		stream.Reset()
		return nil, err
	}
	return &sender{stream, tree.NewSender(stream, dir, m.cfg.Scratch)}, nil
}
