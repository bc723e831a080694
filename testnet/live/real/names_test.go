package real

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/live/hosts"
)

// ingressOf needs no pods: it redirects.
const ingressOf = `{apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {rules: [{host: %[1]s.local, http: {paths: [
  {path: /, pathType: Prefix, backend: {service: {name: none, port: {number: 80}}}}]}}]},
  metadata: {name: %[1]s, annotations: {nginx.ingress.kubernetes.io/temporal-redirect: "http://%[1]s.example/"}}}`

// startAvahi runs Debian's daemon on a host, under the host's name.
func (s *site) startAvahi(h *hosts.Host) {
	s.t.Helper()
	s.script(h, "start avahi", fmt.Sprintf(`mkdir -p "$0"; cd "$0"
		printf '[server]\nenable-dbus=no\nallow-interfaces=eth0\n' >avahi.conf
		{ cat /etc/passwd; echo avahi:x:0:0::/:/bin/false; } >passwd; mount --bind passwd /etc/passwd
		{ cat /etc/group; echo avahi:x:0:; } >group; mount --bind group /etc/group
		LD_LIBRARY_PATH=$(echo %[1]s/usr/lib/*-linux-* %[1]s/lib/*-linux-* | tr " " :) %[1]s/usr/sbin/avahi-daemon -f "$PWD/avahi.conf" --no-drop-root --no-chroot --no-rlimits \
			</dev/null >avahi.log 2>&1 &
		until grep -q 'startup complete' avahi.log; do kill -0 $! || { cat avahi.log >&2; exit 1; }; sleep 0.1; done`, s.avahi()))
}

func (s *site) avahi() string { return filepath.Join(filepath.Dir(s.made), "_avahi") }

// resolve asks as any program on the visitor does: through libnss-mdns and avahi.
func (s *site) resolve(family int, name string) func(context.Context) (string, error) {
	return shell(s.visitor, `echo "<$(LD_LIBRARY_PATH=$(echo %s/lib/*-linux-*) getent -s mdns%[2]d_minimal ahostsv%[2]d %s | sed -n '1s/ .*//p')>"`,
		s.avahi(), family, name)
}

