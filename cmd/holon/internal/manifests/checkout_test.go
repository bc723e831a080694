package manifests

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWhatIsReadOfAnOrdinaryRepository(t *testing.T) {
	const manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
	root := t.TempDir()
	for name, text := range map[string]string{
		"a.yaml": manifest, "package.json": `{"name": "home", "metadata": {"kind": "private"}}`, "mkdocs.yml": "site_name: {{ not YAML\n",
		"typo.yaml": strings.Replace(manifest, "apiVersion", "apiversoin", 1), "broken.yaml": manifest + "\t{",
		"shop/compose.yaml": "services: {web: {image: web, volumes: [./conf:/conf:ro, ./own.yaml:/own.yaml]}}\n",
		"shop/ingress.yaml": manifest, "shop/k8s/job.yml": manifest, "shop/conf/mounted.yaml": manifest, "shop/own.yaml": manifest,
	} {
		if os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755) != nil || os.WriteFile(filepath.Join(root, name), []byte(text), 0o644) != nil {
			t.Fatal("cannot write", name)
		}
	}
	// A manifest with a mistake is read, and then fails. Passed over, it would have its objects pruned.
	for beside, want := range map[bool]string{false: "a.yaml broken.yaml typo.yaml", true: "a.yaml broken.yaml shop/ingress.yaml shop/k8s/job.yml typo.yaml"} {
		files, err := readCheckout(root, beside)
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, f := range files.manifests {
			names = append(names, strings.TrimPrefix(f.name, root+"/"))
		}
		if got := strings.Join(names, " "); got != want || len(files.projects) != 1 || len(files.notes) != 2 {
			t.Errorf("it reads %s and %d projects, and notes %q; want %s", got, len(files.projects), files.notes, want)
		}
	}
}
