package live

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// Proxies ask for the name of a Compose service as it is written, often at the address that Docker's name server has.
func TestComposeNamesResolveAsWritten(t *testing.T) {
	t.Parallel()
	n := up(t, 1, "podman")
	busybox, err := exec.LookPath("busybox")
	if err != nil {
		t.Fatal(err)
	}
	n.must("load-image", "busybox", "/bin/sleep="+busybox, "/bin/nslookup="+busybox)
	const project = `
name: shop
services:
  api: {image: busybox, command: [/bin/sleep, "1000"], stop_grace_period: 0s, networks: {default: {aliases: [backend, api.example.com]}}}
  proxy: {image: busybox, command: [/bin/sleep, "1000"], stop_grace_period: 0s}
`
	if err := os.WriteFile(n.at("compose.yaml"), []byte(project), 0o644); err != nil {
		t.Fatal(err)
	}
	n.on("n1", "compose", "-f", n.at("compose.yaml"), "up", "--wait")
	address := n.on("n1", "get", "pods", "-n", "shop", "-l", "compose.holon.dev/service=api", "-o", "jsonpath={.items[0].status.podIP}")
	for _, ask := range []string{"api.", "api. 127.0.0.11", "backend.", "api.example.com.", "shop-api-1."} {
		testenv.Eventually(t, "nslookup "+ask, func() error {
			r := n.ask("n1", append([]string{"exec", "-n", "shop", "deploy/proxy", "--", "/bin/nslookup", "-type=a"}, strings.Fields(ask)...)...)
			if !strings.Contains(r.out, "Address: "+address+"\n") {
				return fmt.Errorf("%v; want %s", r, address)
			}
			return nil
		})
	}
}
