package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/sitestest"
)

// badDays are what releases take when sites call every 5 s, in seconds. A day on which the hub does wrong is an error.
type badDays struct {
	Good, Failing, Cutting, Dark, Flooded float64
	CallP99, FloodedCallP99               float64 // milliseconds
	FloodCalls, FloodStored               float64
}

const shortInterval = state.UplinkIntervalMin

func (f *simulatedFleet) badDays(ctx context.Context) (d badDays, err error) {
	err = f.calling(ctx, shortInterval, shortInterval, func() error {
		if err := sleep(ctx, 2*shortInterval); err != nil { // until the hub knows the new interval
			return err
		}
		for _, day := range []struct {
			name string
			live func() error
		}{
			{"a failing commit", func() error { return f.halts(ctx, failingCommit, "says: Deployment", &d.Failing) }},
			{"a commit that cuts the uplink", func() error { return f.halts(ctx, cuttingCommit, "has not been heard", &d.Cutting) }},
			{"a good commit", func() error { return f.spreads(ctx, &d.Good, &d.CallP99) }},
			{"a flood", func() error { return f.flooded(ctx, &d) }},
			{"dark sites", func() error { return f.partlyDark(ctx, &d.Dark) }},
		} {
			say("%s", day.name)
			if err := day.live(); err != nil {
				return fmt.Errorf("%s: %w", day.name, err)
			}
		}
		return nil
	})
	return d, err
}

// halts releases a commit that only canaries may get.
func (f *simulatedFleet) halts(ctx context.Context, kind rune, why string, seconds *float64) error {
	began := time.Now()
	commit, err := f.release(ctx, kind)
	if err != nil {
		return err
	}
	r, err := f.awaitRelease(ctx, state.ReleaseHalted, commit)
	if *seconds = time.Since(began).Seconds(); err != nil || !strings.Contains(r.Message, why) {
		return errors.Join(err, fmt.Errorf("the hub says %q", r.Message))
	}
	if err := sleep(ctx, 2*siteSoak+2*shortInterval); err != nil { // time enough for the next wave to get it
		return err
	}
	if n := count(f.sites[canaries:], func(s *simulatedSite) bool { return s.order.Release(tillRelease).Commit == commit }); n > 0 {
		return fmt.Errorf("%d sites beyond the canaries have it", n)
	}
	_, err = f.awaitRelease(ctx, state.ReleaseHalted, commit)
	return err
}

// spreads mends all uplinks, and releases a good commit.
func (f *simulatedFleet) spreads(ctx context.Context, seconds, callP99 *float64) error {
	if _, err := f.calls(); err != nil {
		return err
	}
	began := time.Now()
	commit, err := f.release(ctx, goodCommit)
	if err != nil {
		return err
	}
	// Canaries that came back before the hub has the mend would soak the commit that cut them off.
	if _, err := f.awaitRelease(ctx, "", commit); err != nil {
		return err
	}
	f.darken(func(int) bool { return false })
	if err := f.awaitAll(ctx, commit); err != nil {
		return err
	}
	took, err := f.calls()
	*seconds, *callP99 = time.Since(began).Seconds(), took.quantile(0.99)
	return err
}

// partlyDark takes the uplink of every tenth site, one of which is a canary, in the moment of a release.
func (f *simulatedFleet) partlyDark(ctx context.Context, seconds *float64) error {
	f.darken(func(i int) bool { return i%10 == 9 })
	began := time.Now()
	commit, err := f.release(ctx, goodCommit)
	if err == nil {
		err = f.awaitAll(ctx, commit)
	}
	if *seconds = time.Since(began).Seconds(); err != nil {
		return err
	}
	r, err := f.awaitRelease(ctx, state.SiteCurrent, commit)
	if err != nil {
		return err
	}
	if silent := r.Waves[0].Silent + r.Waves[1].Silent; silent != len(f.sites)/10 {
		return fmt.Errorf("the hub calls %d sites silent: %+v", silent, r)
	}
	f.darken(func(int) bool { return false })
	return f.awaitAll(ctx, commit)
}

// floodPause is between the calls of each caller of a flood, which has one for each kind of call at each node.
const floodPause = 50 * time.Millisecond

// flooded releases a good commit while one site sends all nodes what it should not. No call of another site may fail.
func (f *simulatedFleet) flooded(ctx context.Context, d *badDays) error {
	rogue, err := f.newSite(len(f.sites), f.token.Site, f.token.Seed)
	if err != nil {
		return err
	}
	kinds := []struct {
		report func(n int) string
		code   int // of the refusal, unless it is refused for being too frequent
	}{
		{func(int) string { return `{"versions":["` + strings.Repeat("x", 4*state.SiteReportBytesMax) + `"]}` }, http.StatusRequestEntityTooLarge},
		{func(int) string { return `{"nodes":"three"}` }, http.StatusBadRequest},
		{func(int) string { return `{"problems":[{"summary":"two\nlines"}]}` }, http.StatusBadRequest},
		{func(n int) string { return fmt.Sprintf(`{"nodes":%d}`, n) }, 0},
	}
	codeOf := func(address, report string) (int, error) {
		_, err := rogue.client.Call(ctx, address, rogue.cluster(), []byte(report), true)
		if refused, is := errors.AsType[*sitestest.Refusal](err); is {
			return refused.Code, nil
		}
		return 0, err
	}
	for _, k := range kinds {
		if code, err := codeOf(rogue.address, k.report(0)); err != nil || code != k.code {
			return fmt.Errorf("%.40s got %d, not %d: %v", k.report(0), code, k.code, err)
		}
	}
	flood, stop := context.WithCancel(ctx)
	defer stop()
	callers := len(kinds) * len(f.token.Addresses)
	calls, stored := make([]float64, callers), make([]float64, callers)
	err = parallel(ctx, callers+1, func(ctx context.Context, i int) error {
		if i == callers {
			defer stop()
			return f.spreads(ctx, &d.Flooded, &d.FloodedCallP99)
		}
		k, address := kinds[i%len(kinds)], f.token.Addresses[i/len(kinds)]
		for ; sleep(flood, floodPause) == nil; calls[i]++ {
			switch code, err := codeOf(address, k.report(int(calls[i])*callers+i)); {
			case err != nil || code != k.code && code != http.StatusTooManyRequests:
				return fmt.Errorf("%.40s got %d: %v", k.report(0), code, err)
			case code == 0:
				stored[i]++
			}
		}
		return nil
	})
	for i := range calls {
		d.FloodCalls, d.FloodStored = d.FloodCalls+calls[i], d.FloodStored+stored[i]
	}
	return err
}
