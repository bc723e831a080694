package live

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// openToAll makes a node enforce a policy, and denies nothing.
const openToAll = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: open}
spec: {podSelector: {}, ingress: [{}]}
`

// badDays is a host whose network was recorded before holon ever ran there, and a peer that stays well.
type badDays struct {
	*performer
	host, peer *hosts.Host
	before     []string
}

// TestBadDaysOfAHost: whatever has happened, `holon down` leaves the host's network as it was found.
func TestBadDaysOfAHost(t *testing.T) {
	testenv.Need(t, realNodes)
	d := &badDays{performer: &performer{t: t}}
	t.Cleanup(func() { d.close(t) })
	d.must(d.boot(2))
	d.peer, d.host = d.fabric.Hosts[0], d.fabric.Hosts[1]
	var err error
	d.before, err = d.host.Footprint(t.Context())
	d.must(err)
	d.must(d.fabric.Found(t.Context()))
	_, err = d.peer.Holon(t.Context(), openToAll, "apply", "-f", "-")
	d.must(errors.Join(err, d.pin("apply", d.peer)))
	for _, day := range []struct {
		name string
		live func()
	}{
		{"an ordinary day", d.serves},
		{"the daemon dies under load", d.daemonDies},
		{"daemon and network process die", d.bothDie},
		{"the network process dies last", d.networkDies},
		{"the LAN has the range of Services", d.rangeIsTaken},
	} {
		t.Log(day.name)
		began := time.Now()
		day.live()
		d.must(d.host.Down(t.Context()))
		d.must(d.Until(0, "the host is as it was", d.unchanged))
		t.Logf("the day took %.1f s", time.Since(began).Seconds())
	}
	d.uninstall()
}

func (d *badDays) must(err error) {
	d.t.Helper()
	if err != nil {
		d.fail(err)
	}
}

func (d *badDays) unchanged() error {
	now, err := d.host.Footprint(d.t.Context())
	for _, line := range slices.Concat(d.before, now) {
		switch {
		case !slices.Contains(d.before, line):
			err = errors.Join(err, fmt.Errorf("left behind: %s", line))
		case !slices.Contains(now, line):
			err = errors.Join(err, fmt.Errorf("taken away: %s", line))
		}
	}
	return err
}

func (d *badDays) start() { d.must(d.host.Start(d.t.Context(), "")) }

// uninstall removes a node that has crashed with a pod running.
func (d *badDays) uninstall() {
	ctx := d.t.Context()
	d.start()
	d.serves()
	d.must(errors.Join(d.host.Kill(ctx), d.host.KillNetwork(ctx), d.host.Uninstall(ctx)))
	d.must(d.Until(0, "the host is as it was", d.unchanged))
	if left, err := d.host.Podman(ctx, "", "ps", "--all", "--quiet"); err != nil || strings.TrimSpace(left) != "" {
		d.t.Errorf("containers are left: %q, %v", left, err)
	}
}

// serves waits until a pod of the host uses all of the network.
func (d *badDays) serves() {
	d.must(d.pin("apply", d.host))
	d.must(d.Until(answeredWithin, "the host's pod reaches the peer's", func() error { return d.reaches(d.host, d.peer) }))
	if d.unchanged() == nil {
		d.t.Fatal("a node with a pod leaves no footprint: the comparison is blind")
	}
}

// askOften asks an address for pages, each over a new connection, and fails with the first that is missing.
const askOften = `for ((i = 0; i < %d; i++)); do
  exec 3<>/dev/tcp/%s/80 && printf 'GET / HTTP/1.0\r\n\r\n' >&3 && read -r -N 12 status <&3 && [[ $status == *200 ]] || exit 1
done`

// daemonDies has clients of the host ask for a pod of the peer while the host's daemon is killed and started again.
func (d *badDays) daemonDies() {
	const batch, askers = 250, 2
	ctx := d.t.Context()
	d.start()
	d.serves()
	address, err := d.host.Holon(ctx, "", "get", "service", "on-"+d.peer.Name, "-o", "jsonpath={.spec.clusterIP}")
	d.must(err)
	var asked atomic.Int64
	var over atomic.Bool
	ask := func() error {
		_, err := d.host.Enter(ctx, "", "bash", "-c", fmt.Sprintf(askOften, batch, strings.TrimSpace(address)))
		asked.Add(batch)
		return err
	}
	failed := make(chan error, 1)
	go func() {
		failed <- hosts.Each(slices.Repeat([]*hosts.Host{d.host}, askers), func(*hosts.Host) (err error) {
			for err == nil && (asked.Load() < requests || !over.Load()) {
				err = ask()
			}
			return err
		})
	}()
	err = errors.Join(ask(), d.host.Kill(ctx), d.misses(d.peer, d.host), ask(), d.host.Start(ctx, ""),
		d.Until(0, "the daemon is back", func() error { return d.allReady(2) }), ask())
	over.Store(true)
	d.must(errors.Join(err, <-failed))
	d.t.Logf("none of %d requests failed", asked.Load())
}

// misses waits until one host has noticed that another is gone.
func (d *badDays) misses(h, gone *hosts.Host) error {
	return d.Until(0, h.Name+" misses "+gone.Name, func() error {
		out, err := h.Holon(d.t.Context(), "", "get", "node", gone.Name)
		if strings.Contains(out, " Ready ") {
			return errors.New(out)
		}
		return err
	})
}

func (d *badDays) bothDie() {
	d.start()
	d.serves()
	d.must(errors.Join(d.host.Kill(d.t.Context()), d.host.KillNetwork(d.t.Context())))
	d.start()
	d.serves()
}

// networkDies leaves the daemon no time to notice before it is taken down.
func (d *badDays) networkDies() {
	_, err := d.peer.Holon(d.t.Context(), "", "delete", "daemonset", "on-"+d.host.Name)
	d.must(err)
	d.start()
	d.must(d.Until(0, "the daemon is back", func() error { return d.allReady(2) }))
	d.must(d.host.KillNetwork(d.t.Context()))
}

// rangeIsTaken has the host crash, and come back in a LAN that uses the range: what was left of it has to go.
func (d *badDays) rangeIsTaken() {
	const lan = "10.96.5.0/24"
	ctx := d.t.Context()
	d.start()
	d.must(errors.Join(d.host.Kill(ctx), d.host.KillNetwork(ctx)))
	_, err := d.host.Enter(ctx, "", "ip", "route", "add", lan, "dev", "eth0")
	d.must(err)
	d.start()
	d.must(d.Until(0, "the status names the LAN and the way out", func() error {
		status, _ := d.host.Holon(ctx, "", "status")
		if !strings.Contains(status, lan+" on eth0") || !strings.Contains(status, "--service-range") {
			return fmt.Errorf("the status does not name the LAN and the way out:\n%s", status)
		}
		if nodes, _ := d.host.Holon(ctx, "", "get", "nodes", "-o", "yaml"); !strings.Contains(nodes, "node.kubernetes.io/network-unavailable") {
			return fmt.Errorf("the node would get pods:\n%s", nodes)
		}
		return nil
	}))
	_, err = d.host.Enter(ctx, "", "ip", "route", "del", lan)
	d.must(err)
}
