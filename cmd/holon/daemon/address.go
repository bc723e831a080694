package daemon

import (
	"context"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/validation"

	"holon/p2p/hostaddr"
)

const (
	addressInterval = 2 * time.Second // as the mesh looks
	maxAddresses    = 100             // in the certificate; a host with more has them of container engines
)

// fallbackAddress is that of a host that has none and never had one here.
const fallbackAddress = "127.0.0.1"

// addresses is where this host is reached.
type addresses struct {
	hostIP string   // the node's own address: in its Node object, and of pods in the host's network
	all    []string // those that the host has now, the best known one first
}

// update gives the addresses after another look at the host. With given, --host-ip, the node's own
// address is that one. Else it stays as it is while there is no other one, as with a pulled
// cable; the network of a container engine is never where a node is.
func (p addresses) update(given string, host []hostaddr.Address) addresses {
	now := addresses{hostIP: given}
	if given != "" {
		now.all = []string{given}
	}
	for _, a := range host[:min(len(host), maxAddresses)] {
		if now.hostIP == "" && !a.Inner {
			now.hostIP = a.String()
		}
		if a.String() != given {
			now.all = append(now.all, a.String())
		}
	}
	if now.hostIP == "" {
		now.hostIP = p.hostIP
	}
	if now.hostIP == "" {
		now.hostIP = fallbackAddress
	}
	return now
}

func (p addresses) equal(o addresses) bool { return p.hostIP == o.hostIP && slices.Equal(p.all, o.all) }

// readAddresses finds out where this host is reached now.
func (d *daemon) readAddresses() addresses {
	before := d.addresses.Load()
	if before == nil {
		before = &addresses{}
	}
	host, err := hostaddr.Look()
	if err != nil {
		d.log.Warn("cannot read the addresses of this host", "error", err)
		if before.hostIP != "" {
			return *before
		}
	}
	return before.update(d.options.hostIP, host)
}

// hostIP is the node's own address.
func (d *daemon) hostIP() string {
	p := d.addresses.Load()
	if p == nil {
		found := d.readAddresses()
		p = &found
		d.addresses.Store(p)
	}
	return p.hostIP
}

// server is the URL of the API for other machines.
func (d *daemon) server() string {
	host, port, err := net.SplitHostPort(d.api.Addr().String())
	if err != nil {
		return ""
	}
	if ip := net.ParseIP(host); ip == nil || ip.IsUnspecified() {
		host = d.hostIP()
	}
	return "https://" + net.JoinHostPort(host, port)
}

// loopbackOnly reports whether a URL leads nowhere but to this host. Nodes that were given a
// loopback address are all on one host, as in a test network.
func (d *daemon) loopbackOnly(server string) bool {
	loopback := func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err == nil && ip.IsLoopback()
	}
	host, _, err := net.SplitHostPort(strings.TrimPrefix(server, "https://"))
	return err == nil && loopback(host) && !loopback(d.options.hostIP)
}

// publishAddresses lets the node and its peers know where it is.
func (d *daemon) publishAddresses() {
	p, server := d.addresses.Load(), d.server()
	if d.loopbackOnly(server) {
		server = ""
	}
	d.node.SetAddresses(p.hostIP, p.all)
	d.node.SetServer(server)
	d.node.SetAPI(d.apiHere())
}

// apiHere is where this host reaches the API, whatever becomes of its network.
func (d *daemon) apiHere() netip.AddrPort {
	at, err := netip.ParseAddrPort(d.api.Addr().String())
	if err == nil && at.Addr().IsUnspecified() {
		at = netip.AddrPortFrom(netip.MustParseAddr(fallbackAddress), at.Port())
	}
	return at
}

// listenBesideAPI opens another port at the addresses that the owner has chosen for the API.
func (d *daemon) listenBesideAPI(port string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(d.options.apiListen)
	if err != nil {
		return nil, err
	}
	return net.Listen("tcp", net.JoinHostPort(host, port))
}

// printServer tells the person at the terminal where the API is.
func (d *daemon) printServer(how string) {
	if server := d.server(); d.loopbackOnly(server) {
		d.printf("%s %s, but other machines cannot reach its API; on this machine it is %s", d.identity.Name, how, server)
	} else {
		d.printf("%s %s: %s", d.identity.Name, how, server)
	}
}

// followAddresses has the certificate, the kubeconfig and the node follow the addresses of
// the host until ctx ends.
func (d *daemon) followAddresses(ctx context.Context) {
	look := time.NewTicker(addressInterval)
	defer look.Stop()
	changes := hostaddr.Watch()
	defer changes.Close()
	cluster := follower{daemon: d}
	for {
		select {
		case <-ctx.Done():
			return
		case _, open := <-cluster.poolChanges(ctx):
			cluster.poolsChanged(open)
			continue
		case <-look.C:
			cluster.follow()
		}
		if !changes.Any() {
			continue
		}
		before, now := d.addresses.Load(), d.readAddresses()
		if now.equal(*before) {
			continue
		}
		// First the certificate: who is told of an address uses it at once.
		if err := d.api.SetHosts(d.certificateHosts(now)); err != nil {
			d.log.Error("cannot make a certificate for the new addresses of this host; will retry", "addresses", now.all, "error", err)
			changes.Again()
			continue
		}
		d.log.Info("the addresses of this host changed", "node", now.hostIP, "all", now.all)
		d.addresses.Store(&now)
		d.publishAddresses()
		if now.hostIP == before.hostIP {
			continue
		}
		if err := d.writeKubeconfig(); err != nil {
			d.log.Error("cannot update the kubeconfig, which still has the old address of this host", "error", err)
		}
		d.printServer("has a new address")
	}
}

// serviceNames are those by which pods may call the API.
var serviceNames = []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc", "kubernetes.default.svc.cluster.local"}

// certificateHosts are where the API may be called besides loopback.
func (d *daemon) certificateHosts(p addresses) []string {
	hosts := append([]string{d.identity.Name, p.hostIP, d.options.advertise}, p.all...)
	machine, _ := os.Hostname() // avahi answers for it
	machine, _, _ = strings.Cut(strings.ToLower(machine), ".")
	for _, name := range []string{d.identity.Name, machine} {
		if validation.IsDNS1123Label(name) == nil {
			hosts = append(hosts, name+".local")
		}
	}
	if api := d.place.API(); api.IsValid() {
		hosts = append(append(hosts, api.String(), d.place.Here(api).String()), serviceNames...)
	}
	for _, a := range d.node.FloatingAddresses() {
		hosts = append(hosts, a.String())
	}
	return hosts
}
