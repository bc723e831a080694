package agent

import (
	"fmt"
	"net/netip"
	"slices"

	"holon/node/network"
	"holon/node/network/nft"
	"holon/node/network/route"
)

// lasting is an agent's part in the lasting addresses of Compose services.
type lasting struct {
	known network.Services
	table nft.Lasting
	err   error // of the last write
}

// applyLasting takes an update over. Where the kernel cannot serve an address, the name leads to the pods themselves.
func (p *path) applyLasting(u *network.Update) []network.Problem {
	p.lasting.known.Learn(u)
	p.translate()
	if p.lasting.err == nil {
		return nil
	}
	return []network.Problem{{Text: fmt.Sprintf("the names of Compose services lead to addresses that do not outlast their containers: %v", p.lasting.err)}}
}

// translate writes the table, and makes the kernel forget the flows that still go to a pod which is no longer behind their address.
// A client that keeps sending datagrams from one port, or repeats a SYN, would never reach the next pod otherwise.
func (p *path) translate() {
	l, services := &p.lasting, p.lasting.known
	if p.doors.lacks != nil { // that has a report of its own
		services = nil
	}
	var changed bool
	if changed, l.err = l.table.Apply(p.place, services); !changed {
		return
	}
	err := route.Forget(func(f route.Flow) bool {
		pods, lasts := l.table.Pods()[f.Called.Addr()]
		return lasts && (f.UDP || f.Opening) && !slices.Contains(pods, f.Reached.Addr())
	})
	if err != nil {
		p.cfg.Log.Warn("some clients of Compose services may have to connect again", "error", err)
	}
}

// promised lists the addresses that the name server may give out. Behind a firewall that drops forwarded packets by default, a pod's
// own address is the safer answer. The table stays all the same, for the clients that have asked before.
func (p *path) promised() map[netip.Addr][]netip.Addr {
	if p.fast.Blocked() {
		return nil
	}
	return p.lasting.table.Pods()
}

// keepLasting restores the table after a flush, also while there is no daemon.
func (p *path) keepLasting(socket *control) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if (p.lasting.err != nil || !p.lasting.table.Intact()) && socket.inCharge() {
		p.translate()
	}
}
