package explain

import (
	"fmt"
	"net"
	"net/url"

	"holon/node/api/holonv1"
)

// advertisedServer is the URL of an API at the host that its node advertises; empty if there is no such URL.
func advertisedServer(server, host string) string {
	u, err := url.Parse(server)
	if err != nil || host == "" || u.Port() == "" {
		return ""
	}
	return "https://" + net.JoinHostPort(host, u.Port())
}

// sharedForwards names members that expect one port of one router.
func sharedForwards(members []holonv1.MemberInfo) (sentences []string) {
	first := map[string]string{}
	for _, m := range members {
		if m.Advertised == "" || m.State == "left" {
			continue
		}
		if other, taken := first[m.Advertised]; taken {
			sentences = append(sentences, fmt.Sprintf("%s and %s both advertise %s, but a router forwards a port to one machine only. Drop "+
				"--advertise on one of them, or give it other ports with --api-listen, --listen, --door-port and --tunnel-port.", other, m.Name, m.Advertised))
		} else {
			first[m.Advertised] = m.Name
		}
	}
	return sentences
}
