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

type relayAnswer struct {
	Error string `json:"error,omitempty"`
}

func (n *Notifier) relay() peers.Call[delivery, relayAnswer] {
	return peers.Call[delivery, relayAnswer]{Protocol: relayProtocol, Here: n.answerRelay, Timeout: deliveryTimeout + 5*time.Second, Silent: peers.AsItIs}
}

// send makes one attempt from this node or from another.
func (n *Notifier) send(ctx context.Context, via string, d *delivery) error {
	if via == n.cfg.Node {
		return d.deliver(ctx, n.cfg.Cluster, n.moment().Time)
	}
	answer, err := n.relay().Ask(ctx, n.cfg.Peers, via, *d)
	if err == nil && answer.Error != "" {
		err = errors.New(answer.Error)
	}
	return err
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

func (n *Notifier) answerRelay(ctx context.Context, d delivery) (answer relayAnswer, _ error) {
	if err := n.bounded(func() error { return n.send(ctx, n.cfg.Node, &d) }); err != nil {
		answer.Error = err.Error()
	}
	return answer, nil
}

// TestReceiver implements api.ReceiverTester.
func (n *Notifier) TestReceiver(ctx context.Context, test holonv1.ReceiverTest) (result holonv1.ReceiverTested, err error) {
	d := &delivery{Spec: test.Spec, Secret: test.Secret}
	if test.Name != "" {
		stored, ok := n.cfg.Cache.Get(cache.Key{Resource: state.Receivers, Name: test.Name})
		if !ok {
			return result, fmt.Errorf("there is no receiver %q; 'holon notify ls' lists them", test.Name)
		}
		typed, err := object.Typed[state.Receiver]([]cache.Object{stored})
		if err != nil {
			return result, err
		}
		d.Spec = typed[0].Spec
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
			err := n.send(limited, via, d)
			cancel()
			if err == nil {
				result.Node = via
				return nil
			}
			if first == nil {
				first, result.Failure = err, fmt.Sprintf("%s could not send it: %v", via, err)
			}
		}
		return first
	})
	return result, err
}
