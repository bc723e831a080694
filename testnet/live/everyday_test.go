package live

import (
	"bufio"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"holon/testnet/testenv"
)

const boxImage = "localhost/holon-tools:live"

// TestEverydayVerbs types the commands that need real pods and a real scheduler.
func TestEverydayVerbs(t *testing.T) {
	eachRuntime(t, func(t *testing.T, runtime string) {
		n := up(t, 1, runtime)
		n.loadTools("sh", "sleep", "tar", "test", "mkdir")
		n.deployWeb(1)
		n.runAttached("attach", "echo got it; exit 7")
		if runtime == "podman" { // processes have no stdin
			n.runAttached("stdin", "read word; echo got $word; exit 7")
			n.runOnTerminal()
		}
		n.copyBothWays()
		n.apply("n1", `{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}}`)
		n.forward("--kubeconfig", n.at("net", "kubeconfig"))
		n.forward("--socket", n.at("net", "n1", "holon.sock"))

		r := n.ask("n1", "drain", "n1", "--timeout", "0")
		if r.code != 1 || !strings.Contains(r.err, "0/1 nodes are available") || !strings.Contains(r.err, "that cannot move now") {
			t.Errorf("drain of the only node: %v", r)
		}
		n.on("n1", "scale", "deploy/web", "--replicas", "2")
		testenv.Eventually(t, "rollout status ends with the reason", func() error {
			r := n.ask("n1", "rollout", "status", "deploy/web", "--timeout", "100ms")
			if r.code != 1 || !strings.Contains(r.err, "slot 1: 0/1 nodes are available") {
				return fmt.Errorf("%v", r)
			}
			return nil
		})
	})
}

func (n *network) runAttached(name, script string) {
	r := n.feed("n1", "it\n", "run", name, "--"+name, "--rm", "--image", boxImage, "--command", "--", "/bin/sh", "-c", script)
	if r.code != 7 || r.out != "got it\n" {
		n.t.Errorf("run --%s: %v", name, r)
	}
}

func (n *network) runOnTerminal() {
	screen, code := n.typed("n1", "test -t 0 && exit 5\n", "run", "shell", "-it", "--rm", "--image", boxImage, "--command", "--", "/bin/sh")
	if code != 5 {
		n.t.Errorf("run -it: exit code %d, want 5:\n%s", code, screen)
	}
}

func (n *network) copyBothWays() {
	here, inside := n.t.TempDir(), n.t.TempDir() // a pod of the process runtime sees the host's files
	n.on("n1", "run", "box", "--image", boxImage, "--command", "--", "/bin/sleep", "3600")
	n.on("n1", "wait", "pod/box", "--for", "condition=Ready", "--timeout", "0")
	n.on("n1", "exec", "box", "--", "mkdir", "-p", inside)
	shell(n.t, `cd "$1" && mkdir -p site/empty && head -c 1000000 /dev/urandom > "site/a b" && chmod +x site/a* && ln -s "a b" site/link`, here)
	n.on("n1", "cp", here+"/site", "box:"+inside)
	n.on("n1", "cp", "default/box:"+inside+"/site", here+"/back")
	n.on("n1", "cp", "pod/box:"+inside+"/site/link", here)
	if r := n.ask("n1", "cp", "box:"+inside+"/none", here+"/link"); r.code != 1 {
		n.t.Errorf("cp of a file that is not there: %v", r)
	}
	shell(n.t, `cd "$1" && diff -r -x link site back && test -x "back/a b" && test ! -L back/link && cmp link "site/a b"`, here)
}

func (n *network) forward(connection ...string) {
	cmd := exec.Command(holonProgram, append(connection, "port-forward", "service/web", ":80", "--address", "127.0.0.1")...)
	out, _ := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	defer time.AfterFunc(patience, func() { cmd.Process.Kill() }).Stop()
	var address string
	line, _ := bufio.NewReader(out).ReadString('\n')
	if _, err := fmt.Sscanf(line, "Forwarding from %s", &address); err != nil {
		n.t.Fatalf("port-forward printed %q", line)
	}
	answer, err := http.Get("http://" + address)
	if err != nil || answer.StatusCode != http.StatusOK {
		n.t.Fatalf("through port-forward %s: %v, %v", connection[0], answer, err)
	}
	answer.Body.Close()
}
