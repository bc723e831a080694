package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/sitestest"
)

const (
	sitesPath    = "/apis/holon.dev/v1/sites"
	releasesPath = "/apis/holon.dev/v1/releases"
	tillRelease  = "till"
	canaries     = 10 // the first sites
	siteSoak     = 5 * time.Second
)

// A simulated site reads from a commit's first digit what that does to it.
const (
	goodCommit    = 'a'
	failingCommit = 'b'
	cuttingCommit = 'c' // the site says once that it is current, and is not heard again
)

// simulatedSite calls the hub with a site's own client. It takes an order as a site does, and applies it before its next call.
type simulatedSite struct {
	client  sitestest.Client
	address string

	mu       sync.Mutex
	report   state.SiteReport
	sent     string
	order    state.SiteOrder
	dark     bool
	applied  time.Time // when it first said that it is current
	answered time.Time
}

// simulatedFleet is some of them, and the hub that they call.
type simulatedFleet struct {
	hub     *testnet
	api     *httpAPI
	token   holonv1.SiteToken // of the first site, which is not among the others
	sites   []*simulatedSite
	commits int

	mu      sync.Mutex
	took    series // milliseconds of each call
	failed  int
	failure error
}

// shopReport is that of three machines with two sources, six applications and a notice.
func shopReport() state.SiteReport {
	r := state.SiteReport{
		Nodes: 3, NodesInReach: 3, Versions: []string{"0.4.0"}, LastBackup: "2026-01-01T03:00:00Z",
		Sources: []state.SiteSource{
			{Name: "till/till", Release: tillRelease, State: state.SiteWaiting},
			{Name: "default/monitoring", Commit: strings.Repeat("d", 40), State: state.SiteCurrent},
		},
		Problems: []state.SiteProblem{{Severity: "notice", Reason: "DiskFilling", Summary: "The disk of the data directory on backoffice-2 is 81% full, and has 22.4 GiB left"}},
	}
	for _, name := range []string{"till", "stock", "labels", "signage", "default/monitoring", "default/printing"} {
		r.Apps = append(r.Apps, state.SiteApp{Name: name, Answers: "yes", Survives: "yes", BackedUp: "yes"})
	}
	return r
}

// newSite makes the nth site, which calls from an address of its own on loopback.
func (f *simulatedFleet) newSite(n int, name string, seed []byte) (*simulatedSite, error) {
	hub, err := state.ParseLinkKey(f.token.HubKey)
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 200, byte(n/250), byte(1+n%250))}}
	return &simulatedSite{
		client:  sitestest.Client{Site: name, Seed: [32]byte(seed), Hub: hub, Dial: dialer.DialContext},
		address: f.token.Addresses[n%len(f.token.Addresses)], report: shopReport(),
	}, err
}

// grow adds Sites until there are n.
func (f *simulatedFleet) grow(ctx context.Context, n int) error {
	from := len(f.sites)
	f.sites = slices.Grow(f.sites, n)[:n]
	return inParallel(ctx, func(ctx context.Context, worker int) (err error) {
		for i := from + worker; i < n && err == nil; i += workers {
			name, wave, seed := fmt.Sprintf("shop%04d", i), "rest", make([]byte, ed25519.SeedSize)
			if _, _ = rand.Read(seed); i < canaries {
				wave = "canary"
			}
			const site = `{"metadata":{"name":%q,"labels":{"wave":%q,"region":"north"}},"spec":{"key":%q,"values":{"ADDRESS":"192.168.1.240","SHOP":%[1]q}}}`
			key := state.LinkKeyText(ed25519.NewKeyFromSeed(seed).Public().(ed25519.PublicKey))
			f.sites[i], err = f.newSite(i, name, seed)
			// Through the node that the site calls, which then knows it.
			err = errors.Join(err, f.api.send(ctx, http.MethodPost, i%f.api.members(), sitesPath, fmt.Appendf(nil, site, name, wave, key)))
		}
		return err
	})
}

// release gives the hub a new commit of some kind. The Release names it, so that no repository is needed.
func (f *simulatedFleet) release(ctx context.Context, kind rune) (commit string, err error) {
	f.commits++
	commit = fmt.Sprintf("%c%039x", kind, f.commits)
	const release = `{"metadata":{"name":%q},"spec":{"commit":%q,"waves":[{"selector":"wave=canary","soak":"%v","maxFailed":0},{"soak":"%[3]v"}]}}`
	object := fmt.Appendf(nil, release, tillRelease, commit, siteSoak)
	if f.commits == 1 {
		return commit, f.api.send(ctx, http.MethodPost, 0, releasesPath, object)
	}
	return commit, f.api.send(ctx, http.MethodPut, 0, releasesPath+"/"+tillRelease, object)
}

