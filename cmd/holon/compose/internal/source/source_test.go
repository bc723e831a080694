package source

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
)

type files = map[string]string

// read loads compose.yaml among some files.
func read(t *testing.T, all files) (project *types.Project, warnings []string, err error) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range all {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	project, err = Load(t.Context(), []File{{"compose.yaml", []byte(all["compose.yaml"])}}, Options{
		Name: "shop", Warn: func(text string) { warnings = append(warnings, text) },
		Decode: func(_ string, data []byte) ([]byte, error) {
			return []byte(strings.ReplaceAll(string(data), "\x00", "")), nil
		},
	})
	return project, warnings, err
}

// lines repeats a format for 1 to n; %[1]d is the number and %[2]d the one before.
func lines(n int, format string) (text string) {
	for i := 1; i <= n; i++ {
		text += fmt.Sprintf(format, i, i-1)
	}
	return text
}

func TestWhatGrowsIsRefused(t *testing.T) {
	const plain = "services: {a: {image: a}}\n"
	doubling := "A0=xxxxxxxx\n" + lines(40, "A%[1]d=$A%[2]d$A%[2]d\n")
	includes := files{"compose.yaml": "include: [40.yaml]", "0.yaml": plain}
	for i := 1; i <= 40; i++ {
		includes[fmt.Sprintf("%d.yaml", i)] = fmt.Sprintf("include: [%d.yaml, %[1]d.yaml]", i-1)
	}
	for name, tc := range map[string]struct {
		files files
		want  string
	}{
		".env":             {files{"compose.yaml": plain, ".env": doubling}, "MiB"},
		"env_file":         {files{"compose.yaml": "services: {a: {image: a, env_file: e}}", "e": doubling}, "MiB"},
		"label_file":       {files{"compose.yaml": "services: {a: {image: a, label_file: e}}", "e": doubling}, "MiB"},
		"an included .env": {files{"compose.yaml": "include: [sub/c.yaml]", "sub/c.yaml": plain, "sub/.env": doubling}, "MiB"},
		"an endless file":  {files{"compose.yaml": "services: {a: {image: a, env_file: /dev/zero}}"}, "larger than"},
		"a repeated variable": {files{
			"compose.yaml": plain + "x-a: " + strings.Repeat("$A", 99), ".env": "A=" + strings.Repeat("x", 1<<20),
		}, "MiB"},
		"nested defaults": {files{"compose.yaml": plain + "x-a: " + strings.Repeat("${A:-", 9999) + strings.Repeat("}", 9999)}, "variables"},
		"anchors":         {files{"compose.yaml": plain + "x-0: &a0 [x]\n" + lines(40, "x-%[1]d: &a%[1]d [*a%[2]d, *a%[2]d]\n")}, "values"},
		"documents":       {files{"compose.yaml": strings.Repeat(plain+"---\n", documentsMax) + plain}, "documents"},
		"services":        {files{"compose.yaml": "services:\n" + lines(servicesMax+1, "  s%[1]d: {image: a%[2]d}\n")}, "services; split"},
		"includes":        {includes, "values"},
		"port ranges":     {files{"compose.yaml": "services: {a: {image: a, ports: ['$R:$R']}}", ".env": "R=1-65535"}, "values"},
		"extends":         {files{"compose.yaml": "services:\n  s0: {image: a}\n" + lines(500, "  s%[1]d: {extends: s%[2]d, dns: [a]}\n")}, "values"},
	} {
		if _, _, err := read(t, tc.files); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDependencies(t *testing.T) {
	dense, earlier := "services:\n", []string{}
	for i := range 60 {
		dense += fmt.Sprintf("  s%d: {image: a, depends_on: [%s]}\n", i, strings.Join(earlier, ","))
		earlier = append(earlier, fmt.Sprint("s", i))
	}
	project, _, err := read(t, files{"compose.yaml": dense})
	if err != nil {
		t.Fatal(err)
	}
	if got := project.Services["s59"].DependsOn; len(got) != 59 || !got["s0"].Required || got["s0"].Condition != "service_started" {
		t.Errorf("the last service depends on %v", got)
	}
	for services, want := range map[string]string{
		"a: {image: a, depends_on: [b]}, b: {image: a, links: [a]}":    "compose.yaml:1: services.b.depends_on: dependency cycle detected: a -> b -> a",
		"a: {image: a, volumes_from: [a]}":                             "cycle detected: a -> a",
		"a: {image: a, depends_on: [b]}":                               `undefined service "b"`,
		"a: {image: a, depends_on: [b]}, b: {image: a, profiles: [x]}": "add --profile x",
	} {
		if _, _, err := read(t, files{"compose.yaml": "services: {" + services + "}"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", services, err)
		}
	}
}

func TestEnvFilesAsPeopleSaveThem(t *testing.T) {
	const text = "# a note\nUSER_NAME=ann\nGREETING=\"hi $USER_NAME\"\nFROM_SHELL"
	t.Setenv("FROM_SHELL", "shell")
	want := types.Mapping{"USER_NAME": "ann", "GREETING": "hi ann", "FROM_SHELL": "shell", "DOT": "hi ann"}
	for name, saved := range map[string]string{
		"LF": text, "BOM": "\uFEFF" + text, "CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16": strings.Join(strings.Split(text, ""), "\x00") + "\x00",
	} {
		project, _, err := read(t, files{
			"compose.yaml": "services: {a: {image: a, env_file: e, label_file: e, environment: {DOT: $GREETING}}}", ".env": saved, "e": saved,
		})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if a := project.Services["a"]; !maps.Equal(a.Environment.ToMapping(), want) || a.Labels["GREETING"] != "hi ann" {
			t.Errorf("%s: got %q and %q", name, a.Environment.ToMapping(), a.Labels)
		}
	}
	_, _, err := read(t, files{"compose.yaml": "include: [sub/c.yaml]", "sub/c.yaml": "services: {a: {image: a}}", "sub/.env": "A=1\rB=2\r"})
	if err == nil || !strings.Contains(err.Error(), "sub/.env is in UTF-16 or has CR") {
		t.Errorf("an included project: %v", err)
	}
}

func TestWhichVariableWins(t *testing.T) {
	project, _, err := read(t, files{
		"compose.yaml": `services: {a: {image: a, environment: {A: file}, env_file: [one, two, {path: raw, format: raw}, {path: none, required: false}]}}`,
		"one":          "A=one\nB=one\nC=$A\nLATIN=\xe4", "two": "B=${B}two", "raw": "# R=no\nR=\"$A\" # all\r\n",
	})
	if err != nil {
		t.Fatal(err)
	}
	want := types.Mapping{"A": "file", "B": "onetwo", "C": "file", "LATIN": "\xe4", "R": `"$A" # all`}
	if got := project.Services["a"].Environment.ToMapping(); !maps.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestRetypedValues(t *testing.T) {
	project, warnings, err := read(t, files{"base.yaml": "services:\n  base: {build: {context: ., args: {PYTHON: 3.10}}}", "compose.yaml": `
x-common: &common {PIN: 0123, OVERRIDDEN: 1.0}
services:
  a:
    extends: {file: base.yaml, service: base}
    labels: {debug: True}
    environment: {<<: *common, DAY: 2024-03-05, HASH: 12e3, OVERRIDDEN: x, PORT: 80, RATE: 0.5, ON: true, QUOTED: "1.10", SAID: yes, UNSET: }`})
	if err != nil {
		t.Fatal(err)
	}
	a := project.Services["a"]
	want := []string{
		"compose.yaml:7: DAY: YAML reads 2024-03-05 as " + *a.Environment["DAY"], "compose.yaml:7: HASH: YAML reads 12e3 as " + *a.Environment["HASH"],
		"compose.yaml:2: PIN: YAML reads 0123 as " + *a.Environment["PIN"], "compose.yaml:6: debug: YAML reads True as " + a.Labels["debug"],
		"base.yaml:2: PYTHON: YAML reads 3.10 as " + *a.Build.Args["PYTHON"],
	}
	if !slices.EqualFunc(warnings, want, func(got, want string) bool { return strings.HasPrefix(got, want+"; ") }) {
		t.Errorf("got %q\nwant %q", warnings, want)
	}
}
