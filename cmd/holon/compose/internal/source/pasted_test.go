package source

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
)

// paste reads a text in a directory that has files and variables, all with the value "private". DIR stands for that directory.
func paste(t *testing.T, text, variables string) (project *types.Project, said string, err error) {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("OWN", "private")
	for name, text := range (files{
		".env": "OWN=private", "other.env": "OWN=private", "other.yaml": "services: {b: {image: private, environment: {private: 1.10}}}",
	}) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	f := File{"compose.yaml", []byte(strings.ReplaceAll(text, "DIR", dir))}
	project, err = LoadPasted(t.Context(), f, variables, Options{Warn: func(text string) { said += text }})
	return project, said, err
}

func TestAPastedProjectHasOnlyItsOwnVariables(t *testing.T) {
	project, _, err := paste(t, `name: shop
services:
  a:
    image: a:${TAG}${OWN}
    environment: [OWN]
    env_file: [./.env, {path: DIR/other.env, required: false}]
    volumes: [/srv/a:/a]
  b: {extends: a}
`, "TAG=1\n")
	if err != nil {
		t.Fatal(err)
	}
	b := project.Services["b"]
	if b.Image != "a:1" || b.Environment["OWN"] != nil || *b.Environment["TAG"] != "1" || b.Volumes[0].Source != "/srv/a" {
		t.Errorf("the service has the image %s, %v and %v", b.Image, b.Environment.ToMapping(), b.Volumes)
	}
}

func TestAPastedProjectReadsNoFile(t *testing.T) {
	const noFiles = "no other files"
	for text, want := range map[string]string{
		"include: [DIR/other.yaml]":                                                           "compose.yaml:2: include",
		"services: {a: {image: a}}\n---\ninclude: [other.yaml]":                               noFiles,
		"services: {a: {extends: {file: DIR/other.yaml, service: b}}}":                        "services.a.extends",
		"x-a: &a {extends: {file: DIR/other.yaml, service: b}}\nservices: {a: {<<: *a}}":      noFiles,
		"services: {a: {image: a}}\njobs: {j: {extends: {file: DIR/other.yaml, service: b}}}": noFiles,
		"services: {a: {image: a, env_file: DIR/other.env}}":                                  noFiles,
		"services: {a: {image: a, label_file: other.env}}":                                    noFiles,
		"services: {a: {build: .}}":                                                           "cannot build",
		"services: {a: {image: a, volumes: [../data:/data]}}":                                 "no directory for ../data",
		"services: {a: {image: a, volumes: ['~/data:/data']}}":                                "no directory for ~/data",
	} {
		_, said, err := paste(t, "name: shop\n"+text, "")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(said+err.Error(), "private") {
			t.Errorf("%s: %v, and the warnings %q; want %q", text, err, said, want)
		}
	}
	if _, _, err := paste(t, "services: {a: {image: a}}", ""); err == nil || !strings.Contains(err.Error(), "has no name") {
		t.Errorf("without a name: %v", err)
	}
}
