package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/monitor/alerts"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
)

// relayProtocol asks another node to make a delivery. The question is a delivery.
const relayProtocol = "/holon/notify/1"

// testTimeout lets all attempts at a test end before its client gives up.
const testTimeout = 9 * time.Second

func (n *Notifier) relay() peers.Call[delivery, alerts.Answer] {
	return peers.Call[delivery, alerts.Answer]{Protocol: relayProtocol, Here: n.answerRelay, Timeout: deliveryTimeout + 5*time.Second, Silent: peers.AsItIs}
}

// send makes one attempt from this node or from another.
func (n *Notifier) send(ctx context.Context, via string, d *delivery) alerts.Answer {
	if d.Console == "" {
		d.Console = n.cfg.Console()
	}
	if via == n.cfg.Node {
		return d.deliver(ctx, alerts.Cluster{ID: n.cfg.Cluster, Name: clusterName(n.cfg.Cache.Now())}, n.moment().Time)
	}
	answer, err := n.relay().Ask(ctx, n.cfg.Peers, via, *d)
	if err != nil {
		return failure(err)
	}
	return answer
}

// bounded runs a delivery that somebody else has asked for, if there is room for it.
func (n *Notifier) bounded(do func() error) error {
	select {
	case n.attempts <- struct{}{}:
		defer func() { <-n.attempts }()
		return do()
	default:
		return holonv1.ErrBusy
	}
}

func (n *Notifier) answerRelay(ctx context.Context, d delivery) (answer alerts.Answer, _ error) {
	if err := n.bounded(func() error { answer = n.send(ctx, n.cfg.Node, &d); return nil }); err != nil {
		answer = failure(err)
	}
	return answer, nil
}

// TestReceiver implements api.ReceiverTester.
func (n *Notifier) TestReceiver(ctx context.Context, test holonv1.ReceiverTest) (result holonv1.ReceiverTested, err error) {
	d, uid := &delivery{Spec: test.Spec, Secret: test.Secret}, ""
	if test.Name != "" {
		stored, ok := n.cfg.Cache.Get(cache.Key{Resource: state.Receivers, Name: test.Name})
		if !ok {
			return result, fmt.Errorf("there is no receiver %q; 'holon notify ls' lists them", test.Name)
		}
		typed, err := object.Typed[state.Receiver]([]cache.Object{stored})
		if err != nil {
			return result, err
		}
		d.Spec, uid = typed[0].Spec, string(typed[0].UID)
		if d.Secret, err = n.secretOf(&d.Spec); err != nil {
			return result, err
		}
	}
	m := n.moment()
	if d.Spec.Type != state.ReceiverHeartbeat {
		d.Message = new(alerts.Viewpoint(m, state.Edition{Node: n.cfg.Node}))
		d.Receiver = fmt.Sprintf("test-%d", m.Now)
	}
	others := slices.DeleteFunc(alerts.Line(m.Members), func(name string) bool { return name == n.cfg.Node })
	err = n.bounded(func() (first error) {
		for _, via := range append([]string{n.cfg.Node}, others[:min(len(others), alerts.HelpersMax)]...) {
			limited, cancel := context.WithTimeout(ctx, testTimeout)
			answer := n.send(limited, via, d)
			cancel()
			switch {
			case len(answer.Missed) > 0:
				return errors.New(answer.Misses() + "; the other addresses got it")
			case answer.Failure == "":
				result.Node = via
				return nil
			case answer.Refused || answer.Wait > 0: // it would tell another node the same
				return errors.New(answer.Failure)
			case first == nil:
				first, result.Failure = errors.New(answer.Failure), via+" could not send it: "+answer.Failure
			}
		}
		return first
	})
	if p := (*n.posts.Load())[uid]; err == nil && p != nil {
		p.tested.Store(true)
		poke(p.poked)
	}
	return result, err
}
