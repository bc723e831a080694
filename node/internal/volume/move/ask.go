package move

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/peers"
)

// askProtocol passes a user's request on to the node that has the data.
const (
	askProtocol = "/holon/moves/1"
	askTimeout  = 10 * time.Second
)

type question struct {
	Claim  state.Key `json:"claim"`
	Verb   string    `json:"verb"`
	To     string    `json:"to,omitempty"`
	DryRun bool      `json:"dryRun,omitempty"`
}

// The verbs of a question.
const (
	verbBegin  = "begin"
	verbLook   = "look"
	verbCancel = "cancel"
)

type reply struct {
	Move holonv1.VolumeMove `json:"move"`
	peers.Refusal
}

// MoveVolume asks the node that has the data of a claim to move it.
func (m *Mover) MoveVolume(ctx context.Context, namespace, name string, r holonv1.VolumeMoveRequest) (holonv1.VolumeMove, error) {
	claim, ok := m.cfg.Cache.Get(cache.Key{Resource: state.Claims, Namespace: namespace, Name: name})
	if !ok {
		return holonv1.VolumeMove{}, holonv1.ErrNotFound
	}
	source := state.DataNode(cache.MetaMap(claim.Value(), "annotations"))
	return m.ask(ctx, cmp.Or(source, m.cfg.Node), question{state.MakeKey(state.Claims, namespace, name), verbBegin, r.To, r.DryRun})
}

// VolumeMove asks a node how its latest move of a claim is, and cancels that if asked to.
func (m *Mover) VolumeMove(ctx context.Context, source, namespace, name string, cancel bool) (holonv1.VolumeMove, error) {
	q := question{Claim: state.MakeKey(state.Claims, namespace, name), Verb: verbLook}
	if cancel {
		q.Verb = verbCancel
	}
	return m.ask(ctx, source, q)
}

func (m *Mover) call() peers.Call[question, reply] {
	return peers.Call[question, reply]{Protocol: askProtocol, Here: m.answer, Level: state.DataLevel, Subject: "moving volumes is", Away: ", and the data is there"}
}

func (m *Mover) ask(ctx context.Context, source string, q question) (holonv1.VolumeMove, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r, err := m.call().Ask(ctx, m.cfg.Peers, source, q)
	return r.Move, err
}

// answer answers for the moves of which this node is the source.
func (m *Mover) answer(ctx context.Context, q question) (reply, error) {
	op, known := map[string]core.Op{
		verbBegin:  core.MoveVolume{Claim: q.Claim, To: q.To, DryRun: q.DryRun},
		verbLook:   core.LookAtMove{Claim: q.Claim},
		verbCancel: core.CancelMove{Claim: q.Claim},
	}[q.Verb]
	if !known {
		return reply{}, fmt.Errorf("unknown verb %q", q.Verb)
	}
	ack, err := m.cfg.Ask(ctx, op)
	if err != nil {
		refusal, err := peers.Refuse(err)
		return reply{Refusal: refusal}, err
	}
	return reply{Move: m.describe(ack.Moving)}, nil
}

func (m *Mover) describe(s *core.VolumeMove) holonv1.VolumeMove {
	move := holonv1.VolumeMove{From: m.cfg.Node, To: s.To, Phase: string(s.Phase), Pass: s.Pass, Message: s.Message}
	for _, key := range s.Claims {
		_, namespace, name := key.Split()
		move.Claims = append(move.Claims, namespace+"/"+name)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if out := m.outgoing[s.ID]; out != nil {
		move.TotalBytes, move.DoneBytes, move.SentBytes = out.total.Load(), out.done.Load(), out.sent.Load()
	}
	addCopies(&move, s, m.cfg.View().Replicated)
	return move
}

// addCopies says how far the copies of a move's replicated volumes are on its target. The passes over other volumes come after that.
func addCopies(move *holonv1.VolumeMove, s *core.VolumeMove, all []core.ReplicatedVolume) {
	count, building := 0, s.Phase == core.MoveCopying && move.TotalBytes == 0
	for _, v := range all {
		if !slices.Contains(s.Claims, v.Claim) {
			continue
		}
		if count++; !building {
			continue
		}
		move.TotalBytes += v.Size
		for _, image := range v.Images {
			switch {
			case image.Node != s.To:
			case image.State == state.ReplicaCurrent || image.State == state.ReplicaFollowing:
				move.DoneBytes += v.Size
			default:
				move.DoneBytes, move.Message = move.DoneBytes+v.Size*int64(image.Percent)/100, cmp.Or(move.Message, image.Problem)
			}
		}
	}
	move.Replicated = count == len(s.Claims)
}
