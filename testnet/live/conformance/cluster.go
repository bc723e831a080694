package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"holon/testnet/live/hosts"
)

const (
	nodes = 3
	// How long the node of -cuts has power, and how long it has none.
	poweredFor, darkFor = 2 * time.Minute, 45 * time.Second
)

// registries has the suite look for all of its images where images.sh has put them. The hosts have no way out.
const registries = `promoterE2eRegistry: localhost/e2e
buildImageRegistry: localhost/e2e
gcRegistry: localhost/e2e
gcEtcdRegistry: localhost/e2e
sigStorageRegistry: localhost/e2e
privateRegistry: localhost/private
invalidRegistry: localhost/invalid
`

// run founds a cluster, and runs the part's tests from one more host on its wire.
func (p part) run(ctx context.Context, o *options) (_ []result, err error) {
	dir, err := os.MkdirTemp("", "conformance")
	if err != nil {
		return nil, err
	}
	store, err := filepath.EvalSymlinks(filepath.Join(o.bin, "_suite-images", "store"))
	if err != nil {
		return nil, err
	}
	members := nodes
	if o.cuts {
		members++
	}
	fabric, err := hosts.New(ctx, hosts.Config{
		Dir: dir, Holon: filepath.Join(o.bin, "holon"), Hosts: members + 1, ImageStore: store,
	})
	if err != nil {
		return nil, err
	}
	at, cluster, client := filepath.Join(o.out, p.name), fabric.Hosts[:members], fabric.Hosts[members]
	defer func() { err = errors.Join(err, keepLogs(at, cluster), fabric.Close(context.WithoutCancel(ctx))) }()
	if err := errors.Join(found(ctx, cluster), os.RemoveAll(at+".json"), os.WriteFile(at+".yaml", []byte(registries), 0o644)); err != nil {
		return nil, err
	}
	var beside sync.WaitGroup
	defer beside.Wait()
	ctx, done := context.WithCancel(ctx)
	defer done()
	target := []string{"--kubeconfig", filepath.Join(cluster[0].DataDir(), "kubeconfig"), "--context", cluster[0].Name}
	if o.spread {
		if target, err = spreadOver(ctx, &beside, client, cluster[:nodes], at); err != nil {
			return nil, err
		}
	}
	if o.cuts {
		beside.Go(func() { cutNowAndThen(ctx, cluster[nodes]) })
	}
	ended := client.Run(ctx, append(p.command(o, at), target...)...) // which fails if any test does
	results, err := readReport(at + ".json")
	if err != nil {
		return nil, fmt.Errorf("%s: %w; see %s.log", p.name, errors.Join(ended, err), at)
	}
	return results, nil
}

func found(ctx context.Context, cluster []*hosts.Host) error {
	if err := cluster[0].Start(ctx, ""); err != nil {
		return err
	}
	token, err := cluster[0].Token(ctx, len(cluster)-1)
	if err != nil {
		return err
	}
	return hosts.Each(cluster[1:], func(h *hosts.Host) error { return h.Start(ctx, token) })
}

// command runs the suite, with its log and report at a path.
func (p part) command(o *options, at string) []string {
	procs, suite := o.procs, filepath.Join(o.bin, "_suite")
	if p.serial {
		procs = 1
	}
	return []string{
		"sh", "-c", `cd "$(dirname "$0")" && exec "$@" >"$0.log" 2>&1`, at, "env", "KUBE_TEST_REPO_LIST=" + at + ".yaml",
		filepath.Join(suite, "ginkgo"), "--procs", strconv.Itoa(procs), "-v", "--no-color", "--silence-skips", "--grace-period", "5s", "--timeout", "4h",
		"--label-filter", p.filter, "--focus", cmp.Or(o.focus, "."), "--json-report", at + ".json", filepath.Join(suite, "suite.test"), "--",
		"--provider", "skeleton", "--kubectl-path", filepath.Join(o.bin, "kubectl"), "--dump-logs-on-failure=false", "--disable-log-dump",
		"--allowed-not-ready-nodes", map[bool]string{false: "0", true: "1"}[o.cuts], "--limit", o.limit.String(),
	}
}

func cutNowAndThen(ctx context.Context, h *hosts.Host) {
	after := func(wait time.Duration, do func(context.Context) error) {
		select {
		case <-ctx.Done():
		case <-time.After(wait):
			if err := do(context.WithoutCancel(ctx)); err != nil {
				fmt.Fprintf(os.Stderr, "conformance: %s: %v\n", h.Name, err)
			}
		}
	}
	for ctx.Err() == nil {
		after(poweredFor, h.PowerCut)
		after(darkFor, func(ctx context.Context) error { return h.Start(ctx, "") })
	}
}

func keepLogs(at string, cluster []*hosts.Host) (err error) {
	for _, h := range cluster {
		log, failed := os.ReadFile(filepath.Join(h.DataDir(), "..", "daemon.log"))
		err = errors.Join(err, failed, os.WriteFile(at+"-"+h.Name+".log", log, 0o644))
	}
	return err
}
