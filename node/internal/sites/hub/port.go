package hub

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/object"
	"holon/node/internal/sites/link"
)

// port is the listener for sites. The zero value is closed.
type port struct {
	seed   [32]byte
	number string
	stop   func()
}

func (p *port) close() {
	if p.stop != nil {
		p.stop()
	}
	*p = port{}
}

// keepPort listens as the hub's Secret says, but only while there is a Site.
func (h *Hub) keepPort(ctx context.Context, now *cache.State, wanted bool) []state.Trouble {
	if !wanted || h.cfg.Listen == nil {
		h.port.close()
		h.heard.listen(false)
		return nil
	}
	h.heard.listen(true)
	if err := h.openPort(ctx, now); err != nil {
		return []state.Trouble{{Reason: "HubNotServed", Text: err.Error()}}
	}
	return nil
}

func (h *Hub) openPort(ctx context.Context, now *cache.State) error {
	data, err := object.SecretData(now, h.cfg.Open, metav1.NamespaceSystem, state.HubRecord)
	if err != nil {
		return fmt.Errorf("%w, which has the hub's key; restore it, or give each site a new token with 'holon site token'", err)
	}
	seed, number := data[state.LinkSeed], cmp.Or(string(data[state.HubPort]), strconv.Itoa(state.DefaultHubPort))
	switch {
	case len(seed) != len(h.port.seed):
		return errors.New("the Secret " + state.HubRecord + " in kube-system has no seed of 32 bytes; restore it")
	case [32]byte(seed) == h.port.seed && number == h.port.number:
		return nil
	}
	h.port.close()
	l, err := h.cfg.Listen(number)
	if err != nil {
		return fmt.Errorf("%w; free that port, or put another into the Secret %s in kube-system", err, state.HubRecord)
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := link.Serve(ctx, l, [32]byte(seed), h.desk); err != nil {
			h.node.Log.Error("cannot take the calls of sites", "error", err)
		}
	}()
	h.port = port{[32]byte(seed), number, func() { cancel(); <-ended }}
	return nil
}
