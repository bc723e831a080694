package hub

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
	"holon/node/internal/shell/object"
	"holon/node/internal/sites/waves"
)

const (
	ledgerField = "ledger"
	// ordersMax keeps a round short. The next round makes the orders that did not fit.
	ordersMax    = 512
	writesAtOnce = 16 // so that they share syncs
)

// The ledger is in a ConfigMap that is a lock, so the voters decide each change of it.
var ledgerKey = cache.Key{Resource: state.ConfigMaps, Namespace: metav1.NamespaceSystem, Name: state.HubRecord}

func ledgerIn(now *cache.State) (l waves.Ledger, err error) {
	record := now.Find(ledgerKey)
	if record == nil {
		return l, nil
	}
	data, _ := record.Value()["data"].(map[string]any)
	text, _ := data[ledgerField].(string)
	return decodeLedger(text)
}

func decodeLedger(text string) (l waves.Ledger, err error) {
	if err := json.Unmarshal([]byte(text), &l); err != nil {
		return l, fmt.Errorf("the ConfigMap %s in kube-system cannot be read; delete it, and all releases begin again at their first waves: %w", state.HubRecord, err)
	}
	return l, nil
}

// replaceLedger fails unless a majority of the voters still has the ledger of that state of the cache.
func (h *Hub) replaceLedger(ctx context.Context, now *cache.State, next *waves.Ledger) error {
	text, err := json.Marshal(next)
	if err != nil {
		return err
	}
	m := holonv1.Mutation{Key: ledgerKey, Conditional: true, New: map[string]any{}}
	if record := now.Find(ledgerKey); record != nil {
		m.Old, m.Token = record.Value(), record.Token
		m.UID, m.New = cache.UIDOf(m.Old), object.Copy(m.Old)
	}
	meta, _ := m.New["metadata"].(map[string]any)
	meta, annotations := object.Copy(meta), object.Copy(cache.MetaMap(m.New, "annotations"))
	annotations[valid.LeaseAnnotation], meta["annotations"] = valid.LeaseMajority, annotations
	m.New["metadata"], m.New["data"] = meta, map[string]any{ledgerField: string(text)}
	_, err = h.node.Mutate(ctx, m)
	return err
}

func (h *Hub) carryOut(ctx context.Context, now *cache.State, in *waves.Input, plan *waves.Plan) error {
	var writes errgroup.Group
	writes.SetLimit(writesAtOnce)
	write := func(s *state.Site, before, after *state.SiteStatus) {
		writes.Go(func() error {
			_, err := h.node.Mutate(ctx, object.StatusChange(siteKey(s.Name), s.UID, before, after))
			return err
		})
	}
	var unagreed error
	if !plan.Ledger.Equal(&in.Ledger) {
		unagreed = h.replaceLedger(ctx, now, &plan.Ledger)
	}
	orders := plan.Orders[:min(len(plan.Orders), ordersMax)]
	for _, s := range in.Sites {
		if soaked := plan.Soaked[s.Name]; soaked != nil {
			write(s, &state.SiteStatus{Soaked: s.Status.Soaked}, &state.SiteStatus{Soaked: soaked})
		}
		if len(orders) > 0 && orders[0].Site == s.Name && unagreed == nil {
			write(s, &state.SiteStatus{Orders: s.Status.Orders}, &state.SiteStatus{Orders: state.SiteOrders{h.node.Name: orders[0]}})
			orders = orders[1:]
		}
	}
	return errors.Join(unagreed, writes.Wait())
}

// Confirm lets the hub give orders to the sites that are ahead of it. See waves.Ledger.Confirmed.
func (h *Hub) Confirm(ctx context.Context) error {
	now := h.node.Cache.Now()
	in, err := h.input(now)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(in.Sites, in.Ledger.Ahead) {
		return route.Error(http.StatusConflict, metav1.StatusReasonConflict, "no site has an order that this hub does not know, so there is nothing to confirm")
	}
	today, known := h.node.ClusterTime()
	if !known {
		today = time.Now()
	}
	return h.replaceLedger(ctx, now, new(in.Ledger.Confirmed(today)))
}
