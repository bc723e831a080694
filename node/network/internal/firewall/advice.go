package firewall

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"holon/node/network"
	"holon/node/network/nft"
)

// adviser words what the probes have found, with the commands that mend it in the firewall that this host seems to have.
type adviser struct {
	services netip.Prefix
	iptables ruleset
	walls    []nft.Wall
}

// topics are the sentences about ports. Those of one topic are mended together.
var topics = []struct {
	uses  []network.PortUse
	words string
}{
	{[]network.PortUse{network.ForNodes}, "other nodes cannot connect to"},
	{[]network.PortUse{network.ForJoins}, "new nodes cannot join at"},
	{[]network.PortUse{network.Listening, network.Published}, "other machines cannot reach"},
}

// portsNamedMax bounds the ports of one sentence. The others are named once these are open.
const portsNamedMax = 12

func (a *adviser) advise(found []blocked) (say []string) {
	var ways, commands []string
	for _, b := range found {
		if b.what != "" {
			ways, commands = append(ways, b.what), append(commands, a.forPods(b.hook)...)
		}
	}
	if len(ways) > 0 {
		say = append(say, a.sentence("it drops packets "+strings.Join(ways, ", "), "To let them pass", commands))
	}
	for _, topic := range topics {
		var ports, commands []string
		for _, b := range found {
			if slices.Contains(topic.uses, b.port.Use) && len(ports) < portsNamedMax {
				ports, commands = append(ports, portName(b.port)), append(commands, a.forPort(b)...)
			}
		}
		if len(ports) > 0 {
			say = append(say, a.sentence(topic.words+" "+strings.Join(distinct(ports), ", "), "To allow that", commands))
		}
	}
	return say
}

func (a *adviser) sentence(what, purpose string, commands []string) string {
	commands = distinct(commands)
	starts := func(prefix string) bool {
		return slices.ContainsFunc(commands, func(c string) bool { return strings.HasPrefix(c, prefix) })
	}
	if starts("firewall-cmd") {
		commands = append(commands, "firewall-cmd --reload")
	}
	if starts("nft") || starts("iptables") {
		purpose += " until the firewall is reloaded"
	}
	return fmt.Sprintf("%s. %s, run as root: %s", what, purpose, strings.Join(commands, "; "))
}

func portName(p network.OpenPort) string {
	return fmt.Sprintf("%d/%s", p.Port, strings.ToLower(p.Protocol))
}

func distinct(all []string) (some []string) {
	for _, s := range all {
		if !slices.Contains(some, s) {
			some = append(some, s)
		}
	}
	return some
}

func (a *adviser) wallsAt(hook nft.Hook) []nft.Wall {
	return slices.DeleteFunc(slices.Clone(a.walls), func(w nft.Wall) bool { return w.Hook != hook })
}

func insert(w nft.Wall, match string) string {
	return fmt.Sprintf("nft insert rule %s %s %s %s accept", w.Family, w.Table, w.Chain, match)
}

// forPods lets pods pass a hook. iptables has holon's own rules, so it is to blame only if nothing else is.
func (a *adviser) forPods(hook nft.Hook) (commands []string) {
	const bridge, tunnel = network.Bridge, network.Tunnel
	// A way is "in" or "out" by a device, to all addresses or to some.
	type way struct{ side, device, to string }
	ways := map[nft.Hook][]way{
		nft.Input:   {{"i", bridge, a.services.String()}},
		nft.Forward: {{"i", bridge, ""}, {"i", tunnel, ""}},
		nft.Output:  {{"o", bridge, ""}, {"o", tunnel, ""}},
	}[hook]
	option := func(name, value string) string {
		if value == "" {
			return ""
		}
		return " " + name + " " + value
	}
	walls, chain := a.wallsAt(hook), strings.ToUpper(string(hook))
	for _, w := range walls {
		if w.Table == "firewalld" {
			commands = append(commands, "firewall-cmd --permanent --zone trusted --add-interface "+bridge+" --add-interface "+tunnel)
			continue
		}
		for _, y := range ways {
			commands = append(commands, insert(w, y.side+"ifname "+y.device+option("ip daddr", y.to)))
		}
		if hook == nft.Forward {
			commands = append(commands, insert(w, "oifname "+bridge+" ct state established,related"))
		}
	}
	if len(walls) > 0 {
		return commands
	}
	for _, y := range ways {
		commands = append(commands, fmt.Sprintf("iptables -I %s -%s %s%s -j ACCEPT", chain, y.side, y.device, option("-d", y.to)))
	}
	if hook == nft.Forward {
		commands = append(commands, "iptables -I FORWARD -o "+bridge+" -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT")
	}
	return commands
}

// forPort opens a port in each firewall that may be in its way.
func (a *adviser) forPort(b blocked) (commands []string) {
	protocol, port, walls := strings.ToLower(b.port.Protocol), b.port.Port, a.wallsAt(b.hook)
	for _, w := range walls {
		switch {
		case w.Table == "firewalld":
			commands = append(commands, "firewall-cmd --permanent --add-port "+portName(b.port))
		case b.hook == nft.Forward:
			commands = append(commands, insert(w, fmt.Sprintf("meta l4proto %s ct status dnat ct original proto-dst %d", protocol, port)))
		default:
			commands = append(commands, insert(w, fmt.Sprintf("%s dport %d", protocol, port)))
		}
	}
	chain := strings.ToUpper(string(b.hook))
	if _, closed := a.iptables.ending(chain); !closed && len(walls) > 0 {
		return commands
	}
	// A host port follows INPUT, unless that admits it already or another firewall has a say there.
	followsInput := b.hook == nft.Input || len(a.wallsAt(nft.Input)) == 0 && !a.admits(b.port)
	switch {
	case followsInput && a.iptables.hasUFW():
		return append(commands, "ufw allow "+portName(b.port))
	case followsInput && b.hook == nft.Input:
		return append(commands, fmt.Sprintf("iptables -I INPUT -p %s --dport %d -j ACCEPT", protocol, port))
	}
	return append(commands, fmt.Sprintf("iptables -I FORWARD -p %s -m conntrack --ctstate DNAT --ctorigdstport %d -j ACCEPT", protocol, port))
}

// admits reports whether INPUT accepts everybody at a port.
func (a *adviser) admits(p network.OpenPort) bool {
	open := walk{port: p}
	open.decide(clients{}, true)
	return slices.Contains(a.iptables.admissions(p), open.rules[0])
}

// mayBlock reports whether the host has a firewall at all.
func (a *adviser) mayBlock() bool {
	return len(a.walls) > 0 || slices.ContainsFunc(builtins, func(chain string) bool {
		_, closed := a.iptables.ending(chain)
		return closed
	})
}
