package notify

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/monitor/alerts"
	"holon/node/internal/shell/object"
)

// writeTimeout is how long a message waits for a disk that hangs.
const writeTimeout = 10 * time.Second

// A post serves one Receiver, so that one which hangs holds up no other.
type post struct {
	*Notifier
	name, uid string
	poked     chan struct{}
	stop      func()
	tested    atomic.Bool // a test message has arrived since the last step

	teller           *alerts.Teller
	stored           *cache.Object
	receiver         *state.Receiver
	secretRV         uint64
	unwritten, stuck bool // so that each trouble is logged once
}

func (p *post) run(ctx context.Context) {
	p.teller = alerts.NewTeller(p.cfg.Node, p.cfg.Now())
	for ctx.Err() == nil {
		wake := alerts.Never
		if p.read() {
			wake = p.step(ctx)
		}
		var due <-chan time.Time
		if wake != alerts.Never {
			due = time.After(wake - p.cfg.Now())
		}
		select {
		case <-ctx.Done():
		case <-p.poked:
		case <-due:
		}
	}
}

// read brings p.receiver up to date, and reports whether it still exists.
func (p *post) read() bool {
	now := p.cfg.Cache.Now()
	stored := now.Find(cache.Key{Resource: state.Receivers, Name: p.name})
	if stored == nil {
		return false
	}
	if p.stored == nil || stored.RV != p.stored.RV {
		typed, err := object.Typed[state.Receiver]([]cache.Object{*stored})
		if err != nil || string(typed[0].UID) != p.uid {
			return false
		}
		if p.receiver != nil && !reflect.DeepEqual(p.receiver.Spec, typed[0].Spec) {
			p.teller.Retry()
		}
		if p.receiver != nil && !slices.Equal(p.receiver.Spec.To, typed[0].Spec.To) {
			p.teller.Mended()
		}
		p.stored, p.receiver = stored, typed[0]
	}
	if secret := now.Find(secretKey(&p.receiver.Spec)); secret != nil && secret.RV != p.secretRV {
		p.secretRV = secret.RV
		p.teller.Retry()
	}
	return true
}

func (p *post) step(ctx context.Context) (wake time.Duration) {
	m := p.moment()
	if p.receiver.Spec.Type != state.ReceiverHeartbeat {
		m.Problems = p.problemsFor(p.name)
	}
	if p.tested.Swap(false) {
		p.teller.Mended()
	}
	ready := p.teller.Step(m, p.receiver)
	if ready.Write != nil || len(ready.Remove) > 0 {
		err := p.write(ctx, &ready)
		if err != nil && !p.unwritten && ctx.Err() == nil {
			p.cfg.Log.Warn("cannot store what a receiver was told, so another node may tell it again", "receiver", p.name, "error", err)
		}
		p.unwritten = err != nil
	}
	if order := ready.Send; order != nil {
		answer := p.carryOut(ctx, order)
		failed := answer.Failure != ""
		if failed && !p.stuck && ctx.Err() == nil {
			p.cfg.Log.Warn("cannot reach a receiver", "receiver", p.name, "from", order.Via, "error", answer.Failure)
		}
		p.stuck = failed || p.stuck && order.Via != p.cfg.Node
		p.teller.Sent(answer)
	}
	return ready.Wake
}

func (p *post) carryOut(ctx context.Context, order *alerts.Order) alerts.Answer {
	spec := p.receiver.Spec
	secret, err := p.secretOf(&spec)
	if err != nil {
		return failure(err)
	}
	if order.To != nil {
		spec.From, spec.To = cmp.Or(spec.From, spec.To[0]), order.To
	}
	return p.send(ctx, order.Via, &delivery{Spec: spec, Secret: secret, Receiver: p.uid, Message: order.Message})
}

// write changes only the registers of the ledgers that it names.
func (p *post) write(ctx context.Context, ready *alerts.Ready) (err error) {
	status, _ := p.stored.Value()["status"].(map[string]any)
	stored, _ := status["ledgers"].(map[string]any)
	old, next := map[string]any{}, map[string]any{}
	for _, name := range ready.Remove {
		old[name] = stored[name]
	}
	if ready.Write != nil {
		if next[p.cfg.Node], err = state.Unstructured(ready.Write); err != nil {
			return err
		}
	}
	with := func(ledgers map[string]any) map[string]any {
		return map[string]any{"status": map[string]any{"ledgers": ledgers}}
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err = p.cfg.Mutate(ctx, holonv1.Mutation{Key: p.stored.Key, UID: p.uid, Old: with(old), New: with(next), Status: true})
	return err
}

func secretKey(spec *state.ReceiverSpec) cache.Key {
	return cache.Key{Resource: state.Secrets, Namespace: spec.SecretRef.Namespace, Name: spec.SecretRef.Name}
}

func (n *Notifier) secretOf(spec *state.ReceiverSpec) (map[string][]byte, error) {
	key := secretKey(spec)
	sealed, ok := n.cfg.Cache.Get(key)
	if !ok {
		return nil, fmt.Errorf("the Secret %s/%s does not exist", key.Namespace, key.Name)
	}
	opened, err := n.cfg.OpenSecret(sealed)
	if err != nil {
		return nil, fmt.Errorf("the Secret %s/%s: %w", key.Namespace, key.Name, err)
	}
	typed, err := object.Typed[corev1.Secret]([]cache.Object{opened})
	if err != nil {
		return nil, fmt.Errorf("the Secret %s/%s cannot be read", key.Namespace, key.Name)
	}
	data := map[string][]byte{} // other keys are not for this receiver
	for _, name := range []string{state.ReceiverURL, state.ReceiverPassword, state.ReceiverCACert} {
		data[name] = typed[0].Data[name]
	}
	return data, nil
}
