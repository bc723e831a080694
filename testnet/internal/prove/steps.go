package main

import (
	"cmp"
	"os"
	"path"
	"slices"
	"strings"

	"holon/testnet/internal/suites"
	"holon/testnet/testenv"
)

// step is one command of a suite.
type step struct {
	dir       string
	args, env []string
	mustPass  []string // go test succeeds when a name matches nothing, or its test skips
}

func makeStep(target string) step {
	return step{args: []string{"make", "--no-print-directory", "--keep-going", target, "TEST_FLAGS=-json -count=1"}}
}

func (r *runner) steps(s suites.Suite) (steps []step) {
	for _, call := range s.Tests {
		if call.Fuzz {
			steps = append(steps, r.fuzzSteps(call)...)
		} else {
			steps = append(steps, r.testStep(s.Tier, call))
		}
	}
	for target := range strings.FieldsSeq(s.Make) {
		steps = append(steps, makeStep(target))
	}
	return steps
}

// goStep calls the go command on the packages of a call, in their module.
func (r *runner) goStep(call suites.Tests, args ...string) step {
	s := step{args: slices.Concat([]string{"go"}, args, []string{"-tags=" + cmp.Or(call.Tags, os.Getenv("HOLON_TAGS"))})}
	if call.Race {
		s.args, s.env = append(s.args, "-race"), strings.Fields(os.Getenv("HOLON_RACE"))
	}
	for _, p := range call.In(r.tree) {
		s.dir, s.args = p.Module, append(s.args, path.Join("holon", p.Dir))
	}
	return s
}

func (r *runner) compileStep(call suites.Tests) step {
	return r.goStep(call, "list", "-test", "-export", `-f={{""}}`)
}

func (r *runner) testStep(tier suites.Tier, call suites.Tests) step {
	s := r.goStep(call, "test", "-json", "-vet=off", "-count=1", "-p=1", "-timeout=1h")
	s.env = append(s.env, "HOLON_TEST_SYSTEM=1")
	if tier == suites.Third {
		s.args, s.env = append(s.args, "-timeout=3h"), append(s.env, "HOLON_TEST_LONG=1")
	}
	// The variables come last, because sudo sets a PATH of its own.
	launcher := cmp.Or(os.Getenv("HOLON_AS_SYSTEM"), "env")
	if call.Computes {
		launcher = "nice -n 19 env"
	}
	for variable := range strings.FieldsSeq(call.Env) {
		launcher += " '" + r.expand(variable) + "'"
	}
	s.args = append(s.args, "-exec="+launcher)
	if call.Run != "" {
		s.mustPass = strings.Fields(call.Run)
		s.args = append(s.args, "-run="+suites.Pattern(s.mustPass...))
	}
	if skipped := r.table.Skipped(tier, call); len(skipped) > 0 {
		s.args = append(s.args, "-skip="+suites.Pattern(skipped...))
	}
	s.args = append(s.args, strings.Fields(r.expand(call.Flags))...)
	return s
}

// fuzzSteps has a step for each target, since go test fuzzes one at a time.
func (r *runner) fuzzSteps(call suites.Tests) (steps []step) {
	for _, p := range call.In(r.tree) {
		for _, name := range call.Compiled(p) {
			if !strings.HasPrefix(name, "Fuzz") {
				continue
			}
			// An interrupt ends the search, because Go now and then takes the end of its own -fuzztime for a failure.
			// By default, the first new input may be minimized for longer than the whole search lasts.
			s := r.goStep(suites.Tests{Packages: p.Dir}, "test", "-json", "-vet=off", "-run=^$", "-fuzz="+suites.Pattern(name),
				r.expand("-exec=timeout --foreground --preserve-status --signal=INT ${FUZZ:-20s}"), "-fuzzminimizetime=100x")
			s.mustPass = []string{name}
			steps = append(steps, s)
		}
	}
	return steps
}

// expand fills in the variables that [suites.Tests] describes.
func (r *runner) expand(text string) string {
	return os.Expand(text, func(variable string) string {
		if name, usual, isSetting := strings.Cut(variable, ":-"); isSetting {
			return cmp.Or(r.setting(name), usual)
		}
		return cmp.Or(map[string]string{"SEED": r.seed, "BIN": testenv.Bin()}[variable], os.Getenv(variable))
	})
}
