// Package suites has the table of all test suites, and works out which tests of a source tree each of them runs.
// The command testnet/internal/prove runs them, and testnet/internal/tidy checks that no test is left out.
package suites

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Tier says when a suite runs. Its value is the word in `make test-system` and `make test-long`.
type Tier string

const (
	Gate   Tier = "gate"
	Second Tier = "system"
	Third  Tier = "long"
)

// Suite is a group of tests with one result, and one row in the record.
type Suite struct {
	// Name makes the target test-NAME. The parts of a long suite are NAME.PART, and that target runs them all.
	Name string
	Tier Tier
	// About lists the paths whose change makes the suite owed, as patterns of git.
	About string
	// Needs lists the targets of make that install and build what it uses.
	Needs string
	// Shares is set if it mostly waits, and may run beside other such suites of its tier.
	Shares bool
	Tests  []Tests
	// Make is a target that runs checks of its own, after Tests.
	Make string
	// Runs names a package whose tests that target runs.
	Runs string
}

// Tests is one call of `go test`. Its lists are separated by spaces. In Flags and Env, $SEED is the seed of the run, $BIN the
// checkout's bin, and ${NAME:-VALUE} something that the command line of make may set.
type Tests struct {
	// Packages are directories of one module, from the top of the tree. They may end in "...".
	Packages string
	Where    func(*Package) bool // nil: all of them
	// Run and Skip are expressions for whole names. In Run, a slash leads to a subtest.
	Run, Skip string
	// Rest also skips what other suites of the tier name in the same Packages.
	Rest bool
	// Tags replace the build tags of the Makefile.
	Tags       string
	Flags, Env string
	Race       bool
	// Computes is set for tests that need no root. They get the processor time that others leave.
	Computes bool
	// Fuzz has each fuzz target search for new inputs, in place of running the tests.
	Fuzz bool
}

// Table is a list of suites, in the order in which they run.
type Table []Suite

// Named finds a tier, a suite, or the parts of one.
func (t Table) Named(name string) Table {
	return slices.DeleteFunc(slices.Clone(t), func(s Suite) bool {
		return string(s.Tier) != name && s.Name != name && !strings.HasPrefix(s.Name, name+".")
	})
}

// Skipped lists the expressions for the tests that a call in a tier leaves out.
func (t Table) Skipped(tier Tier, call Tests) []string {
	skipped := strings.Fields(call.Skip)
	if !call.Rest {
		return skipped
	}
	for _, s := range t.Named(string(tier)) {
		for _, other := range s.Tests {
			if !other.Rest && other.Packages == call.Packages {
				skipped = append(skipped, strings.Fields(other.Run)...)
			}
		}
	}
	return skipped
}

// In picks the packages of a tree that the call tests. As for the go command, "..." stops at another module.
func (call Tests) In(tree []*Package) []*Package {
	return slices.DeleteFunc(slices.Clone(tree), func(p *Package) bool {
		listed := slices.ContainsFunc(strings.Fields(call.Packages), func(pattern string) bool {
			folder, whole := strings.CutSuffix(pattern, "...")
			folder = path.Clean(folder)
			return p.Dir == folder || whole && within(p.Dir, folder) && within(folder, p.Module)
		})
		return !listed || len(call.Compiled(p)) == 0 || call.Where != nil && !call.Where(p)
	})
}

// Compiled lists the tests of a package that the call's build tags let in.
func (call Tests) Compiled(p *Package) (names []string) {
	isSet := func(tag string) bool {
		return tag == "linux" || tag == "race" && call.Race || tag == "remote" && call.Tags == "" || tag == call.Tags
	}
	for _, test := range p.tests {
		if test.build == nil || test.build.Eval(isSet) {
			names = append(names, test.name)
		}
	}
	return names
}

// Pattern joins expressions for whole names into the value of -run or -skip.
func Pattern(names ...string) string {
	return "^" + strings.ReplaceAll(strings.Join(names, "$|^"), "/", "$/^") + "$"
}

// Matching returns a function that reports whether an expression is for a test with that whole name.
func Matching(expression string) func(name string) bool {
	return regexp.MustCompile("^" + expression + "$").MatchString
}

func within(dir, folder string) bool {
	return folder == "." || dir == folder || strings.HasPrefix(dir, folder+"/")
}
