package host

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"holon/node/core"
	"holon/runtime"
)

// mute is a runtime that does not describe itself.
type mute struct {
	runtime.Runtime
	why error
}

func (m mute) Info(context.Context) (runtime.Info, error) {
	return runtime.Info{}, &runtime.Error{Kind: runtime.Unavailable, Err: m.why}
}

// A node whose runtime is unavailable loses its pods to others. One that is only slow must not.
func TestASlowRuntimeIsNotUnavailable(t *testing.T) {
	for why, unavailable := range map[error]bool{runtime.ErrSlow: false, errors.New("no socket"): true} {
		n := monitorOf(mute{why: why}, nil)
		if h := n.lookAtHost(t.Context()); (h.RuntimeError != "") != unavailable {
			t.Errorf("%v: the runtime's error is %q", why, h.RuntimeError)
		}
	}
}

func monitorOf(rt runtime.Runtime, tell func(context.Context, core.Event) bool) *Monitor {
	return NewMonitor(MonitorConfig{Runtime: rt, Spare: func(...string) core.Spare { return core.Spare{} }, DiskError: func() string { return "" }, Tell: tell})
}

func TestAnUpdateIsReportedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reports := make(chan string, 8)
		m := monitorOf(mute{why: runtime.ErrSlow}, func(_ context.Context, ev core.Event) bool {
			reports <- ev.(core.HostChanged).Host.Server
			return true
		})
		m.Update(func(h *core.Host) { h.Server = "a" })
		go m.Run(t.Context())
		synctest.Wait()
		m.Update(func(h *core.Host) { h.Server = "b" })
		synctest.Wait()
		if len(reports) != 2 || <-reports != "a" || <-reports != "b" {
			t.Error("want one report for each update")
		}
	})
}
