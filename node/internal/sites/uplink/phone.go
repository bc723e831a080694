package uplink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/object"
	"holon/node/internal/shell/peers"
	"holon/node/internal/sites/link"
)

const (
	callProtocol = "/holon/sites-call/1"
	// triersMax is how many nodes try to get through, since only some machines of a site may have a way out.
	triersMax = 3
)

// phone gets a call through: from some node of the site, to some address of the hub. It begins with those that worked last.
type phone struct {
	node    *feature.Node
	cfg     Config
	relay   peers.Call[request, answer]
	through string        // the node; only the holder of Uplink.mu touches it
	address atomic.Uint32 // an index, modulo their number
}

type request struct {
	Spec   state.UplinkSpec `json:"spec"`
	Report []byte           `json:"report"`
	IsNew  bool             `json:"isNew,omitempty"`
}

type answer struct {
	Order *state.SiteOrder `json:"order,omitempty"`
	Error string           `json:"error,omitempty"`
	Code  int              `json:"code,omitempty"` // if the hub has answered with the error
}

// refusal is an error that no further call will mend.
type refusal struct{ error }

func newPhone(n *feature.Node, cfg Config) *phone {
	p := &phone{node: n, cfg: cfg, through: n.Name}
	p.address.Store(rand.Uint32N(1 << 16)) // so that the sites spread over the hub's nodes
	p.relay = peers.Call[request, answer]{Protocol: callProtocol, Here: p.here}
	p.relay.Serve(n.Peers)
	return p
}

func (p *phone) call(ctx context.Context, r request) (order *state.SiteOrder, first error) {
	nodes := slices.DeleteFunc(p.node.View().Speaking(state.SitesLevel), func(name string) bool { return name == p.through })
	nodes = slices.Insert(nodes, 0, p.through)
	for _, node := range nodes[:min(len(nodes), triersMax)] {
		switch a, err := p.relay.Ask(ctx, p.node.Peers, node, r); {
		case err != nil:
			first = cmp.Or(first, err)
		case a.Error == "":
			p.through = node
			return a.Order, nil
		case a.Code == 0:
			first = cmp.Or(first, errors.New(a.Error))
		case isForNow(a.Code):
			return nil, errors.New(a.Error)
		default:
			return nil, &refusal{errors.New(a.Error)}
		}
	}
	p.through = p.node.Name
	return nil, first
}

func isForNow(code int) bool {
	return code == http.StatusTooManyRequests || code >= http.StatusInternalServerError
}

// here goes on to the next address also after a refusal, since that node of the hub may be behind the others.
func (p *phone) here(ctx context.Context, r request) (failure answer, _ error) {
	client, err := p.client(&r.Spec)
	if err != nil {
		return answer{Error: err.Error()}, nil
	}
	failure.Error = "the Uplink has no address"
	lastResort := ""
	for i := range r.Spec.Addresses {
		address := r.Spec.Addresses[int(p.address.Load())%len(r.Spec.Addresses)]
		switch a := p.try(ctx, client, address, &r); {
		case a.Error == "":
			return a, nil
		case a.Code == link.ErrCutOff.Code:
			lastResort = address
		case a.Code != 0 || i == 0:
			failure = a
		}
		p.address.Add(1)
	}
	if lastResort == "" {
		return failure, nil
	}
	client.Insist = true
	return p.try(ctx, client, lastResort, &r), nil
}

func (p *phone) try(ctx context.Context, client *link.Client, address string, r *request) answer {
	order, err := client.Call(ctx, address, p.node.Cluster, r.Report, r.IsNew)
	if refused, is := errors.AsType[*link.Refusal](err); is {
		return answer{Error: "the hub says: " + refused.Text, Code: refused.Code}
	} else if err != nil {
		return answer{Error: address + ": " + gist(err)}
	}
	return answer{Order: order}
}

// gist leaves out the local port, which is another in each call.
func gist(err error) string {
	if op, is := errors.AsType[*net.OpError](err); is && op.Op != "proxyconnect" {
		return op.Err.Error()
	}
	return err.Error()
}

func (p *phone) client(spec *state.UplinkSpec) (*link.Client, error) {
	hub, errKey := state.ParseLinkKey(spec.HubKey)
	data, err := object.SecretData(p.node.Cache.Now(), p.cfg.Open, metav1.NamespaceSystem, state.UplinkSecret)
	switch seed := data[state.LinkSeed]; {
	case p.cfg.Dial == nil:
		return nil, errors.New("this node cannot make calls")
	case err != nil:
		return nil, fmt.Errorf("%w; join again with a new token", err)
	case errKey != nil || len(seed) != 32:
		return nil, errors.New("the keys of the link are damaged; join again with a new token")
	default:
		return &link.Client{Site: spec.Site, Seed: [32]byte(seed), Hub: hub, Dial: p.cfg.Dial}, nil
	}
}
