package live

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// composeOverride adds a service to examples/compose.yaml that is built, and that prints all it was given.
const composeOverride = `
services:
  store:
    container_name: hello_store
  reporter:
    build: .
    user: app
    network_mode: host
    init: true
    env_file: reporter.env
    secrets: [password]
    volumes: ["./note:/note:ro", "seeded:/seed"]
    depends_on:
      store: {condition: service_healthy}
    command:
    - sh
    - -ec
    - |
      echo >> /seed/own
      until wget -qO- http://hello_store:9000/greeting >/dev/null 2>&1; do sleep 1; done # its node may hear of store later
      echo $$(id -u) "$$PRICE" '$$(PRICE)' $$(cat /note /run/secrets/password /seed/note) $$(wget -qO- http://hello_store:9000/greeting)
      exec sleep 1000
secrets:
  password: {environment: PASSWORD}
volumes:
  seeded:
`

func TestComposeFileRuns(t *testing.T) {
	t.Parallel()
	n := up(t, 2, "podman")
	holon := n.composeProject()
	holon("n2", "apply", "-f", "compose.yaml", "-f", "compose.override.yaml")
	awaitPage := func(want string) {
		t.Helper()
		testenv.Eventually(t, "the page at the published port", func() error {
			address := n.on("n1", "get", "pods", "-n", "hello", "-l", "compose.holon.dev/service=web",
				"-o", "jsonpath={.items[*].status.hostIP}")
			if address == "" {
				return errors.New("n1 has not heard where web runs")
			}
			if page, err := get(address + ":8080"); err != nil || page != want {
				return fmt.Errorf("got %q, %v; want %q", page, err, want)
			}
			return nil
		})
	}
	awaitPage("hi")
	testenv.Eventually(t, "the reporter's line", func() error {
		const want = "reporter | 1234 5$$ $(HOME) $(PRICE) noted s3cret noted hi\n"
		if got := holon("n2", "compose", "-f", "compose.yaml", "logs", "reporter"); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})

	n.awaitOutput("n1", "Running", "get", "pods", "-n", "hello", "-l", "compose.holon.dev/service=reporter",
		"-o", "jsonpath={.items[*].status.phase}")
	again := holon("n1", "compose", "up", "--wait") // another node is asked
	if regexp.MustCompile(`created|configured|deleted|image `).MatchString(again) {
		t.Errorf("a second up changed something:\n%s", again)
	}

	for _, daily := range [][]string{
		{"0 /seed 7\n", "exec", "-u", "0", "-w", "/seed", "-e", "N=7", "reporter", "sh", "-c", "echo $(id -u) $PWD $N"},
		{"noted\n", "run", "--rm", "--no-deps", "--entrypoint", "cat", "reporter", "/seed/note"},
		{"web stopped\n", "stop", "web"},
		{"web started\n", "start"},
		{"store stopped\nstore started\n", "restart", "store"},
	} {
		if got := holon("n2", append([]string{"compose"}, daily[1:]...)...); got != daily[0] {
			t.Errorf("compose %v prints %q, want %q", daily[1:], got, daily[0])
		}
	}
	awaitPage("hi")

	holon("n1", "compose", "down")
	holon("n1", "compose", "up", "web")
	awaitPage("hi\nhi") // setup has run twice on one volume
	holon("n1", "compose", "down", "-v")
	// down waits for pods by their labels, and one that n1 knows only from a late status of n2 has none.
	n.awaitOutput("n1", "", "get", "pods,deploy,jobs,svc,secrets,pvc", "-n", "hello", "-o", "name")
}

// composeProject writes the project, and returns what runs holon in its directory with the testnet's Podman as the user's.
func (n *network) composeProject() func(node string, args ...string) string {
	check := func(err error) {
		n.t.Helper()
		if err != nil {
			n.t.Fatal(err)
		}
	}
	busybox, err := exec.LookPath("busybox")
	check(err)
	image := []string{"busybox"}
	for _, name := range strings.Fields("sh cat httpd id mkdir sleep wget") {
		image = append(image, "/bin/"+name+"="+busybox)
	}
	n.must("load-image", image...)
	example, err := os.ReadFile("../../examples/compose.yaml")
	check(err)
	check(os.Mkdir(n.at("project"), 0o755))
	for name, text := range map[string]string{
		"compose.yaml": string(example), "compose.override.yaml": composeOverride,
		".env": "GREETING=hi\nPASSWORD='s3cret '\n", "reporter.env": "PRICE='5$$ $(HOME)'\n", "note": "noted\n",
		"passwd":     "app:x:1234:1234::/:/bin/sh\n",
		"Dockerfile": "FROM busybox\nCOPY passwd /etc/\nCOPY --chown=1234:1234 note /seed/\n",
	} {
		check(os.WriteFile(n.at("project", name), []byte(text), 0o644))
	}
	var state struct{ Podman string }
	text, err := os.ReadFile(n.at("net", "testnet.json"))
	check(err)
	check(json.Unmarshal(text, &state))
	return func(node string, args ...string) string {
		n.t.Helper()
		r := execute(n.t, "", "env", append([]string{
			"-C", n.at("project"), "CONTAINER_HOST=" + state.Podman,
			holonProgram, "--kubeconfig", n.at("net", "kubeconfig"), "--context", node,
		}, args...)...)
		if r.code != 0 {
			n.t.Fatalf("holon %v: %v", args, r)
		}
		return r.out
	}
}
