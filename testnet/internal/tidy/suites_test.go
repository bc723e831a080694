package tidy

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"holon/testnet/internal/suites"
)

func TestEveryTestBelongsToASuite(t *testing.T) {
	faults, err := suites.All.Check(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for _, fault := range faults {
		t.Errorf("%s: see testnet/internal/suites/table.go", fault)
	}
}

// The second tier runs these packages without the race detector, however concurrent their imports are.
func TestTheSuiteOfPurePackagesHasNoOthers(t *testing.T) {
	packages, err := suites.Read(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for _, call := range suites.All.Named("pure")[0].Tests {
		for _, p := range call.In(packages) {
			if !matches(p.Dir, pure) && !forTests(p.Dir) {
				t.Errorf("testnet/internal/suites/table.go takes %s for pure, but rules_test.go does not hold it to that", p.Dir)
			}
		}
	}
}

func TestPlantedFaultsOfTheSuitesAreFound(t *testing.T) {
	table := suites.Table{
		{Name: "quick", Tier: suites.Gate, Needs: "build", Tests: []suites.Tests{{Packages: "a", Run: "TestOne/part"}}},
		{Name: "all", Tier: suites.Third, About: "*.md", Tests: []suites.Tests{{Packages: "...", Skip: "TestSlow.*", Race: true}}},
		{Name: "slow", Tier: suites.Third, Tests: []suites.Tests{{Packages: "a", Run: "TestSlow"}}},
	}
	const newTest = "package p; func TestNew() {}"
	for name, c := range map[string]struct{ file, text, want string }{
		"a test in a new package": {"b/b_test.go", newTest, ""},
		"in another module":       {"other/o_test.go", newTest, "TestNew in other belongs to no suite"},
		"behind a tag":            {"a/b_test.go", "//go:build rare\n" + newTest, "TestNew in a belongs to no suite"},
		"hidden from the race":    {"b/b_test.go", "//go:build !race\n" + newTest, "TestNew in b belongs to no suite"},
		"skipped by its name":     {"a/b_test.go", "package p; func TestSlower() {}", "TestSlower in a belongs to no suite"},
		"never fuzzed":            {"a/b_test.go", "package p; func FuzzNew() {}", "FuzzNew in a belongs to no suite"},
		"a target":                {"more.mk", "build:\ntest-new: build\n", "the target test-new belongs to no suite"},
		"a renamed test":          {"a/a_test.go", "package p; func TestOneMore() {}; func TestSlow() {}", "quick names TestOne/part"},
		"a renamed need":          {"more.mk", "compile:\n", "quick names build"},
		"a removed folder":        {"a.md", "", "all names *.md"},
	} {
		tree := fstest.MapFS{
			"Makefile": {Data: []byte("include more.mk\ntest-slow:\n")}, "more.mk": {Data: []byte("build:\n")}, "a.md": {}, "other/go.mod": {},
			"a/a_test.go": {Data: []byte("package p; func TestOne() {}; func TestSlow() {}")},
		}
		delete(tree, c.file)
		if c.text != "" {
			tree[c.file] = &fstest.MapFile{Data: []byte(c.text)}
		}
		faults, err := table.Check(tree)
		if err != nil || len(faults) != min(len(c.want), 1) || !strings.Contains(strings.Join(faults, ""), c.want) {
			t.Errorf("%s: got %q, %v; want %q", name, faults, err, c.want)
		}
	}
}

// newerLibraries are those that a client needs in a later version than holon has. Few packages import them.
var newerLibraries = map[string]string{
	"github.com/go-jose/go-jose/v4":         "Pebble",
	"github.com/cyphar/filepath-securejoin": "Helm",
}

// Another version of one small library has everything that imports it compiled and linted again.
func TestTheModulesShareTheirLibraries(t *testing.T) {
	required := func(file string) map[string]string {
		text, err := fs.ReadFile(checkout, file)
		if err != nil {
			t.Fatal(err)
		}
		versions := map[string]string{}
		for _, line := range regexp.MustCompile(`(?m)^(?:\t|require )(\S+) (v\S+)`).FindAllStringSubmatch(string(text), -1) {
			versions[line[1]] = line[2]
		}
		return versions
	}
	ours := required("go.mod")
	modules, _ := fs.Glob(checkout, "testnet/*/go.mod")
	if len(ours) == 0 || len(modules) == 0 {
		t.Fatalf("found %d libraries and %d other modules", len(ours), len(modules))
	}
	for _, file := range modules {
		for library, version := range required(file) {
			if want, shared := ours[library]; shared && version != want && newerLibraries[library] == "" {
				t.Errorf("%s has %s %s, and go.mod has %s", file, library, version, want)
			}
		}
	}
}
