package tidy

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// checkout is the whole source tree.
var checkout = os.DirFS("../../..")

// unignoredFiles lists the files that the .gitignore at the top of a tree does not exclude. It does not ask git, which
// a source archive has to do without.
func unignoredFiles(tree fs.FS) ([]string, error) {
	text, err := fs.ReadFile(tree, ".gitignore")
	if err != nil {
		return nil, err
	}
	patterns := append(strings.Fields(string(text)), "/.git")
	var files []string
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		ignored := slices.ContainsFunc(patterns, func(pattern string) bool { return ignores(pattern, name, d.IsDir()) })
		if ignored && d.IsDir() {
			return fs.SkipDir
		}
		if !ignored && !d.IsDir() {
			files = append(files, name)
		}
		return nil
	})
	slices.Sort(files)
	return files, err
}

// ignores knows the patterns that our .gitignore uses: a leading slash ties one to the top, a trailing one to directories.
func ignores(pattern, name string, isDir bool) bool {
	pattern, onlyDirs := strings.CutSuffix(pattern, "/")
	pattern, atTop := strings.CutPrefix(strings.TrimPrefix(pattern, "**/"), "/")
	if !atTop {
		parts := strings.Split(name, "/")
		name = path.Join(parts[max(0, len(parts)-1-strings.Count(pattern, "/")):]...)
	}
	matched, _ := path.Match(pattern, name)
	return matched && (isDir || !onlyDirs)
}

func TestAnArchiveIsReadWithoutBuildProducts(t *testing.T) {
	tree := fstest.MapFS{".gitignore": {Data: []byte("/bin/\n*.test\n**/testdata/rapid/\nnode_modules/\n")}}
	want := []string{".gitignore", "a/bin/kept", "a/node_modules", "a/rapid/kept", "a/testdata/kept"}
	for _, name := range append([]string{".git/HEAD", "bin/holon", "a/a.test", "a/testdata/rapid/case", "b/node_modules/c/c.go"}, want[1:]...) {
		tree[name] = &fstest.MapFile{}
	}
	if got, err := unignoredFiles(tree); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
