package manifests

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holon/cmd/holon/compose"
)

const checkoutBytesMax = 16 << 20 // of the manifests and Compose files that are followed

// composeNames are in the order in which Compose prefers them.
var composeNames = []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}

var manifestExtensions = []string{".yaml", ".yml", ".json"}

// checkoutFiles are what a followed path has.
type checkoutFiles struct {
	manifests []manifestFile
	projects  [][]compose.File
	// beside has, by the name of a manifest, the project in whose directory it is. It is nil if such manifests are not read.
	beside map[string][]compose.File
	notes  []string
	bytes  int
}

// readCheckout reads a file, or a directory and all below it. A manifest that it passed over would count as removed, so it fails instead.
func readCheckout(path string, beside bool) (*checkoutFiles, error) {
	files := &checkoutFiles{}
	if beside {
		files.beside = map[string][]compose.File{}
	}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("the repository has no %s", path)
	case err != nil:
		return nil, err
	case info.IsDir():
		return files, files.addDirectory(path)
	}
	f, err := files.read(path)
	if err != nil {
		return nil, err
	}
	if isCompose(f) {
		return files, files.addProject(f)
	}
	files.manifests = append(files.manifests, f)
	return files, nil
}

func (c *checkoutFiles) addDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	if names := projectIn(entries); len(names) > 0 {
		project := make([]manifestFile, len(names))
		for i, name := range names {
			if project[i], err = c.read(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
		if err := c.addProject(project...); err != nil || c.beside == nil {
			return err
		}
		return c.addBeside(dir, c.projects[len(c.projects)-1])
	}
	for _, entry := range entries {
		if err := c.addEntry(filepath.Join(dir, entry.Name()), entry); err != nil {
			return err
		}
	}
	return nil
}

func (c *checkoutFiles) addEntry(path string, entry fs.DirEntry) error {
	extension := filepath.Ext(path)
	switch stem := strings.TrimSuffix(entry.Name(), extension); {
	case strings.HasPrefix(entry.Name(), "."): // such as .github
		return nil
	case entry.IsDir():
		return c.addDirectory(path)
	case strings.EqualFold(stem, "kustomization"), entry.Name() == "Chart.yaml":
		return fmt.Errorf("%s: nodes run neither kustomize nor Helm; commit the manifests that they print, and follow those", path)
	case slices.Contains(manifestExtensions, extension):
		f, err := c.read(path)
		if err == nil && isCompose(f) {
			err = fmt.Errorf("%s is a Compose file; name it compose.yaml in a directory of its own, or follow it alone", path)
		} else if err == nil && isForeign(f) {
			c.passOver(path, "it is no manifest")
			c.bytes -= len(f.data)
			return nil
		}
		c.manifests = append(c.manifests, f)
		return err
	case entry.Type() == fs.ModeSymlink:
		if info, err := os.Stat(path); err != nil || info.IsDir() {
			return fmt.Errorf("%s is a link to a directory, or out of the repository; remove it, or follow a path without it", path)
		}
	}
	return nil
}

// projectIn names the Compose file of a directory, and its override.
func projectIn(entries []fs.DirEntry) (names []string) {
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	i := slices.IndexFunc(composeNames, has)
	if i < 0 {
		return nil
	}
	for _, name := range composeNames {
		if override := strings.Replace(name, ".", ".override.", 1); has(override) {
			return []string{composeNames[i], override}
		}
	}
	return composeNames[i : i+1]
}

func (c *checkoutFiles) addProject(files ...manifestFile) error {
	project, err := composeFiles(files)
	c.projects = append(c.projects, project)
	return err
}

func (c *checkoutFiles) read(path string) (manifestFile, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return manifestFile{}, fmt.Errorf("%s is not a file, or is a link out of the repository", path)
	}
	if c.bytes += int(min(info.Size(), checkoutBytesMax+1)); c.bytes > checkoutBytesMax {
		return manifestFile{}, fmt.Errorf("the manifests are larger than %d MiB together; follow their directories one by one", checkoutBytesMax>>20)
	}
	data, err := os.ReadFile(path)
	return manifestFile{path, data}, err
}
