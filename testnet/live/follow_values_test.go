package live

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/testnet/testenv"
)

const tillManifest = `
apiVersion: v1
kind: ConfigMap
metadata: {name: till, annotations: {holon.dev/values: ADDRESS}}
data:
  address: ${ADDRESS}
  script: echo ${HOME} ${DIR:?}
`

const tillProject = `
services:
  web:
    image: busybox
    command: [sleep, "1000"]
    stop_grace_period: 1s
    environment:
      ADDRESS: ${ADDRESS:?}
`

func (g *gitServer) head() string {
	return strings.TrimSpace(execute(g.t, "", "git", "-C", g.dir, "rev-parse", "HEAD").out)
}

func TestThreeClustersFollowOneDirectory(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	g := serveGit(t)
	g.commit("till/till.yaml", tillManifest, "till/shop/compose.yaml", tillProject)
	first := g.head()
	var shops [3]*network
	for i := range shops {
		shops[i] = up(t, 1, "podman")
		shops[i].composeProject() // for its image
	}
	has := func(n *network, address string) {
		t.Helper()
		n.awaitOutput("n1", address+" echo ${HOME} ${DIR:?}", "get", "cm/till", "-o", "jsonpath={.data.address} {.data.script}")
		n.awaitOutput("n1", address, "compose", "-p", "shop", "exec", "web", "sh", "-c", `echo "$ADDRESS"`)
	}
	follow := func(n *network, code int, word string, flags ...string) {
		t.Helper()
		t.Log(n.says(code, word, "n1", append([]string{"follow", g.url, "till"}, flags...)...))
	}
	order := func(commit, address string) {
		shops[2].on("n1", "patch", "gitsource/till", "-n", "holon-git", "--type=merge", "-p",
			fmt.Sprintf(`{"spec": {"commit": %q, "values": {"ADDRESS": %q}}}`, commit, address))
	}

	follow(shops[0], 1, "no value for ADDRESS")
	shops[0].says(1, "not found", "n1", "get", "namespace/shop")
	follow(shops[0], 0, "applied commit", "--set", "ADDRESS=192.168.1.240")
	follow(shops[1], 1, "there is no ConfigMap site", "--values-from", "site", "--interval", "24h")
	shops[1].apply("n1", followedMap("site, namespace: holon-git", "ADDRESS: 192.168.2.240"))
	follow(shops[2], 0, "waits for the hub's order", "--release", "till", "--interval", "5s")
	shops[2].says(0, "Pending", "n1", "follow", "ls")
	order(first, "192.168.3.240")
	for i, n := range shops {
		has(n, fmt.Sprintf("192.168.%d.240", i+1))
	}

	t.Log("a change in the ConfigMap is applied, and --set wins")
	shops[1].on("n1", "patch", "cm/site", "-n", "holon-git", "-p", `{"data": {"ADDRESS": "10.0.0.2"}}`)
	has(shops[1], "10.0.0.2")
	follow(shops[1], 0, "applied commit", "--set", "ADDRESS=10.0.0.3")
	has(shops[1], "10.0.0.3")

	t.Log("a release cannot change its link, and goes back to an older commit")
	n := shops[2]
	g.commit("till/new.yaml", followedMap("new", ""))
	order(g.head(), "192.168.3.240")
	n.awaitOutput("n1", "configmap/new", "get", "cm/new", "-o", "name")
	g.commit("till/link.yaml", "{apiVersion: v1, kind: Secret, metadata: {name: holon-uplink, namespace: kube-system}}")
	order(g.head(), "10.0.0.4")
	follow(n, 1, "must not have the Secret kube-system/holon-uplink")
	has(n, "192.168.3.240")
	order(first, "10.0.0.4")
	follow(n, 0, "applied commit "+first[:12], "--release", "till")
	n.says(1, "not found", "n1", "get", "cm/new")

	t.Log("after a restart it needs no repository")
	g.down.Store(true)
	n.must("kill", "n1")
	n.must("start", "n1")
	has(n, "10.0.0.4")
	time.Sleep(12 * time.Second) // two intervals, in which nothing must happen
	n.says(0, "Applied", "n1", "follow", "ls")
}
