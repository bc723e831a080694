package hostports

import (
	"fmt"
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
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	file, _ := l.File()
	defer file.Close()
	sleep, _ := exec.LookPath("sleep")
	program := filepath.Join(t.TempDir(), name)
	if err := os.Symlink(sleep, program); err != nil {
		t.Fatal(err)
	}
	c := &exec.Cmd{Path: program, Args: []string{"sleep", "600"}, ExtraFiles: []*os.File{file}}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	end := func() { c.Process.Kill(); c.Wait() }
	t.Cleanup(end)
	return Port{Number: uint16(l.Addr().(*net.TCPAddr).Port)}, end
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
