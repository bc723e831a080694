package daemon

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// answering is a systemd whose systemctl notes its calls and then runs a script.
func answering(t *testing.T, script string) (s systemd, calls func() string) {
	t.Helper()
	s = fakeSystemd(t, "none")
	must(t, os.WriteFile(s.systemctl, []byte("#!/bin/sh\necho \"$*\" >>\"$0.calls\"\n"+script), 0o700))
	return s, func() string {
		text, _ := os.ReadFile(s.systemctl + ".calls")
		return string(text)
	}
}

func TestOnlyAShutdownCountsAsOne(t *testing.T) {
	for script, want := range map[string]bool{
		"echo stopping; exit 1":                     true,
		"echo a warning >&2; echo stopping; exit 1": true,
		"echo running":                              false,
		"echo degraded; exit 1":                     false,
		"echo starting; exit 1":                     false,
		"exit 1":                                    false,
	} {
		if s, _ := answering(t, script); s.stopping() != want {
			t.Errorf("%s: want %v", script, want)
		}
	}
}

func TestOnlyTheServiceTouchesSystemd(t *testing.T) {
	t.Setenv("INVOCATION_ID", "1")
	t.Setenv("NOTIFY_SOCKET", "")
	for script, want := range map[string]bool{"echo $PPID": true, "echo 1": false, "exit 1": false} {
		s, _ := answering(t, script)
		d := &daemon{systemd: s}
		d.joinSystemd()
		if ordered := exists(s.orderPath("libpod-.scope.d/holon.conf")); d.isService != want || ordered != want {
			t.Errorf("%s: is the service: %v, has written drop-ins: %v", script, d.isService, ordered)
		}
	}
}

func TestTheOrderIsReadOnceAndRemoved(t *testing.T) {
	s, calls := answering(t, `test -e "$0.works"`)
	if s.orderShutdown() == nil {
		t.Error("a reload that failed is not reported")
	}
	must(t, os.WriteFile(s.systemctl+".works", nil, 0o600))
	must(t, s.orderShutdown())
	must(t, s.orderShutdown())
	if got := calls(); got != "daemon-reload\ndaemon-reload\n" {
		t.Errorf("want a reload that fails and one that works, have:\n%s", got)
	}
	must(t, s.remove())
	if left, _ := filepath.Glob(s.orderPath("*.d")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestSystemdIsAskedForMoreTime(t *testing.T) {
	s := systemd{root: dataDirWith(t, "run/systemd")}
	socket, err := net.ListenPacket("unixgram", filepath.Join(s.root, "run/systemd/notify"))
	must(t, err)
	defer socket.Close()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, s.extendTimeout(ended))
	message := make([]byte, 100)
	n, _, err := socket.ReadFrom(message)
	if err != nil || string(message[:n]) != "EXTEND_TIMEOUT_USEC=90000000" {
		t.Errorf("%q: %v", message[:n], err)
	}
}

func TestTheOOMShieldKeepsWhatTheOwnerChose(t *testing.T) {
	for score, want := range map[string]string{"0\n": "-999", "200\n": "-999", "-500\n": "-500\n"} {
		file := filepath.Join(t.TempDir(), "oom_score_adj")
		must(t, os.WriteFile(file, []byte(score), 0o600))
		must(t, shieldFromOOMKiller(file))
		if got, _ := os.ReadFile(file); string(got) != want {
			t.Errorf("%q became %q, want %q", score, got, want)
		}
	}
}
