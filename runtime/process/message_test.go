package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holon/runtime"
	"holon/runtime/process/shim"
	"holon/testnet/testenv"
)

func TestPlanMessage(t *testing.T) {
	there := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(there, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path    string
		private bool
		want    shim.Message
		host    string // where it is shown besides
		note    string
	}{
		{"", true, shim.Message{}, "", ""},
		{"/", true, shim.Message{}, "", ""},
		{"/dev/termination-log", true, shim.Message{Path: "dev/termination-log"}, "", ""},
		{"/no/such/log", true, shim.Message{Path: "no/such/log"}, "", "terminationMessagePath is $HOLON_POD_DIR/no/such/log, not /no/such/log"},
		{"../no/such/log", true, shim.Message{Path: "no/such/log"}, "", "is $HOLON_POD_DIR/no/such/log"},
		{there, true, shim.Message{Path: there[1:]}, there, ""},
		{there, false, shim.Message{Path: there[1:]}, "", "not " + there},
		{"/v/log", true, shim.Message{}, "", "/v/log is in volume data, so the message is not read"},
		{"/v", true, shim.Message{}, "", ""},
		{"/vlog", true, shim.Message{Path: "vlog"}, "", "not /vlog"},
	} {
		spec := runtime.Container{Message: runtime.Message{Path: c.path}, Mounts: []runtime.Mount{{Volume: "data", Path: "/v/"}}}
		order, mounts, note := planMessage("/pod", &spec, c.private)
		host := ""
		for _, m := range mounts {
			host = m.Host
		}
		if order != c.want || host != c.host || (note == "") != (c.note == "") || !strings.Contains(note, c.note) {
			t.Errorf("%q: %+v at %q (%s), want %+v at %q (%s)", c.path, order, host, note, c.want, c.host, c.note)
		}
	}
}

// Where the host has a file at the path, the program sees its own there.
func TestMessageAtThePathItself(t *testing.T) {
	cfg := testConfig(t)
	cleaned(t, cfg.Dir)
	r := open(t, cfg)
	testenv.Need(t, testenv.That("mount namespaces for pods", testenv.Unless(r.private)))
	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, []byte("of the host"), 0o600); err != nil {
		t.Fatal(err)
	}
	spec := shPod("a", "echo mine > "+path+"; exit 1")
	spec.Containers[0].Message.Path = path
	ensure(t, r, spec)
	c := awaitState(t, r, "a", 0, runtime.Exited)
	if have, err := os.ReadFile(path); c.Message != "mine\n" || err != nil || string(have) != "of the host" {
		t.Errorf("it says %q, and the host's file %q (%v)", c.Message, have, err)
	}
}