func TestNamesAndKubectlOutliveTheHolder(t *testing.T) {
	s, _ := newBareSite(t, 0)
	if _, err := os.Stat(s.avahi()); err != nil {
		t.Fatalf("%v; make it with 'make bin/_avahi'", err)
	}
	nodes, bin := s.nodes[:2], filepath.Dir(s.made)
	s.must("the first node starts", func(ctx context.Context) error { return nodes[0].Start(ctx, "") })
	token := s.run(nodes[0], "token", "create")
	s.must("the second joins", func(ctx context.Context) error { return nodes[1].Start(ctx, token) })
	for i, h := range []*hosts.Host{nodes[0], nodes[1], s.visitor} {
		s.root(h, fmt.Sprintf("ip address add fd00:77::%d/64 dev eth0 nodad", i+1))
		s.startAvahi(h)
	}
	for _, name := range []string{"web", s.visitor.Name} {
		s.must("an Ingress for "+name, func(ctx context.Context) error {
			_, err := nodes[0].Holon(ctx, fmt.Sprintf(ingressOf, name), "apply", "-f", "-")
			return err
		})
	}
	s.until("why says what is missing", "holon address add", holon(nodes[0], "why", "ingress/web"))

	address := s.visitor.Address().As4()
	float := fmt.Sprintf("%d.%d.200.240", address[0], address[1])
	s.run(nodes[0], "address", "add", float)
	s.until("the Ingress shows it", "<"+float+">", holon(nodes[1], "get", "ingress/web", "-o", "jsonpath=<{.status.loadBalancer.ingress[*].ip}>"))
	s.until("the name leads there", "<"+float+">", s.resolve(4, "web.local"))
	s.until("an IPv6 address is added", "fd00:77::f0", func(ctx context.Context) (string, error) {
		if _, err := nodes[0].Holon(ctx, "", "address", "add", "fd00:77::f0"); err != nil {
			return "", err // the node has not seen its new subnet yet
		}
		return "fd00:77::f0", nil
	})
	s.until("the name leads there too", "<fd00:77::f0>", s.resolve(6, "web.local"))
	s.until("a plain resolver gets an answer", "<"+float+">", shell(s.visitor, `ip route replace 224.0.0.0/4 dev eth0; python3 -c '
import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.settimeout(2)
s.sendto(b"id\0\0\0\1\0\0\0\0\0\0\3web\5local\0\0\1\0\1", ("224.0.0.251", 5353))
answer = s.recv(512)
print("<%%s>" %% socket.inet_ntoa(answer[39:43]) if answer[:2] == b"id" else answer)'`))
	s.until("the visitor keeps its name", "the device at "+s.visitor.Address().String()+" has that name", holon(nodes[0], "events"))
	s.script(s.visitor, "its avahi has seen no rival", `! grep -i 'conflict' "$0/avahi.log" >&2`)
	holder, other := nodes[0], nodes[1]
	if has, _ := shell(other, "ip -o address")(t.Context()); strings.Contains(has, float+"/") {
		holder, other = other, holder
	}
	s.until("the holder's avahi still answers", "<"+holder.Address().String()+">", s.resolve(4, holder.Name+".local"))

	config := filepath.Join(s.dir, "kubeconfig")
	for _, words := range []string{"current-context: any.node", "name: " + other.Name} {
		s.until("the kubeconfig has "+words, words, holon(holder, "kubeconfig"))
	}
	if err := os.WriteFile(config, []byte(s.run(holder, "kubeconfig")), 0o600); err != nil {
		t.Fatal(err)
	}
	client := func(program, line string) func(context.Context) (string, error) {
		return shell(s.visitor, "HOME=%s %s --kubeconfig %s --request-timeout 10s %s 2>&1; true", s.dir, filepath.Join(bin, program), config, line)
	}
	s.until("kubectl reaches the holder", `"node":"`+holder.Name+`"`, client("kubectl", "get --raw /apis/holon.dev/v1/status"))
	s.must("the holder's daemon is killed", holder.Kill)
	s.until("its address leads to the other's API", `"node":"`+other.Name+`"`, client("kubectl", "get --raw /apis/holon.dev/v1/status"))
	s.must("the holder's daemon is back", func(ctx context.Context) error { return holder.Start(ctx, "") })
	s.until("kubectl reaches the holder again", `"node":"`+holder.Name+`"`, client("kubectl", "get --raw /apis/holon.dev/v1/status"))
	version := s.run(holder, "get", "ingress/web", "-o", "jsonpath={.metadata.resourceVersion}")

	s.must("the holder loses power", holder.PowerCut)
	s.until("kubectl reaches the next holder", `"node":"`+other.Name+`"`, client("kubectl", "get --raw /apis/holon.dev/v1/status"))
	s.until("the audit record says whose part it lacks", "requests to "+holder.Name+" are not shown", client("holon", "audit"))
	s.until("a watch has to list again", "was not issued by this process",
		client("kubectl", "get --raw '/apis/networking.k8s.io/v1/ingresses?watch=1&resourceVersion="+version+"'"))
	s.until("the dead node's context is made current", "Switched", client("kubectl", "config use-context "+holder.Name))
	s.until("holon asks another member", "this is the view of", client("holon", "get nodes"))

	s.must("the daemon is killed", other.Kill)
	s.script(s.visitor, "avahi forgets all", `kill "$(cat /run/avahi-daemon/pid)"; while [ -e /run/avahi-daemon/pid ]; do sleep 0.1; done; rm "$0/avahi.log"`)
	s.startAvahi(s.visitor)
	s.until("the name is still answered", "<"+float+">", s.resolve(4, "web.local"))
	s.until("and so is the page", "http://web.example/", shell(s.visitor, "curl -sI --max-time 5 -H 'Host: web.local' http://%s/", float))

	s.must("the daemon is back", func(ctx context.Context) error { return other.Start(ctx, "") })
	s.until("its kubeconfig keeps the silent member", "name: "+holder.Name, holon(other, "kubeconfig"))
	s.run(other, "delete", "ingress/web")
	s.until("the name is gone", "<>", s.resolve(4, "web.local"))
}
