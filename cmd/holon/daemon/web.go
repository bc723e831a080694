package daemon

import (
	"strconv"
	"strings"

	"holon/cmd/holon/term"
	"holon/node/network"
)

const noIngressPorts = "none"

// parseWeb reads the flags that say how this node answers for Ingresses.
func parseWeb(ports, proxies []string) (web network.Web, err error) {
	for _, text := range items(proxies) {
		p, err := network.ParseRange(text)
		if err != nil {
			return web, term.Usagef("--trusted-proxies %q is not an address or a network such as 10.0.0.0/8", text)
		}
		web.Proxies = append(web.Proxies, p)
	}
	given := items(ports)
	if web.Off = len(given) == 1 && given[0] == noIngressPorts; web.Off || len(given) == 0 {
		return web, nil
	}
	if len(given) == 2 {
		web.HTTP, web.HTTPS = portNumber(given[0]), portNumber(given[1])
	}
	if web.HTTP == 0 || web.HTTPS == 0 || web.HTTP == web.HTTPS {
		return web, term.Usagef("--ingress-ports %q is not two ports such as 8080,8443, or %s", strings.Join(given, ","), noIngressPorts)
	}
	return web, nil
}

// items reads a list of the configuration file, which may also be one line with commas, as on the command line.
func items(values []string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(values, " "), ",", " "))
}

// portNumber is 0 for what is none.
func portNumber(text string) uint16 {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint16(n)
}