// calling runs body while all sites call once in each period, evenly spread, and report an interval.
func (f *simulatedFleet) calling(ctx context.Context, period, interval time.Duration, body func() error) error {
	going, stop := context.WithCancel(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	for i, s := range f.sites {
		all.Go(func() {
			wait := period * time.Duration(i) / time.Duration(len(f.sites))
			for ; sleep(going, wait) == nil; wait = period - period/10 + mathrand.N(period/5) {
				s.exchange(ctx, interval, f.note)
			}
		})
	}
	return body()
}

func (f *simulatedFleet) note(took time.Duration, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.took = append(f.took, millis(took)); err != nil {
		f.failed, f.failure = f.failed+1, err
	}
}

// calls returns the times of the calls since it was last asked, and an error if any of them has failed.
func (f *simulatedFleet) calls() (took series, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failed > 0 {
		err = fmt.Errorf("%d of %d calls have failed, the last with: %w", f.failed, len(f.took), f.failure)
	}
	took, f.took, f.failed = f.took, nil, 0
	return took, err
}

func (s *simulatedSite) exchange(ctx context.Context, interval time.Duration, note func(time.Duration, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dark {
		return
	}
	source, cuts := &s.report.Sources[0], false
	if source.State == state.SiteUpdating {
		source.Commit, source.State, s.applied = s.order.Release(tillRelease).Commit, state.SiteCurrent, time.Now()
		if cuts = source.Commit[0] == cuttingCommit; source.Commit[0] == failingCommit {
			source.State, source.Message = state.SiteFailed, "Deployment till/web has no pod that runs: the container web ends with code 1"
		}
	}
	s.report.Interval = interval.String()
	if order := s.call(ctx, note); order != nil && order.Serial > s.order.Serial {
		s.order, s.report.Serial = *order, order.Serial
		if c := order.Release(tillRelease); c.Serial > source.Serial {
			source.Serial, source.State, source.Message = c.Serial, state.SiteUpdating, ""
		}
		s.call(ctx, note)
	}
	s.dark = cuts
}

func (s *simulatedSite) call(ctx context.Context, note func(time.Duration, error)) *state.SiteOrder {
	text, _ := json.Marshal(&s.report) // plain data always encodes
	began := time.Now()
	order, err := s.client.Call(ctx, s.address, s.cluster(), text, s.sent != "" && s.sent != string(text))
	if note(time.Since(began), err); err == nil {
		s.sent, s.answered = string(text), began
	}
	return order
}

// cluster is as long as a real cluster's ID.
func (s *simulatedSite) cluster() string { return fmt.Sprintf("%x", s.client.Seed[:16]) }

// count counts the sites of which something is true.
func count(sites []*simulatedSite, is func(*simulatedSite) bool) (n int) {
	for _, s := range sites {
		s.mu.Lock()
		if is(s) {
			n++
		}
		s.mu.Unlock()
	}
	return n
}

func (f *simulatedFleet) darken(which func(i int) bool) {
	for i, s := range f.sites {
		s.mu.Lock()
		s.dark = which(i)
		s.mu.Unlock()
	}
}

// awaitAll waits until every site with an uplink has run a commit for as long as it has to soak.
func (f *simulatedFleet) awaitAll(ctx context.Context, commit string) error {
	return awaitEvery(ctx, time.Second, 5*patience, func() error {
		if n := count(f.sites, func(s *simulatedSite) bool {
			return !s.dark && (s.report.Sources[0].Commit != commit || s.answered.Sub(s.applied) < siteSoak)
		}); n > 0 {
			return fmt.Errorf("%d sites have not soaked %s", n, commit)
		}
		return nil
	})
}

// awaitRelease waits until the hub shows the release in some state, or in any for "", with a commit in its first wave.
func (f *simulatedFleet) awaitRelease(ctx context.Context, word, commit string) (r state.FleetRelease, err error) {
	err = awaitEvery(ctx, time.Second, patience, func() error {
		body, err := f.hub.open(ctx, f.hub.nodes[len(f.hub.nodes)-1], holonv1.FleetPath)
		if err != nil {
			return err
		}
		defer body.Close()
		var fleet struct{ Releases []state.FleetRelease }
		if err := json.NewDecoder(body).Decode(&fleet); err != nil || len(fleet.Releases) != 1 {
			return fmt.Errorf("the hub has the releases %+v: %v", fleet.Releases, err)
		}
		if r = fleet.Releases[0]; word != "" && r.State != word || r.Waves[0].Commit != commit {
			return fmt.Errorf("the release is not %s at %s: %+v", word, commit, r)
		}
		return nil
	})
	return r, err
}
