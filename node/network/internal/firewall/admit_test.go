package firewall

import (
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"holon/node/network"
)

func TestAHostPortFollowsInput(t *testing.T) {
	const closed, open = "-P INPUT DROP\n", "-P INPUT ACCEPT\n"
	for name, c := range map[string]struct {
		listing string
		want    []string
	}{
		"no firewall but Docker's": {open, []string{"-j ACCEPT"}},
		"nothing allowed":          {closed, nil},
		"another port or protocol": {closed + "-A INPUT -p tcp -m tcp --dport 81 -j ACCEPT\n-A INPUT -p udp -m udp --dport 80 -j ACCEPT", nil},
		"a list and a range":       {closed + "-A INPUT -p tcp -m multiport --dports 22,70:90 -j ACCEPT", []string{"-j ACCEPT"}},
		"all ports but this":       {closed + "-A INPUT -p tcp -m tcp ! --dport 80 -j ACCEPT", nil},
		"replies and loopback":     {closed + "-A INPUT -i lo -j ACCEPT\n-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT", nil},
		"a final REJECT":           {open + "-A INPUT -j REJECT --reject-with icmp-host-prohibited", nil},
		"a comment that looks like an option": {
			closed + `-A INPUT -p tcp -m tcp --dport 22 -m comment --comment "not \" --dport 80 -j ACCEPT" -j ACCEPT`, nil,
		},
		"the LAN on one device": {
			closed + "-A INPUT -s 192.0.2.0/24 -i eth1 -p tcp -m tcp --dport 80 -j ACCEPT", []string{"-i eth1 -s 192.0.2.0/24 -j ACCEPT"},
		},
		"one of the host's addresses": {closed + "-A INPUT -d 192.0.2.1/32 -j ACCEPT", []string{"-m conntrack --ctorigdst 192.0.2.1/32 -j ACCEPT"}},
		"fail2ban": {
			open + "-N f2b\n-A INPUT -p tcp -m multiport --dports 80,443 -j f2b\n-A f2b -s 198.51.100.7/32 -j REJECT\n-A f2b -j RETURN",
			[]string{"-s 198.51.100.7/32 -j RETURN", "-j ACCEPT"},
		},
		"a chain for one network": {
			closed + "-N lan\n-A INPUT -i eth1 -j lan\n-A lan -s 192.0.2.9/32 -j DROP\n-A lan -j ACCEPT",
			[]string{"-i eth1 -s 192.0.2.9/32 -j RETURN", "-i eth1 -j ACCEPT"},
		},
		"new connections must begin with a SYN": {
			open + "-A INPUT -p tcp -m tcp ! --tcp-flags FIN,SYN,RST,ACK SYN -m conntrack --ctstate NEW -j DROP", []string{"-j ACCEPT"},
		},
		"an unknown match accepts nobody":    {closed + "-A INPUT -m mac --mac-source 02:00:00:00:00:01 -j ACCEPT", nil},
		"an unknown match refuses everybody": {open + "-A INPUT -m time --weekdays Sun -j DROP", nil},
		"an unknown target, too":             {open + "-A INPUT -j NFQUEUE --queue-num 1", nil},
		"a goto does not come back":          {closed + "-N a\n-A INPUT -g a\n-A INPUT -j ACCEPT", nil},
		"a block list that is too long":      {open + strings.Repeat("-A INPUT -s 198.51.100.7/32 -j DROP\n", clientsMax+1), nil},
	} {
		got := parseRuleset(c.listing).admissions(network.OpenPort{Protocol: "TCP", Port: 80})
		for i := range got {
			got[i] = strings.TrimPrefix(got[i], "-p tcp -m conntrack --ctorigdstport 80 ")
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// testdata/ufw.rules is 'iptables -S' after ufw 0.36.2 has allowed 22, 80/tcp from anywhere and 5432 from 192.0.2.0/24.
func TestUnderUFW(t *testing.T) {
	listing, err := os.ReadFile("testdata/ufw.rules")
	if err != nil {
		t.Fatal(err)
	}
	var ports []network.OpenPort
	for _, port := range []uint16{80, 443, 5432} {
		ports = append(ports, network.OpenPort{Use: network.Published, Protocol: "TCP", Port: port})
	}
	rules := parseRuleset(string(listing))
	got := rules.passesFor(netip.MustParsePrefix("10.96.0.0/12"), ports)
	want := []string{"-p tcp -m conntrack --ctorigdstport 80 -j ACCEPT", "-p tcp -m conntrack --ctorigdstport 5432 -s 192.0.2.0/24 -j ACCEPT"}
	if !slices.Equal(got[ownPorts], want) || got["HOLON-OUTPUT"] != nil {
		t.Errorf("got %q, want %q for the ports and nothing for OUTPUT", got, want)
	}
	// ufw's own rules are behind the second jump of FORWARD, and it logs a packet as blocked behind the fourth.
	if script := rules.script(got); !strings.Contains(script, "-I FORWARD 3 -j HOLON-FORWARD") {
		t.Errorf("the jump should come between ufw's rules and its logging:\n%s", script)
	}
}
