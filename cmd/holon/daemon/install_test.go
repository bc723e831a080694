package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// systemctl stands in for systemd: it writes down what it is told and refuses one verb.
func systemctl(t *testing.T, refused string) (s service, told func() string) {
	t.Helper()
	s = service{t.TempDir(), filepath.Join(t.TempDir(), "systemctl")}
	log := s.systemctl + ".log"
	script := fmt.Sprintf("#!/bin/sh\necho \"$@\" >> '%s'\n[ \"$1\" != '%s' ] || { echo 'no systemd here'; exit 1; }\n", log, refused)
	must(t, os.WriteFile(s.systemctl, []byte(script), 0o700))
	return s, func() string {
		text, err := os.ReadFile(log)
		must(t, err)
		return strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "; ")
	}
}

func TestAnInstallThatFailsLeavesThingsAsTheyWere(t *testing.T) {
	for refused, want := range map[string]string{
		"":              "daemon-reload; enable --now holon.service",
		"daemon-reload": "daemon-reload; disable --now holon.service; daemon-reload",
		"enable":        "daemon-reload; enable --now holon.service; disable --now holon.service; daemon-reload",
	} {
		for _, before := range []string{"", "of before"} {
			s, told := systemctl(t, refused)
			if before != "" {
				must(t, os.WriteFile(s.path(), []byte(before), 0o600))
				want = strings.ReplaceAll(want, "; disable --now holon.service", "")
			}
			err := s.install([]byte("new"))
			if (err == nil) != (refused == "") || err != nil && !strings.Contains(err.Error(), "no systemd here") {
				t.Errorf("where %q is refused: %v", refused, err)
			}
			after, _ := os.ReadFile(s.path())
			if refused == "" {
				before = "new"
			}
			files, err := os.ReadDir(s.dir)
			must(t, err)
			if string(after) != before || len(files) > 1 || len(files) == 1 && before == "" {
				t.Errorf("where %q is refused, the unit is %q beside %v, want %q", refused, after, files, before)
			}
			if got := told(); got != want {
				t.Errorf("where %q is refused, systemctl was told %q, want %q", refused, got, want)
			}
		}
	}
}

func TestTheUnitHasEveryFlag(t *testing.T) {
	given := strings.Fields("--listen a --listen b --no-introduce --pod-range none --service-range 10.0.0.0/16 --tunnel-port 7")
	flags := NewUpCommand("").Flags()
	must(t, flags.Parse(append([]string{"--install"}, given...)))
	if got, want := commandLine("holon", flags), `"holon" "up" "`+strings.Join(given, `" "`)+`"`; got != want {
		t.Errorf("the unit runs %s, want %s", got, want)
	}
}
