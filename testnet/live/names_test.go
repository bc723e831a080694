package live

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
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
	pod := n.on("n1", "get", "pods", "-n", "shop", "-l", "compose.holon.dev/service=api", "-o", "jsonpath={.items[0].status.podIP}")
	answer := regexp.MustCompile(`Name:.*\nAddress: (\S+)\n`)
	look := func(ask string) (address string) {
		testenv.Eventually(t, "nslookup "+ask, func() error {
			r := n.ask("n1", append([]string{"exec", "-n", "shop", "deploy/proxy", "--", "/bin/nslookup", "-type=a"}, strings.Fields(ask)...)...)
			found := answer.FindStringSubmatch(r.out)
			if found == nil {
				return fmt.Errorf("%v", r)
			}
			address = found[1]
			return nil
		})
		return address
	}
	lasting := look("api.")
	if task := look("tasks.api."); task != pod || lasting == pod {
		t.Errorf("api is %s and tasks.api is %s, for a pod at %s", lasting, task, pod)
	}
	n.on("n1", "compose", "-f", n.at("compose.yaml"), "up", "--wait", "--force-recreate", "api")
	for _, ask := range []string{"api.", "api. 127.0.0.11", "shop-api-1."} {
		if got := look(ask); got != lasting {
			t.Errorf("with a new container, %s is %s, and was %s", ask, got, lasting)
		}
	}
	for _, alias := range []string{"backend.", "api.example.com."} {
		if got := look(alias); got == look("tasks.api.") {
			t.Errorf("%s is the pod's own address, %s", alias, got)
		}
	}
}
