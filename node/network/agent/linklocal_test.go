package agent

import (
	"testing"

	"holon/testnet/testenv"
)

func TestPodsReachALANWithoutDHCP(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	a, printer := pair(t)
	(&host{netns: printer.netns, pod: printer.netns}).servePod()
	printer.sh("ip address add 169.254.7.2/16 dev eth0 scope link")
	a.meet()
	for _, c := range []struct{ own, rest, printer string }{
		{"169.254.7.1", "/16 scope link", "169.254.7.2"},
		{"169.254.8.1", "/16 scope link", "169.254.7.2"},
		{"192.0.2.1", "/24", "192.0.2.2"},
	} {
		a.sh("ip -4 address flush dev eth0; ip address add %s%s dev eth0", c.own, c.rest)
		soon(t, "the pod is seen as "+c.own, func() error {
			seen, err := a.pod.ask(c.printer + ":80")
			return testenv.Unless(seen == c.own, seen, err)
		})
	}
}
