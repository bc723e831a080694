package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

const top = "../../.."

func read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(top, name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// shell runs a script in dir, in which $0 is packaging/version.sh.
func shell(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	versionScript, err := filepath.Abs(filepath.Join(top, "packaging/version.sh"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("bash", append([]string{"-euc", script, versionScript}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", script, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestTheChangelogHasOneSectionARelease(t *testing.T) {
	releases, err := readReleases("released")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{strings.Replace(read(t, "cmd/holon/VERSION"), "-dev", " (unreleased)", 1)}
	for _, r := range releases {
		want = append(want, r.version)
	}
	var got []string
	for _, heading := range regexp.MustCompile(`(?m)^## (.*)`).FindAllStringSubmatch(read(t, "CHANGELOG.md"), -1) {
		got = append(got, heading[1])
	}
	slices.Sort(got)
	slices.Sort(want)
	if want = slices.Compact(want); !slices.Equal(got, want) {
		t.Errorf("CHANGELOG.md has the sections %q; cmd/holon/VERSION and released/ call for %q", got, want)
	}
}

func TestWhatABuildCallsItself(t *testing.T) {
	testenv.Need(t, testenv.Program("bash", "git"))
	const commit = "git init -q; git add .; git -c user.name=a -c user.email=a@example.com -c commit.gpgsign=false commit -qm a; "
	for _, c := range []struct{ number, prepare, want string }{
		{"1.2.0-dev", "", `1.2.0-dev`},
		{"1.2.0-dev", commit, `1.2.0-dev\+[0-9a-f]{7,}`},
		{"1.2.0", "", `1.2.0`},
		{"1.2.0", commit, `1.2.0`},
		{"1.2.0", commit + "touch patch; git add patch; ", `1.2.0\+[0-9a-f]{7,}-dirty`},
	} {
		got := shell(t, t.TempDir(), `mkdir -p cmd/holon; echo $1 >cmd/holon/VERSION; `+c.prepare+`"$0"`, c.number)
		if !regexp.MustCompile("^" + c.want + "$").MatchString(got) {
			t.Errorf("%s after %q: got %q, want %s", c.number, c.prepare, got, c.want)
		}
	}
}

func TestPackagesSortInTheOrderOfTheirBuilds(t *testing.T) {
	testenv.Need(t, testenv.Program("bash", "dpkg"))
	debian := func(version, day string) string {
		return shell(t, top, `SOURCE_DATE_EPOCH=$(date -d $2 +%s) "$0" debian $1`, version, day)
	}
	number := strings.TrimSuffix(read(t, "cmd/holon/VERSION"), "-dev")
	order := []string{
		"0~20261226.043052.921c3eb", // the package of 0.2.0; 0.1.0 had none
		"0~20991231.235959.dev",     // 0.2.0 built without git, which took the time of the build
		"0.2.0",                     // 0.2.0 built from a tag of one's own
		debian(number+"-dev+fffffff", "2027-01-01"),
		debian(number+"-dev+fffffff-next", "2027-01-01"),
		debian(number+"-dev+0000000", "2027-01-02"),
		debian(number+"-dev", "2027-01-03"),
		debian(number, "2027-01-04"),
		debian(number+"-next", "2027-01-04"),
	}
	for i := range order[1:] {
		shell(t, top, `dpkg --validate-version "$2"; dpkg --compare-versions "$1" lt "$2"`, order[i], order[i+1])
	}
}
