// Package registry is a registry on this machine that tests pull from, in place of Docker
// Hub or of another one, with what goes wrong with real ones.
package registry

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	served "github.com/google/go-containerregistry/pkg/registry"
)

// Registry listens on a loopback port until its test ends.
type Registry struct {
	Host string // and port

	handler http.Handler
	mu      sync.Mutex
	before  func(w http.ResponseWriter, r *http.Request) bool
	asked   []string
}

// Start begins to serve, by HTTP.
func Start(t testing.TB) *Registry {
	t.Helper()
	r := &Registry{handler: served.New(served.Logger(log.New(io.Discard, "", 0)))}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.Host = strings.TrimPrefix(server.URL, "http://")
	return r
}

// ServeHTTP implements http.Handler.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	before := r.before
	r.asked = append(r.asked, req.Method+" "+req.URL.Path)
	r.mu.Unlock()
	if before == nil || !before(w, req) {
		r.handler.ServeHTTP(w, req)
	}
}

// Before has f see each request first, and answer it if it likes to, which it reports.
func (r *Registry) Before(f func(w http.ResponseWriter, r *http.Request) (answered bool)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.before = f
}

// Asked is how many requests there were for a path that ends so.
func (r *Registry) Asked(end string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.asked {
		if strings.HasSuffix(a, end) {
			n++
		}
	}
	return n
}

// Password lets only one user in.
func (r *Registry) Password(user, password string) {
	r.Before(func(w http.ResponseWriter, req *http.Request) bool {
		if u, p, _ := req.BasicAuth(); u == user && p == password {
			return false
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
		http.Error(w, `{"errors": [{"code": "UNAUTHORIZED", "message": "authentication required"}]}`, http.StatusUnauthorized)
		return true
	})
}

// Configure gives a home to the Podmans of a test, in which this registry is all that there
// is of Docker Hub: its mirror, before a closed port.
func (r *Registry) Configure(home string) error {
	dir := filepath.Join(home, ".config", "containers", "registries.conf.d")
	text := fmt.Sprintf("[[registry]]\nprefix = \"docker.io\"\nlocation = \"127.0.0.1:1\"\n[[registry.mirror]]\nlocation = %q\ninsecure = true\n"+
		"[[registry]]\nlocation = %q\ninsecure = true\n", r.Host, r.Host)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "hub.conf"), []byte(text), 0o600)
}

// Media types.
const (
	typeManifest = "application/vnd.docker.distribution.manifest.v2+json"
	typeIndex    = "application/vnd.docker.distribution.manifest.list.v2+json"
	typeConfig   = "application/vnd.docker.container.image.v1+json"
	typeLayer    = "application/vnd.docker.image.rootfs.diff.tar"
)

type descriptor struct {
	MediaType string            `json:"mediaType"`
	Digest    string            `json:"digest"`
	Size      int               `json:"size"`
	Platform  map[string]string `json:"platform,omitempty"`
}

// Push puts an image in, of programs and other files by their path, and returns the digest
// of its manifest.
func (r *Registry) Push(t testing.TB, repo, tag, arch string, files map[string][]byte) string {
	t.Helper()
	return r.PushConfigured(t, repo, tag, arch, files, map[string]any{"Cmd": []string{"/bin/sh"}})
}

// PushConfigured is Push with what the instructions of a Dockerfile leave in an image, such as Volumes.
func (r *Registry) PushConfigured(t testing.TB, repo, tag, arch string, files map[string][]byte, settings map[string]any) string {
	t.Helper()
	return r.PushLayers(t, repo, tag, arch, settings, files)
}

// PushLayers is PushConfigured with a layer for each set of files.
func (r *Registry) PushLayers(t testing.TB, repo, tag, arch string, settings map[string]any, files ...map[string][]byte) string {
	t.Helper()
	var blobs [][]byte
	var digests []string
	var layers []descriptor
	for _, f := range files {
		layer := layerOf(t, f)
		blobs, digests, layers = append(blobs, layer), append(digests, digestOf(layer)), append(layers, describe(typeLayer, layer))
	}
	config := marshal(t, map[string]any{
		"architecture": arch, "os": "linux", "config": settings,
		"rootfs": map[string]any{"type": "layers", "diff_ids": digests},
	})
	for _, blob := range append(blobs, config) {
		r.put(t, http.MethodPost, fmt.Sprintf("/v2/%s/blobs/uploads/?digest=%s", repo, digestOf(blob)), "application/octet-stream", blob)
	}
	manifest := marshal(t, map[string]any{
		"schemaVersion": 2, "mediaType": typeManifest, "config": describe(typeConfig, config), "layers": layers,
	})
	r.put(t, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, typeManifest, manifest)
	return digestOf(manifest)
}

// PushList puts one image for each architecture in, and returns the digest of their list.
func (r *Registry) PushList(t testing.TB, repo, tag string, files map[string]map[string][]byte) string {
	t.Helper()
	var list []descriptor
	for _, arch := range slices.Sorted(maps.Keys(files)) {
		digest := r.Push(t, repo, tag+"-"+arch, arch, files[arch])
		w := httptest.NewRecorder()
		r.handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v2/"+repo+"/manifests/"+digest, nil))
		d := describe(typeManifest, w.Body.Bytes())
		d.Platform = map[string]string{"architecture": arch, "os": "linux"}
		list = append(list, d)
	}
	index := marshal(t, map[string]any{"schemaVersion": 2, "mediaType": typeIndex, "manifests": list})
	r.put(t, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, typeIndex, index)
	return digestOf(index)
}

// put does not go over the network, where a test may have made trouble.
func (r *Registry) put(t testing.TB, method, path, kind string, body []byte) {
	t.Helper()
	req := httptest.NewRequest(method, path, bytes.NewReader(body))
	req.Header.Set("Content-Type", kind)
	w := httptest.NewRecorder()
	if r.handler.ServeHTTP(w, req); w.Code != http.StatusCreated {
		t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
}

func layerOf(t testing.TB, files map[string][]byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		err := w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, "/"), Mode: 0o755, Size: int64(len(files[name]))})
		if err == nil {
			_, err = w.Write(files[name])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func marshal(t testing.TB, v any) []byte {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func digestOf(b []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(b)) }

func describe(kind string, b []byte) descriptor {
	return descriptor{MediaType: kind, Digest: digestOf(b), Size: len(b)}
}
