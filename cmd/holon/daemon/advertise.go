package daemon

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"holon/cmd/holon/term"
	"holon/p2p/libp2p"
)

// checkAdvertise brings --advertise into its usual spelling.
func (o *options) checkAdvertise() error {
	if o.advertise == "" {
		return nil
	}
	host, err := libp2p.ParseAdvertised(o.advertise)
	switch {
	case err != nil:
		return term.Usagef("--advertise %q %v", o.advertise, err)
	case o.local():
		return term.Usagef("--advertise has no effect while --listen has only loopback addresses")
	}
	o.advertise = host
	return nil
}

// advertisedServer is the URL of this node's API for other sites; empty if there is none.
func (d *daemon) advertisedServer() string {
	_, port, err := net.SplitHostPort(d.api.Addr().String())
	if err != nil || d.options.advertise == "" || d.loopbackOnly(d.server()) {
		return ""
	}
	return "https://" + net.JoinHostPort(d.options.advertise, port)
}

// printForwards says what the router has to do for a node that advertises it. Older nodes have ports that nobody could guess.
func (d *daemon) printForwards(ports []string) {
	if d.options.advertise == "" {
		return
	}
	if d.place.Pods.IsValid() {
		tunnel := cmp.Or(d.options.tunnelPort, tunnelPort)
		ports = append(ports, fmt.Sprint(tunnel, "/tcp"), fmt.Sprint(tunnel, "/udp"))
	}
	slices.Sort(ports)
	api := ""
	if _, port, err := net.SplitHostPort(d.options.apiListen); err == nil {
		api = fmt.Sprintf(", and %s/tcp for kubectl", port)
	}
	d.printf("advertising %s, which must forward these ports to this machine: %s%s", d.options.advertise, strings.Join(ports, ", "), api)
}
