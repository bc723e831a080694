package manifests

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"holon/cmd/holon/compose"
)

// A repository has more than manifests: package.json, a proxy's configuration, a Compose file for development.

// manifestKey finds the keys that a manifest has at its top, also in a file that cannot be parsed.
var manifestKey = regexp.MustCompile(`(?im)(?:^(?:- )?|[{,]\s*)["']?(apiVersion|kind|metadata)["']?\s*:`)

// isForeign reports whether a file is not meant to be a manifest. One that is passed over counts as removed, so a manifest with a
// mistake must not pass for such a file: any two of the three keys make it one.
func isForeign(f manifestFile) bool {
	text, err := ReadText(f.name, f.data)
	if err != nil {
		return false
	}
	keys := map[string]bool{}
	var top map[string]json.RawMessage
	if json.Unmarshal(text, &top) == nil { // indentation says nothing there
		for key := range top {
			if manifestKey.MatchString(key + ":") {
				keys[strings.ToLower(key)] = true
			}
		}
		return len(keys) < 2
	}
	for _, found := range manifestKey.FindAllSubmatch(text, -1) {
		keys[strings.ToLower(string(found[1]))] = true
	}
	docs, err := parseManifest(f.name, f.data)
	return len(keys) < 2 && (err != nil || len(docs) > 0) // an empty file is worth no note
}

func (c *checkoutFiles) passOver(path, why string) {
	c.notes = append(c.notes, path+" is passed over: "+why)
}

// addBeside reads the manifests in and below the directory of a project. What its Compose files name is the project's own business.
func (c *checkoutFiles) addBeside(dir string, project []compose.File) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		relative := strings.TrimPrefix(path, dir+"/")
		named := regexp.MustCompile(`(?m)(^|[\s"'=\[,:])(\./)?` + regexp.QuoteMeta(relative) + `/?([\s"':,\]}]|$)`)
		own := slices.ContainsFunc(project, func(f compose.File) bool {
			return f.Name == path || named.Match(f.Text) && (!entry.IsDir() || strings.Contains(string(f.Text), "./"+relative))
		})
		switch {
		case entry.IsDir() && (own || strings.HasPrefix(entry.Name(), ".") || entry.Name() == "node_modules"):
			return fs.SkipDir
		case entry.IsDir() && isTemplates(path):
			c.passOver(path, "nodes run neither kustomize nor Helm")
			return fs.SkipDir
		case own || !entry.Type().IsRegular() || strings.HasPrefix(entry.Name(), ".") || !slices.Contains(manifestExtensions, filepath.Ext(path)):
			return nil
		}
		f, err := c.read(path)
		if err == nil && (isCompose(f) || isForeign(f)) {
			c.passOver(path, "it is no manifest")
			c.bytes -= len(f.data)
		} else {
			c.manifests, c.beside[path] = append(c.manifests, f), project
		}
		return err
	})
}

func isTemplates(dir string) bool {
	return slices.ContainsFunc([]string{"Chart.yaml", "kustomization.yaml", "kustomization.yml"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	})
}
