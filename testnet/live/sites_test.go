package live

import (
	"errors"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

const siteName = "shop.example"

// TestHostsBehindRouters has no host with a public address. n1 and n2 share a router without hairpin NAT, which forwards
// holon's ports to n1. n3 and n4 are each behind a cone NAT of their own.
func TestHostsBehindRouters(t *testing.T) {
	testenv.Need(t, realNodes)
	p := &performer{t: t}
	t.Cleanup(func() { p.close(t) })
	if err := p.sites(); err != nil {
		p.fail(err)
	}
}

func (p *performer) sites() error {
	if err := p.boot(4); err != nil {
		return err
	}
	ctx, all := p.t.Context(), p.fabric.Hosts
	shop, till, a, b := all[0], all[1], all[2], all[3]
	shop.Advertise = siteName
	publish := func() error {
		return hosts.Each(all, func(h *hosts.Host) error { return h.Resolve(ctx, siteName, shop.Address()) })
	}
	both := func(x, y *hosts.Host) func() error {
		return func() error { return errors.Join(p.reaches(x, y), p.reaches(y, x)) }
	}
	until := func(what string, look func() error) error { return p.Until(patience, what, look) }
	steps := []func() error{
		func() error { return shop.Behind(ctx, hosts.Router{Cone: true, Forward: "6443, 6473-6475"}) },
		func() error {
			return errors.Join(till.Beside(ctx, shop), a.Behind(ctx, hosts.Router{Cone: true}), b.Behind(ctx, hosts.Router{Cone: true}), publish())
		},
		func() error { return p.fabric.Found(ctx) },
		func() error {
			return until("a hole is punched", func() error {
				if p.holes(a, b) == 0 {
					return errors.New("n3 has not said so of n4")
				}
				return nil
			})
		},
		func() error { return p.pin("apply", shop, till, a, b) },
		func() error { return until("pods reach each other through the forward", both(shop, a)) },
		func() error { return until("pods reach each other on the LAN", both(shop, till)) },
		func() error { return p.apiThroughForward(shop, a) },
		func() error { return p.fabric.Partition(ctx, []string{a.Name, b.Name}) },
		func() error { return until("pods reach each other without any relay", both(a, b)) },
	}
	if testenv.Long() {
		steps = append(steps,
			func() error { return errors.Join(shop.Redial(ctx), p.fabric.Partition(ctx), publish()) },
			func() error { return until("pods follow the name to the router's new address", both(shop, a)) },
		)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// apiThroughForward uses both kubeconfigs of a member from another site, which checks the certificate and the Host header too.
func (p *performer) apiThroughForward(member, from *hosts.Host) error {
	ctx := p.t.Context()
	if _, err := from.HolonAs(ctx, member, "--context", member.Name+".advertised", "get", "nodes"); err != nil {
		return err
	}
	config, err := member.Holon(ctx, "", "kubeconfig")
	if err != nil {
		return err
	}
	if !strings.Contains(config, "current-context: "+member.Name+".advertised") { // holon would find it anyway, but not kubectl
		return errors.New("the current context of holon kubeconfig does not lead to " + siteName)
	}
	_, err = from.Enter(ctx, config, "sh", "-ec", `cat >/run/kubeconfig; "$0" --kubeconfig /run/kubeconfig get nodes`, holonProgram)
	return err
}
