package hub

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/object"
	"holon/node/internal/sites/link"
)

// What one site may ask of one node. A new report costs a write on all of the hub's disks, so it has a limit of its own.
const (
	callEvery, callsBurst     = 2 * time.Second, 20
	reportEvery, reportsBurst = 20 * time.Second, 30
	openCallsMax              = 4
)

// desk answers the calls of sites. It implements link.Hub.
type desk struct {
	node  *feature.Node
	heard *heard
	sites *object.Memo[state.Site, *state.Site] // so that a calm site's call decodes nothing

	mu     sync.Mutex
	limits map[string]*limits // by site
}

type limits struct {
	calls, reports *rate.Limiter
	open           int
}

var errUnknown = &link.Refusal{
	Code: http.StatusForbidden, Text: "the hub has no such site, or has given it another token; get one there with 'holon site add' or 'holon site token'",
}

// errNoDisk has no details, which are none of a site's business. The site goes on to the next address.
var errNoDisk = errors.New("this node of the hub cannot store reports; see 'holon status' there")

// site gives the same error for a wrong name and a wrong key, so that a stranger learns no names.
func (d *desk) site(now *cache.State, name string, key ed25519.PublicKey) (*state.Site, error) {
	s, err := d.sites.One(now.Find(siteKey(name)))
	if err == nil && (s == nil || len(key) == 0 || s.Spec.Key != state.LinkKeyText(key) || s.DeletionTimestamp != nil) {
		return nil, errUnknown
	}
	return s, err
}

func (d *desk) Admit(name string, key ed25519.PublicKey) (done func(), err error) {
	if _, err := d.site(d.node.Cache.Now(), name, key); err != nil {
		return nil, err
	}
	if d.node.DiskError() != "" { // it no longer hears of halts and holds either
		return nil, errNoDisk
	}
	l := d.limitsOf(name)
	d.mu.Lock()
	defer d.mu.Unlock()
	if l.open >= openCallsMax || !l.calls.Allow() {
		return nil, &link.Refusal{Code: http.StatusTooManyRequests, Text: "this site calls too often"}
	}
	l.open++
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		l.open--
	}, nil
}

func (d *desk) limitsOf(site string) *limits {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.limits[site] == nil {
		d.limits[site] = &limits{calls: rate.NewLimiter(rate.Every(callEvery), callsBurst), reports: rate.NewLimiter(rate.Every(reportEvery), reportsBurst)}
	}
	return d.limits[site]
}

func (d *desk) keepOnly(exists func(site string) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.limits, func(site string, _ *limits) bool { return !exists(site) })
}

func (d *desk) Answer(ctx context.Context, name string, key ed25519.PublicKey, call *link.Call, report *state.SiteReport) (*state.SiteOrder, error) {
	now := d.node.Cache.Now()
	s, err := d.site(now, name, key) // again, since a slow caller may have been shut out meanwhile
	if err != nil {
		return nil, err
	}
	if !call.Insist && !d.node.View().Majority {
		return nil, link.ErrCutOff
	}
	if bound := s.Cluster(); bound != "" && bound != call.Cluster {
		d.heard.note(caller{Site: name, Rival: true}, call.Cluster)
		return nil, &link.Refusal{
			Code: http.StatusConflict,
			Text: fmt.Sprintf("another cluster has joined as %s; if this one replaces it, get a new token at the hub: holon site token %[1]s", name),
		}
	}
	d.heard.note(caller{Site: name}, call.Digest)
	if s.Cluster() == "" || s.Status.Last.Digest != call.Digest {
		s = new(*s) // store changes it, and the memo's is shared
		if err := d.store(ctx, s, call, report); err != nil {
			return nil, err
		}
	}
	if s.Status.Orders.Newest().Serial <= s.Status.Last.Report.Serial {
		return nil, nil
	}
	ledger, err := ledgerIn(now)
	order, due := ledger.Deliverable(s, func(name string) *state.Release {
		r, _ := object.Find[state.Release](now, cache.Key{Resource: state.Releases, Name: name}) // one that cannot be read approves nothing
		return r
	})
	if err != nil || !due {
		return nil, err
	}
	return &order, nil
}

// store puts a new report into the Site, on disk and in s.
func (d *desk) store(ctx context.Context, s *state.Site, call *link.Call, report *state.SiteReport) error {
	switch {
	case report == nil:
		return &link.Refusal{Code: http.StatusPreconditionRequired, Text: "send the report"}
	case !d.limitsOf(s.Name).reports.Allow():
		return &link.Refusal{Code: http.StatusTooManyRequests, Text: "this site's report changes too often"}
	}
	before := state.SiteStatus{Last: s.Status.Last}
	s.Status.Last = state.SiteCall{Key: s.Spec.Key, Cluster: call.Cluster, Digest: call.Digest, Report: *report}
	if _, err := d.node.Mutate(ctx, object.StatusChange(siteKey(s.Name), s.UID, &before, &state.SiteStatus{Last: s.Status.Last})); err != nil {
		return errNoDisk
	}
	return nil
}
