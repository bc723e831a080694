package real

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

const (
	patience = 5 * time.Minute // for one step
)

func TestMain(m *testing.M) {
	testenv.Isolate(testenv.AsMachine)
	os.Exit(m.Run())
}

// realHosts is the need of every test here that boots hosts.
func realHosts() error {
	return testenv.Missing(testenv.Machine, testenv.Built("holon"), testenv.Program("podman", "busybox", "nft", "nsenter"))
}

// site is three hosts for a cluster, and a fourth machine on their LAN.
type site struct {
	t       *testing.T
	fabric  *hosts.Fabric
	nodes   []*hosts.Host
	visitor *hosts.Host
	made    string // by images.sh
	dir     string
}

func newSite(t *testing.T) *site {
	s, _ := newBareSite(t, 0)
	for _, h := range s.nodes {
		if err := os.CopyFS(filepath.Join(s.dir, h.Name), os.DirFS(filepath.Join(s.made, "ufw"))); err != nil {
			t.Fatal(err)
		}
		s.root(h, "ufw allow 22/tcp; ufw --force enable")
		s.startSSH(h)
	}
	return s
}

// newBareSite is a site whose hosts have only their images, and some more such hosts.
func newBareSite(t *testing.T, more int) (*site, []*hosts.Host) {
	testenv.Need(t, realHosts, testenv.Built("_real"))
	made := testenv.Bin("_real")
	s := newSiteOf(t, hosts.Config{Hosts: 4 + more, ImageStore: filepath.Join(made, "store")})
	s.made, s.nodes, s.visitor = made, s.fabric.Hosts[:3], s.fabric.Hosts[3]
	return s, s.fabric.Hosts[4:]
}

// newSiteOf boots hosts that are all meant to be nodes.
func newSiteOf(t *testing.T, cfg hosts.Config) *site {
	testenv.Need(t, realHosts)
	s := &site{t: t, dir: t.TempDir()}
	dir, err := os.MkdirTemp("", "hosts")
	if err != nil {
		t.Fatal(err)
	}
	cfg.Dir, cfg.Holon = dir, testenv.Bin("holon")
	fabric, err := hosts.New(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	s.fabric, s.nodes = fabric, fabric.Hosts
	t.Cleanup(func() {
		if t.Failed() {
			s.showState()
		}
		if err := fabric.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return s
}

func (s *site) showState() {
	for _, h := range s.nodes {
		s.t.Logf("%s:\n%s", h.Name, h.Log())
	}
	for _, line := range []string{"status", "get pods -A -o wide", "events -A --types Warning"} {
		out, err := s.nodes[0].Holon(context.Background(), "", strings.Fields(line)...)
		s.t.Logf("holon %s: %v\n%s", line, err, out)
	}
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) must(what string, do func(context.Context) error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	began := time.Now()
	if err := do(ctx); err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
	s.t.Logf("%s: %.1f s", what, time.Since(began).Seconds())
}

// until tries until the output has some words.
func (s *site) until(what, words string, try func(context.Context) (string, error)) {
	s.t.Helper()
	s.must(what, func(ctx context.Context) error {
		return testenv.Poll(ctx, patience, func() error {
			if out, err := try(s.t.Context()); !strings.Contains(out, words) {
				return fmt.Errorf("no %q in %.2000q: %v", words, out, err)
			}
			return nil
		})
	})
}

// root types a line as root on a host.
func (s *site) root(h *hosts.Host, line string) {
	s.t.Helper()
	s.script(h, line, line)
}

// script runs shell commands on a host, where ufw has settings of its own.
func (s *site) script(h *hosts.Host, what, script string) {
	s.t.Helper()
	const ufw = `ufw() { PYTHONPATH=$0/usr/lib/python3/dist-packages /usr/bin/python3 "$0/usr/sbin/ufw" --rootdir="$0" --datadir="$0" "$@"; }; `
	s.must(h.Name+": "+what, func(ctx context.Context) error {
		_, err := h.Enter(ctx, "", "sh", "-ec", ufw+script, filepath.Join(s.dir, h.Name))
		return err
	})
}

// startSSH fails if port 22 is taken on any address.
func (s *site) startSSH(h *hosts.Host) {
	s.t.Helper()
	s.script(h, "start sshd", `[ ! -e /run/sshd.pid ] || { kill "$(cat /run/sshd.pid)"; while ss -Hltn src 0.0.0.0:22 | grep -q .; do sleep 0.1; done; }
		chroot `+filepath.Join(s.made, "root")+` /usr/sbin/sshd -4 -D -o PidFile=none -o 'VersionAddendum host' </dev/null >/dev/null 2>&1 &
		echo $! >/run/sshd.pid; until ss -Hltn src 0.0.0.0:22 | grep -q .; do kill -0 $!; sleep 0.1; done`)
}

// holon types a command on a host.
func holon(h *hosts.Host, args ...string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) { return h.Holon(ctx, "", args...) }
}

// shell types a line on a host.
func shell(h *hosts.Host, format string, args ...any) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		return h.Enter(ctx, "", "sh", "-c", fmt.Sprintf(format, args...))
	}
}

// besides lists all nodes but one.
func (s *site) besides(h *hosts.Host) []*hosts.Host {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(other *hosts.Host) bool { return other == h })
}

func (s *site) run(h *hosts.Host, args ...string) (out string) {
	s.t.Helper()
	s.must(h.Name+": holon "+strings.Join(args, " "), func(ctx context.Context) (err error) {
		out, err = h.Holon(ctx, "", args...)
		return err
	})
	return strings.TrimSpace(out)
}

// sentences are those of a host's status. Unlike its problems, they tell of no other host's firewall.
func sentences(h *hosts.Host) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		var status struct{ Sentences []string }
		out, err := h.Holon(ctx, "", "status", "-o", "json")
		if err == nil {
			err = json.Unmarshal([]byte(out), &status)
		}
		return strings.Join(status.Sentences, "\n"), err
	}
}

// obey waits until a host's status names all of some things as blocked, and runs the commands that it prints.
func (s *site) obey(h *hosts.Host, blocked ...string) {
	s.t.Helper()
	for _, words := range blocked {
		s.until(h.Name+" says what its firewall blocks", words, sentences(h))
	}
	var status struct{ Sentences []string }
	if err := json.Unmarshal([]byte(s.run(h, "status", "-o", "json")), &status); err != nil {
		s.t.Fatal(err)
	}
	for _, sentence := range status.Sentences {
		if _, commands, found := strings.Cut(sentence, "run as root: "); found {
			s.t.Log(sentence)
			s.root(h, commands)
		}
	}
}

// clean waits until a host's status has no complaint about the network, and nothing to adopt.
func (s *site) clean(h *hosts.Host) {
	s.t.Helper()
	s.until(h.Name+" has nothing to report", "[Every member is reachable.]", func(ctx context.Context) (string, error) {
		var status struct{ Sentences []string }
		out, err := h.Holon(ctx, "", "status", "-o", "json")
		if err == nil {
			err = json.Unmarshal([]byte(out), &status)
		}
		var about []string
		for _, sentence := range status.Sentences {
			if strings.Contains(sentence, "reachable") || strings.Contains(sentence, "on this node: ") || strings.Contains(sentence, "new defaults") {
				about = append(about, sentence)
			}
		}
		return fmt.Sprint(about), err
	})
}
