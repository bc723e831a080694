package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

func TestAReportNeedsFiveFullRounds(t *testing.T) {
	for o, fair := range map[options]bool{
		{rounds: 5, cuts: 5}: true, {rounds: 4, cuts: 10}: false, {rounds: 5, cuts: 4}: false, {rounds: 5, cuts: 5, quick: true}: false,
	} {
		if err := fairOptions(o); (err == nil) != fair {
			t.Errorf("%+v: %v", o, err)
		}
	}
}

func TestAReportIsOfOneCommit(t *testing.T) {
	testenv.Need(t, testenv.Program("git"))
	dir := t.TempDir()
	sh := func(script string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
		out, err := output(cmd)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(out)
	}
	commit := sh(`git init -q; mkdir docs; touch main.go docs/report.md; git add .
		git -c user.name=a -c user.email=a@example.com commit -qm first; git rev-parse --short HEAD`)
	for _, c := range []struct{ script, version, refusal string }{
		{"true", "holon 1.0.0-dev+" + commit, ""},
		{"true", "holon 1.0.0-dev+0000000", "make build"},
		{"git tag v1.0.0", "holon 1.0.0", ""},
		{"echo figures >docs/report.md", "holon 1.0.0", ""},
		{"echo change >main.go", "holon 1.0.0", "main.go"},
	} {
		sh(c.script)
		got, err := cleanCommit(t.Context(), filepath.Join(dir, "docs", "report.md"), c.version)
		if c.refusal == "" && got != commit || c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%+v: %q, %v", c, got, err)
		}
	}
}

func TestOnlyIdleTimeIsFree(t *testing.T) {
	const before = "cpu  10 10 10 10 10 10 10 10 10 10\ncpu0 1 2 3"
	for after, want := range map[string]float64{
		"cpu  10 10 10 110 10 10 10 10 10 10": 0,
		"cpu  35 10 35 60 10 10 10 10 35 10":  0.5,
		"cpu  10 10 10 35 60 10 10 35 10 10":  0.75,
	} {
		if got := busyShare(before, after); got != want {
			t.Errorf("%s: %v, want %v", after, got, want)
		}
	}
}
