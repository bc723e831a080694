package hostports

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holon/testnet/golden"
)

// listenAs gives a listener to a program with a name, and returns its port and what ends it.
func listenAs(t *testing.T, name string) (Port, func()) {
	return listenWith(t, func(Port) *exec.Cmd {
		return &exec.Cmd{Path: named(t, "sleep", name), Args: []string{"sleep", "600"}}
	})
}

// named is the path of a program under another name.
func named(t *testing.T, program, name string) string {
	path, _ := exec.LookPath(program)
	link := filepath.Join(t.TempDir(), name)
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	return link
}

// listenWith starts a command, which is the only one to have a new listener.
func listenWith(t *testing.T, command func(Port) *exec.Cmd) (Port, func()) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	file, _ := l.File()
	defer file.Close()
	port := Port{Number: uint16(l.Addr().(*net.TCPAddr).Port)}
	c := command(port)
	c.ExtraFiles = []*os.File{file}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	end := func() { c.Process.Kill(); c.Wait() }
	t.Cleanup(end)
	return port, end
}

// fakePodman has a listener and serves its API at an address, in which PORT is the listener's. After handOn, a pod's conmon has the listener.
func fakePodman(t *testing.T, address string) (port Port, handOn, end func()) {
	const script = `echo; read line; exec "$0" -c 'echo; read line' conmon -n 0123456789ab-infra`
	var in io.Writer
	var out io.Reader
	port, end = listenWith(t, func(p Port) *exec.Cmd {
		c := exec.Command(named(t, "sh", "podman"), "-c", script, named(t, "sh", "conmon"), strings.ReplaceAll(address, "PORT", fmt.Sprint(p.Number)))
		in, _ = c.StdinPipe()
		out, _ = c.StdoutPipe()
		return c
	})
	started := func() {
		if _, err := out.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	started()
	return port, func() { fmt.Fprintln(in); started() }, end
}

func TestAPortThatPodmanOpensForAPodIsNotTheHosts(t *testing.T) {
	ofPod, handOn, endPod := fakePodman(t, "unix:///run/podman/podman.sock")
	ofAPI, _, endAPI := fakePodman(t, "tcp://127.0.0.1:PORT")
	w := New(filepath.Join(t.TempDir(), "net.ports"))
	w.Look()
	w.Look()
	handOn()
	w.Look()
	if why := w.Why(ofPod); !strings.HasPrefix(why, "a pod uses") {
		t.Errorf("while the pod runs: %q", why)
	}
	endPod()
	endAPI()
	w.Look()
	if why := w.Why(ofPod); why != "" {
		t.Errorf("after the pod has ended: %q", why)
	}
	if why := w.Why(ofAPI); !strings.HasPrefix(why, "podman has used") {
		t.Errorf("the port of Podman's own API: %q", why)
	}
}

func TestOnlyTheHostsPortsAreRemembered(t *testing.T) {
	file := filepath.Join(t.TempDir(), "later", "net.ports")
	database, endDatabase := listenAs(t, "postgres")
	ofPod, endPod := listenAs(t, "holon-shim-1234")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	own := Port{Number: uint16(l.Addr().(*net.TCPAddr).Port)}
	w := New(file)
	expect := func(when string, p Port, words string) {
		t.Helper()
		if why := w.Why(p); !strings.HasPrefix(why, words) || words == "" && why != "" {
			t.Errorf("%s, %s: %q, want %q", when, p, why, words)
		}
	}
	w.Look()
	if _, unsaved := w.Look(); unsaved == nil {
		t.Error("it has saved to a directory that is not there")
	}
	expect("at first", database, "postgres uses")
	expect("at first", ofPod, "a pod uses")
	expect("at first", own, "")

	endDatabase()
	endPod()
	os.Mkdir(filepath.Dir(file), 0o700)
	if changed, unsaved := w.Look(); !changed || unsaved != nil {
		t.Errorf("changed: %v, %v", changed, unsaved)
	}
	w = New(file)
	w.Look()
	expect("after a restart", database, "postgres has used")
	expect("after a restart", ofPod, "")

	os.WriteFile(file, nil, 0o600)
	w.Look()
	expect("without its line", database, "")

	os.Remove(file)
	os.Mkdir(file, 0o700)
	w.Look()
	expect("if the file cannot be read", database, "holon cannot tell")
}

func TestRandomPortsDoNotPushOthersOut(t *testing.T) {
	all := []use{{Port{Number: 5432}, "postgres"}}
	for i := range 2 * rememberedMax {
		all = remember(all, []use{{Port{Number: uint16(firstEphemeral + i)}, "browser"}})
	}
	if len(all) != rememberedMax || all[0].Number != 5432 {
		t.Errorf("%d ports, the first %v", len(all), all[0])
	}
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "hostports.v1", Text: true,
		Make: func(*testing.T) []byte {
			return encode([]use{{Port{5432, false}, "postgres"}, {Port{53, true}, "a program"}})
		},
		Read: func(data []byte) (said string, err error) {
			for _, u := range decode(data) {
				said += fmt.Sprintf("%s is of %s\n", u.Port, u.by)
			}
			return said, nil
		},
	})
}

func FuzzFile(f *testing.F) {
	f.Add([]byte("# note\n22/tcp sshd\n53/udp\n70000/tcp x\n80/tcp \x1b[2J\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		if all := decode(text); !slices.Equal(all, decode(encode(all))) {
			t.Errorf("%q comes back as %q", encode(all), encode(decode(encode(all))))
		}
	})
}
