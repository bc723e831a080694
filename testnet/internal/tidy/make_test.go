package tidy

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

// All makefiles share one set of variables, with each other and with make's command line.
func TestAnIncludedMakefileKeepsItsVariables(t *testing.T) {
	files, err := unignoredFiles(checkout)
	if err != nil {
		t.Fatal(err)
	}
	included := map[string][]byte{}
	for _, name := range files {
		if path.Ext(name) == ".mk" {
			if included[name], err = fs.ReadFile(checkout, name); err != nil {
				t.Fatal(err)
			}
		}
	}
	for owner, text := range included {
		for _, set := range regexp.MustCompile(`(?m)^([\w-]+) *[:?]?=`).FindAllSubmatch(text, -1) {
			mention := regexp.MustCompile(`(?m)\$\(` + string(set[1]) + `[:)]|^` + string(set[1]) + ` *[:?]?=`)
			for other, text := range included {
				if other != owner && mention.Match(text) {
					t.Errorf("%s sets %s, and %s uses that name: rename one, or set it in the Makefile", owner, set[1], other)
				}
			}
		}
	}
}

// simulatedApt is Debian's apt-get, which only says what it would do to the packages in its directory.
const simulatedApt = `#!/bin/bash
set -o pipefail
[ "$1" = install ] || exit 0
cd "$(dirname "$0")"
log=done; [[ $* != *--simulate* ]] || log=/dev/null
printf 'Dir "%s"; Dir::State::status "%s";' "$PWD" "$PWD/status" >apt.conf
APT_CONFIG=apt.conf PATH=${PATH#*:} apt-get --simulate --with-source ./Packages "$@" | tee -a $log
`

func TestInstallingNeverRemovesAPackage(t *testing.T) {
	testenv.Need(t, testenv.Program("bash", "apt-get", "dpkg-query"))
	stanza := func(name, more string) string {
		return "Package: " + name + "\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none\n" + more + "\n"
	}
	const installed, offered = "Status: install ok installed\n", "Filename: a.deb\nSize: 1\n"
	for wanted, c := range map[string]struct{ done, refusal string }{
		"podman runc":           {done: "Inst podman"},
		"podman busybox-static": {refusal: "apt would remove busybox"},
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"status":   stanza("containerd.io", installed+"Provides: containerd, runc\nConflicts: runc\n") + stanza("busybox", installed),
			"Packages": stanza("podman", offered) + stanza("runc", offered) + stanza("busybox-static", offered+"Conflicts: busybox\n"),
			"apt-get":  simulatedApt, "sudo": "#!/bin/sh\nexec \"$@\"\n",
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.Command("../../deps.sh", wanted, "")
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"), "DPKG_ADMINDIR="+dir)
		said, err := cmd.CombinedOutput()
		log, _ := os.ReadFile(filepath.Join(dir, "done"))
		done := strings.Join(regexp.MustCompile(`(?m)^(Inst|Remv) \S+`).FindAllString(string(log), -1), ", ")
		if done != c.done || (err != nil) != (c.refusal != "") || !strings.Contains(string(said), c.refusal) {
			t.Errorf("%s: apt did %q, want %+v; %v:\n%s", wanted, done, c, err, said)
		}
	}
}
