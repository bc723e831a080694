package agent

import (
	"holon/node/network"
	"holon/node/network/nft"
)

// CanEnforce says what this host lacks to enforce NetworkPolicies. Any goroutine may call it.
func (*Client) CanEnforce() error { return nft.CanEnforce() }

// enforce has the kernel follow an update. p.mu is held.
func (p *path) enforce(u *network.Update) []network.Problem {
	var err error
	if u.Policy == nil {
		err = p.filter.Repair()
	} else {
		p.policy = u.Policy
		err = p.filter.Apply(u.Policy, u.Place.Local)
	}
	if err != nil {
		return []network.Problem{{Policy: true, Text: err.Error()}}
	}
	return nil
}

// keepEnforcing restores the table after a flush, also while there is no daemon.
func (p *path) keepEnforcing() {
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.filter.Repair() // the answer to the next update tells
}

// stopEnforcing removes the table of the present range. p.mu is held.
func (p *path) stopEnforcing() {
	p.filter = nft.Policies{}
	if err := nft.RemovePolicies(p.place.Local); err != nil {
		p.cfg.Log.Warn("the kernel goes on enforcing NetworkPolicies", "error", err)
	}
}
