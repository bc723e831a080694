package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"holon/testnet/internal/suites"
	"holon/testnet/testenv"
)

// project is a small repository in the current directory. Its targets note that they ran, and fail while a file NAME.broken exists.
type project struct {
	t     *testing.T
	table suites.Table
}

func newProject(t *testing.T) *project {
	testenv.Need(t, testenv.Program("git", "make", "sh"))
	t.Chdir(t.TempDir())
	for _, name := range []string{"MAKEFLAGS", "HOLON_AS_SYSTEM", "SEED"} {
		t.Setenv(name, "")
	}
	p := &project{t, suites.Table{
		{Name: "quick", Tier: suites.Gate, Make: "quick"},
		{Name: "live", Tier: suites.Second, About: "node crdt", Make: "live"},
		{Name: "a", Tier: suites.Third, About: "crdt/*.txt", Make: "a"},
		{Name: "b", Tier: suites.Third, Make: "b"},
		{Name: "c", Tier: suites.Third, Make: "c"},
		{Name: "d", Tier: suites.Third, Needs: "image", Make: "d"},
	}}
	p.commit(`git init -q; mkdir -p node crdt testnet cmd/holon; echo 1.0.0-dev >cmd/holon/VERSION; touch testnet/proofs.tsv
		printf 'quick live a b c d image:\n\t@echo $@ >>.git/ran; test ! -e $@.broken\n' >Makefile`)
	return p
}

func (p *project) commit(script string) {
	p.t.Helper()
	script += "\ngit add .; git -c user.name=a -c user.email=a@example.com -c commit.gpgsign=false commit -qm a"
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		p.t.Fatalf("%v: %s", err, out)
	}
}

// expect runs a command, and compares the targets that ran and a part of its error. It returns the output.
func (p *project) expect(args, wantRan, wantErr string) string {
	p.t.Helper()
	os.Remove(".git/ran")
	var out strings.Builder
	err := command(p.t.Context(), newRunner(p.table, &out), strings.Fields(args))
	ran, _ := os.ReadFile(".git/ran")
	if strings.Join(strings.Fields(string(ran)), " ") != wantRan || (err != nil) != (wantErr != "") || !strings.Contains(fmt.Sprint(err), wantErr) {
		p.t.Fatalf("%s ran %q with the error %v; want %q and %q\n%s", args, ran, err, wantRan, wantErr, &out)
	}
	return out.String()
}

const prove = "record " + recordFile

func TestAChangeOwesItsSuitesAndTheTwoOldest(t *testing.T) {
	p := newProject(t)
	p.expect(prove, "live a b c image d", "")
	p.commit("touch README.md")
	p.expect(prove, "", "")
	p.commit("touch crdt/new.txt")
	p.expect(prove, "live b c a", "")
	p.expect(prove, "", "")
	p.commit("touch node/new.txt")
	if said := p.expect("owed", "", ""); !strings.Contains(said, "3 of 5 suites are owed") {
		t.Error(said)
	}
	p.expect(prove, "live a image d", "")
	p.commit("git checkout -q --orphan other")
	p.expect(prove+" live", "live", "")
	p.expect(prove+" lve", "", "no suite")
}

func TestAFailureStopsNothingAndGetsNoSecondTry(t *testing.T) {
	p := newProject(t)
	p.commit("touch a.broken image.broken")
	p.expect(prove, "live a b c image", "a: failed")
	p.commit(": only the record")
	p.expect(prove, "image", "a failed on this code before")
	p.commit("rm *.broken")
	p.expect(prove, "a image d", "")
}

// interrupter cancels a run when that announces a suite.
type interrupter struct {
	suite  string
	cancel func()
}

func (i interrupter) Write(line []byte) (int, error) {
	if strings.HasPrefix(string(line), "== "+i.suite+",") {
		i.cancel()
	}
	return len(line), nil
}

func TestAnInterruptedProofResumes(t *testing.T) {
	p := newProject(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := command(ctx, newRunner(p.table, interrupter{"b", cancel}), strings.Fields(prove)); err == nil {
		t.Error("an interrupted run succeeds")
	}
	p.expect(prove, "b c image d", "")
}

func TestTheGateRefusesAnUnprovedRelease(t *testing.T) {
	p := newProject(t)
	p.expect("gate", "quick", "")
	p.expect(prove, "live a b c image d", "")
	p.commit("touch node/new.txt")
	p.expect(prove, "live a b", "")
	p.commit("echo 1.0.0 >cmd/holon/VERSION")
	p.expect("gate", "", "have not passed on its code: c, d;")
	p.expect(prove+" system long", "c image d", "")
	p.expect("gate", "quick", "")
}

func TestANamedTestHasToPass(t *testing.T) {
	testenv.Need(t, testenv.Program("go", "env"))
	p := newProject(t)
	p.commit(`echo module holon >go.mod; echo 'package node; import ("os"; "testing")
		func TestGood(t *testing.T) { t.Run("seed"+os.Getenv("RAPID_SEED"), func(t *testing.T) { t.Log("chatter") }) }
		func TestIdle(t *testing.T) { t.Skip() }
		func TestBad(t *testing.T) { t.Error("the reason") }
		func TestDies(t *testing.T) { t.Log("last words"); os.Exit(3) }' >node/a_test.go`)
	for run, c := range map[string]struct{ err, said string }{
		"TestGood/seed1":   {"", "ok  \tholon/node"},
		"TestGood/gone":    {"failed", "no test called TestGood/gone has run"},
		"TestIdle":         {"failed", "no test called TestIdle has run"},
		"TestGood TestBad": {"failed", "the reason"},
		"TestDies":         {"failed", "last words"},
	} {
		p.table[0] = suites.Suite{Name: "quick", Tier: suites.Gate, Tests: []suites.Tests{{Packages: "node", Run: run}}}
		if said := p.expect("gate", "", c.err); !strings.Contains(said, c.said) || strings.Contains(said, "chatter") {
			t.Errorf("%s: want %q, and nothing of what passed:\n%s", run, c.said, said)
		}
	}
}

func TestFuzzingEndsByItselfAndReportsWhatItFinds(t *testing.T) {
	testenv.Need(t, testenv.Hours, testenv.Program("go", "timeout"))
	p := newProject(t)
	p.commit(`echo module holon >go.mod; for limit in node/1000000000 crdt/1; do echo 'package p; import "testing"
		func FuzzLength(f *testing.F) { f.Fuzz(func(t *testing.T, s string) { if len(s) > '${limit#*/}' { t.Error("too long") } }) }' >${limit%/*}/a_test.go
		done`)
	for dir, wantErr := range map[string]string{"node": "", "crdt": "failed"} {
		p.table[0] = suites.Suite{Name: "fuzz", Tier: suites.Third, Tests: []suites.Tests{{Packages: dir, Fuzz: true}}}
		if said := p.expect("run fuzz", "", wantErr); strings.Contains(said, "too long") != (wantErr != "") {
			t.Error(said)
		}
	}
}
