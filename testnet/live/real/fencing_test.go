package real

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// In seconds, as the diary has them.
const (
	term         = 10  // of the lease in testdata/fenced.yaml
	restartsTerm = 120 // to which a daemon lengthens its leases before it stops
)

// fencing is a cluster with one pod that must run at most once.
type fencing struct {
	*site
	diary
}

func newFencing(t *testing.T, nodes int) *fencing {
	testenv.Need(t, realHosts)
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		t.Fatalf("%v; 'make deps' installs it", err)
	}
	f := &fencing{site: newSiteOf(t, hosts.Config{Hosts: nodes, Images: map[string]string{"localhost/busybox:static": busybox}})}
	file, err := os.Create(filepath.Join(f.dir, "lines"))
	f.check(err)
	t.Cleanup(func() { file.Close() })
	f.lines = bufio.NewReader(file)
	f.must("found a cluster", f.fabric.Found)
	return f
}

func (f *fencing) deploy() {
	manifest, err := os.ReadFile("testdata/fenced.yaml")
	f.check(err)
	_, err = f.nodes[0].Holon(f.t.Context(), strings.ReplaceAll(string(manifest), "DIARY", f.dir), "apply", "-f", "-")
	f.check(err)
}

// await follows the diary until look finds nothing missing.
func (f *fencing) await(what string, look func() error) {
	f.t.Helper()
	testenv.Within(f.t, patience, what, func() error {
		f.check(f.catchUp())
		if err := look(); err != nil {
			return fmt.Errorf("%w; the latest run is %+v, and it is %.2f", err, f.latest(), f.now())
		}
		return nil
	})
}

// now is the time as the pod reads it.
func (f *fencing) now() (seconds float64) {
	text, err := os.ReadFile("/proc/uptime")
	f.check(err)
	_, err = fmt.Sscan(string(text), &seconds)
	f.check(err)
	return seconds
}

// settle waits until the pod runs and all nodes agree where, and returns that host.
func (f *fencing) settle() *hosts.Host {
	f.t.Helper()
	var since float64
	f.await("the pod has settled", func() error {
		run := f.latest()
		for _, h := range f.nodes {
			pods, err := h.Holon(f.t.Context(), "", "get", "pods", "-o", "jsonpath={range .items[*]}{.spec.nodeName} {.status.containerStatuses[0].ready};{end}")
			if err != nil || strings.TrimSpace(pods) != run.node+" true;" {
				since = 0
				return fmt.Errorf("%s shows the pods %q: %v", h.Name, pods, err)
			}
		}
		if since = cmp.Or(since, f.now()); run.last < since {
			return fmt.Errorf("it has not written since %.2f", since)
		}
		return nil
	})
	holder, err := f.fabric.Host(f.latest().node)
	f.check(err)
	return holder
}

// awaitVoters waits until every node knows that all three vote.
func (f *fencing) awaitVoters() {
	for _, h := range f.nodes {
		f.await(h.Name+" knows all voters", func() error {
			var quorum struct{ Voters, Next []any }
			out, err := h.Holon(f.t.Context(), "", "quorum", "-o", "json")
			if err == nil && (json.Unmarshal([]byte(out), &quorum) != nil || len(quorum.Voters) != len(f.nodes) || len(quorum.Next) > 0) {
				return errors.New(out)
			}
			return err
		})
	}
}

// hostFault keeps a host from renewing its leases.
type hostFault struct {
	name        string
	cause, mend func(*hosts.Host, context.Context) error
}

var hostFaults = []hostFault{
	{"cut", (*hosts.Host).LinkDown, (*hosts.Host).LinkUp},
	{"power cut", (*hosts.Host).PowerCut, func(h *hosts.Host, ctx context.Context) error { return h.Start(ctx, "") }},
	{"SIGSTOP", func(h *hosts.Host, _ context.Context) error { return h.Pause() }, func(h *hosts.Host, _ context.Context) error { return h.Resume() }},
}

// failOver strikes the host of the pod, and returns the seconds until the pod ran on another.
func (f *fencing) failOver(holder *hosts.Host, fault hostFault) (took float64) {
	f.t.Helper()
	before, began := len(f.stints), f.now()
	f.check(fault.cause(holder, f.t.Context()))
	f.await("the pod runs again after a "+fault.name+" of "+holder.Name, func() error {
		for _, s := range f.stints[before:] {
			// An old run that is still there gets the time to show itself.
			if took = s.first - began; s.node != holder.Name && s.last > s.first+0.5 {
				return nil
			}
		}
		return errors.New("it is not on another host")
	})
	f.check(fault.mend(holder, f.t.Context()))
	return took
}

// outlivesRestart stops a daemon for longer than the term, starts it again, and fails if that ends the run.
func (f *fencing) outlivesRestart(h *hosts.Host) {
	f.t.Helper()
	run := f.latest()
	goesOn := func(what string, seconds float64) {
		f.t.Helper()
		until := f.now() + seconds
		f.await("the pod goes on "+what, func() error {
			if f.latest().id != run.id {
				f.t.Fatalf("%+v has taken the place of %+v %s", f.latest(), f.stints[len(f.stints)-2], what)
			}
			if f.latest().last < until {
				return fmt.Errorf("it has not written at %.2f", until)
			}
			return nil
		})
	}
	f.must("stop the daemon of "+h.Name, h.Stop)
	goesOn("without the daemon of "+h.Name, term+2)
	f.must("start it again", func(ctx context.Context) error { return h.Start(ctx, "") })
	if goesOn("with the new daemon", term+2); testenv.Long() {
		goesOn("after the lengthened lease", restartsTerm)
	}
}

func median(all []float64) float64 {
	all = slices.Sorted(slices.Values(all))
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}

// TestAFencedPodNeverRunsTwice logs each round with all that it has checked so far, so a run that is ended early still tells something.
func TestAFencedPodNeverRunsTwice(t *testing.T) {
	t.Parallel()
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("HOLON_TEST_FAULTS"), strconv.Itoa(len(hostFaults))))
	if err != nil {
		t.Fatalf("HOLON_TEST_FAULTS: %v", err)
	}
	f := newFencing(t, 3)
	f.awaitVoters()
	f.deploy()
	holder := f.settle()
	var all []float64
	byKind := map[string][]float64{}
	for round := range rounds {
		fault, struck := hostFaults[round%len(hostFaults)], holder
		took := f.failOver(struck, fault)
		holder = f.settle()
		all, byKind[fault.name] = append(all, took), append(byKind[fault.name], took)
		t.Logf("%d of %d: %s of %s, ran again after %.1f s; so far no overlap in %d runs, fence %d, median %.1f s, longest %.1f s",
			round+1, rounds, fault.name, struck.Name, took, len(f.stints), f.latest().fence, median(all), slices.Max(all))
	}
	for _, fault := range hostFaults {
		if took := byKind[fault.name]; len(took) > 0 {
			t.Logf("%s: median %.1f s of %d, from %.1f to %.1f s", fault.name, median(took), len(took), slices.Min(took), slices.Max(took))
		}
	}
	f.outlivesRestart(holder)
}

// With two nodes only the first one votes, so nobody can renew a lease while its daemon is away.
func TestAFencedPodOutlivesARestartOfTheOnlyVoter(t *testing.T) {
	t.Parallel()
	f := newFencing(t, 2)
	voter := f.nodes[0]
	f.run(voter, "cordon", voter.Name)
	f.deploy()
	if f.settle() == voter {
		t.Fatal("the pod runs on the cordoned node")
	}
	f.outlivesRestart(voter)
}
