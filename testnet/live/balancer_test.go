package live

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

const floatingProject = `
name: site
services:
  web:
    image: busybox
    command: [sh, -c, "mkdir /www; echo hello > /www/index.html; exec httpd -f -p 80 -h /www"]
    stop_grace_period: 1s
    ports: ["%d:80"]
`

const rival = `
apiVersion: v1
kind: Service
metadata: {name: rival}
spec: {type: LoadBalancer, selector: {app: none}, ports: [{port: %d}]}
`

func TestComposePortsOnAFloatingAddress(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "podman")
	n.composeProject() // for its image
	own := netip.MustParseAddr(n.on("n1", "get", "node", "n1", "-o", "jsonpath={.status.addresses[0].address}")).As4()
	address := netip.AddrFrom4([4]byte{own[0], own[1], 200, 1}).String()
	expect := func(r result, code int, words ...string) {
		t.Helper()
		for _, word := range words {
			if r.code != code || !strings.Contains(r.out+r.err, word) {
				t.Fatalf("want exit code %d and %q, got %v", code, word, r)
			}
		}
	}
	compose := func(port int, args ...string) result {
		if err := os.WriteFile(n.at("site.yaml"), fmt.Appendf(nil, floatingProject, port), 0o644); err != nil {
			t.Fatal(err)
		}
		return n.ask("n1", append([]string{"compose", "-f", n.at("site.yaml")}, args...)...)
	}
	awaitPage := func() {
		t.Helper()
		testenv.Eventually(t, "the page at the floating address", func() error {
			if page, err := get(address + ":8085"); err != nil || page != "hello" {
				return fmt.Errorf("got %q, %v", page, err)
			}
			return nil
		})
	}

	expect(compose(8085, "up", "--address", address), 1, "'holon address add "+address+"'")
	n.awaitOutput("n1", "", "get", "deploy,svc", "-n", "site", "-o", "name")
	n.apply("n1", fmt.Sprintf(rival, 8087))
	testenv.Eventually(t, "a Service on the nodes' own addresses", func() error {
		if r := n.ask("n1", "why", "service/rival"); !strings.Contains(r.out, "it answers on the nodes' own addresses") {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
	n.on("n1", "address", "add", address)
	expect(compose(8085, "up", "--address", address), 0, address+":8085->80/tcp")
	awaitPage()
	expect(compose(8085, "up", "--scale", "web=3"), 0, address+":8085->80/tcp") // on two nodes, and without the flag
	awaitPage()

	const taken = "port 8085/TCP of %s belongs to a Service of another namespace"
	expect(n.feed("n1", fmt.Sprintf(rival, 8085), "apply", "-f", "-"), 0, "Warning: ", fmt.Sprintf(taken, address))
	expect(n.ask("n1", "get", "service", "rival"), 0, "<pending>")
	expect(n.ask("n1", "why", "service/rival"), 0, "its external address is pending")
	n.apply("n1", fmt.Sprintf(rival, 8086))
	n.awaitOutput("n2", address, "get", "service", "rival", "-o", "jsonpath={.status.loadBalancer.ingress[0].ip}")
	expect(compose(8086, "up"), 1, "cannot publish the ports of web: port 8086/TCP")
	awaitPage()

	expect(compose(8085, "up", "--address", "none"), 0, ":8085->80/tcp")
	if r := compose(8085, "up"); r.code != 0 || strings.Contains(r.out, address) {
		t.Errorf("the address is not forgotten: %v", r)
	}
	n.awaitOutput("n1", "service/web", "get", "svc", "-n", "site", "-o", "name")
}
