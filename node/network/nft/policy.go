package nft

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"

	"github.com/google/nftables"

	"holon/node/network"
)

// Policies has the kernel enforce NetworkPolicies for the pods of a node. There is a table only while one of them is
// isolated. The zero value leaves a predecessor's table as it is. It is used by one goroutine at a time.
type Policies struct {
	want    filter
	pending bool   // the kernel does not have it yet
	stamp   string // see filter.write
}

// Apply replaces what is enforced. services is where the node listens for Services.
func (p *Policies) Apply(policy *network.Policy, services netip.Prefix) error {
	if next := filterFor(policy, services); !reflect.DeepEqual(next, p.want) {
		p.want, p.pending = next, true
	}
	return p.Repair()
}

// Repair writes the table if that has failed before, or if the reload of a firewall has flushed or replaced it.
func (p *Policies) Repair() (err error) {
	switch {
	case len(p.want.pods) > 0 && (p.pending || !p.intact()):
		p.stamp = fmt.Sprintf("stamp-%08x", rand.Uint32())
		if err = p.want.write(p.stamp); err != nil {
			first, _, _ := strings.Cut(err.Error(), "\n") // the kernel answers each message
			err = fmt.Errorf("write the nftables table %s: %s", policyTable(p.want.services).Name, first)
		}
	case p.pending:
		err = RemovePolicies(p.want.services)
	}
	p.pending = err != nil
	return err
}

func (p *Policies) intact() bool {
	var c nftables.Conn
	rules, err := c.GetRules(policyTable(p.want.services), &nftables.Chain{Name: p.stamp})
	return err == nil && len(rules) > 0
}

// RemovePolicies removes the table of the node that listens in a range, if there is one.
func RemovePolicies(services netip.Prefix) error {
	if t := policyTable(services); hasTable(t) {
		return removeTable(t)
	}
	return nil
}

// policyTable is named after the range, which tells the nodes of one host apart.
func policyTable(services netip.Prefix) *nftables.Table {
	return &nftables.Table{Family: nftables.TableFamilyINet, Name: "holon-policy-" + services.Addr().String()}
}

// bridgesOf names the devices of this host in whose networks the pods are.
func bridgesOf(pods []network.Pod) (names []string, err error) {
	all, err := net.Interfaces()
	for _, device := range all {
		addresses, err := device.Addrs()
		if err != nil {
			return nil, err
		}
		for _, a := range addresses {
			within, err := netip.ParsePrefix(a.String())
			if err == nil && slices.ContainsFunc(pods, func(p network.Pod) bool { return within.Contains(p.Address) }) {
				names = append(names, device.Name)
			}
		}
	}
	return names, err
}

// CanEnforce says what this host lacks to enforce NetworkPolicies. holon leaves these settings to the operator, because
// they also put the host's firewall between the machines on all other bridges.
func CanEnforce() error {
	for _, name := range []string{"bridge-nf-call-iptables", "bridge-nf-call-ip6tables"} {
		switch value, err := os.ReadFile("/proc/sys/net/bridge/" + name); {
		case errors.Is(err, fs.ErrNotExist):
			return errors.New("its kernel does not filter bridges; run 'modprobe br_netfilter' there")
		case err != nil:
			return err
		case strings.TrimSpace(string(value)) == "0":
			return fmt.Errorf("its kernel does not filter bridges; run 'sysctl net.bridge.%s=1' there", name)
		}
	}
	var c nftables.Conn
	if _, err := c.ListTables(); err != nil {
		return fmt.Errorf("it cannot use nftables: %w", err)
	}
	return nil
}
