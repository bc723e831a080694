// Package manifests has the verbs that read or write whole objects: apply, create, diff, edit
// and delete. It also connects holon compose to them.
package manifests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
)

// manifestBytesMax bounds one manifest file.
const manifestBytesMax = 64 << 20

// document is one object of a manifest and where it was written.
type document struct {
	source string // "web.yaml:12"
	object *unstructured.Unstructured
}

// readManifests reads everything that -f names: files, directories, URLs and
// "-" for stdin. Lists are taken apart. Nothing is returned unless all of it
// can be read, so that a typo at the end does not leave half a manifest applied.
func readManifests(ctx context.Context, a *client.App, sources []string, recursive bool) ([]document, error) {
	files, err := openSources(ctx, a, sources, recursive)
	if err != nil {
		return nil, err
	}
	return parseManifests(sources, files)
}

func openSources(ctx context.Context, a *client.App, sources []string, recursive bool) ([]manifestFile, error) {
	if len(sources) == 0 {
		return nil, term.Usagef("specify a file: -f FILE, -f DIRECTORY, or -f - for stdin")
	}
	var all []manifestFile
	for _, source := range sources {
		files, err := openSource(ctx, a, source, recursive)
		if err != nil {
			return nil, err
		}
		all = append(all, files...)
	}
	return all, nil
}

func parseManifests(sources []string, files []manifestFile) ([]document, error) {
	var all []document
	for _, f := range files {
		docs, err := parseManifest(f.name, f.data)
		if err != nil {
			if isCompose(f) {
				err = fmt.Errorf("%s is a Compose file; use 'holon compose -f %[1]s' with up, down or config", f.name)
			}
			return nil, err
		}
		all = append(all, docs...)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no objects in %s", strings.Join(sources, ", "))
	}
	return all, nil
}

type manifestFile struct {
	name string
	data []byte
}

func openSource(ctx context.Context, a *client.App, source string, recursive bool) ([]manifestFile, error) {
	switch {
	case source == "-":
		data, err := readBounded(a.In, "stdin")
		return []manifestFile{{"stdin", data}}, err
	case strings.HasPrefix(source, "http://") || strings.HasPrefix(source, "https://"):
		data, err := fetchURL(ctx, source)
		return []manifestFile{{source, data}}, err
	}
	paths, err := manifestPaths(source, recursive)
	if err != nil {
		return nil, err
	}
	var files []manifestFile
	for _, p := range paths {
		if strings.EqualFold(strings.TrimSuffix(filepath.Base(p), filepath.Ext(p)), "kustomization") {
			return nil, notBuilt(filepath.Dir(p))
		}
		f, err := os.Open(p)
		if err != nil {
			return nil, err
		}
		data, err := readBounded(f, p)
		f.Close()
		if err != nil {
			return nil, err
		}
		files = append(files, manifestFile{p, data})
	}
	return files, nil
}

// notBuilt says what to do with a kustomization.
func notBuilt(dir string) error {
	return fmt.Errorf("%s is a kustomization, which holon does not support; run: kubectl kustomize %s | holon apply -f -", dir, dir)
}

// addSourceFlags adds the flags that say which manifests to read.
func addSourceFlags(f *pflag.FlagSet, sources *[]string, recursive *bool, usage string) {
	f.StringSliceVarP(sources, "filename", "f", nil, usage)
	f.BoolVarP(recursive, "recursive", "R", false, "include subdirectories")
	f.FuncP("kustomize", "k", "", notBuilt)
	_ = f.MarkHidden("kustomize")
}

// manifestPaths lists a file, the manifests of a directory in their order, or what a pattern
// matches that no shell has expanded.
func manifestPaths(source string, recursive bool) ([]string, error) {
	info, err := os.Stat(source)
	if err != nil {
		if matches, _ := filepath.Glob(source); len(matches) > 0 {
			return matches, nil
		}
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("the path %q does not exist", source)
		}
		return nil, err
	}
	if !info.IsDir() {
		return []string{source}, nil
	}
	var paths []string
	root := source + string(filepath.Separator) // so that a link to a directory is followed
	err = filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && !recursive:
			return filepath.SkipDir
		case !d.IsDir() && slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path)):
			paths = append(paths, path)
		}
		return nil
	})
	if err == nil && len(paths) == 0 {
		err = fmt.Errorf("the directory %q has no .yaml, .yml or .json files", source)
	}
	return paths, err
}

func readBounded(r io.Reader, name string) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, manifestBytesMax+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", name, err)
	}
	if len(data) > manifestBytesMax {
		return nil, fmt.Errorf("%s is larger than %d MiB", name, manifestBytesMax>>20)
	}
	return data, nil
}

func fetchURL(ctx context.Context, url string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, term.Usagef("invalid URL %q", url)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, fmt.Errorf("cannot read the manifest: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("cannot read the manifest: %s returned %s", url, resp.Status)
	}
	return readBounded(resp.Body, url)
}
