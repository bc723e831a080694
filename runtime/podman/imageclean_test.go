//go:build remote

package podman

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	goruntime "runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/testnet/registry"
)

// testAskRegistry: the answer is the registry's, for every kind of manifest, although Podman has the image.
func testAskRegistry(t *testing.T, r *Runtime, hub *registry.Registry) {
	hub.Before(nil)
	files := map[string][]byte{"/hello": []byte("asked")}
	single := hub.Push(t, "ask", "single", goruntime.GOARCH, files)
	list := hub.PushList(t, "ask", "list", map[string]map[string][]byte{goruntime.GOARCH: files})
	manifest := httptest.NewRecorder()
	hub.ServeHTTP(manifest, httptest.NewRequest(http.MethodGet, "/v2/ask/manifests/single", nil))
	const oci = "application/vnd.oci.image.manifest.v1+json"
	put := httptest.NewRequest(http.MethodPut, "/v2/ask/manifests/oci",
		bytes.NewReader(bytes.Replace(manifest.Body.Bytes(), []byte(manifest.Header().Get("Content-Type")), []byte(oci), 1)))
	put.Header.Set("Content-Type", oci)
	hub.ServeHTTP(httptest.NewRecorder(), put)
	refs := []string{"ask@" + single, "ask@" + list, "ask:list", "ask:single", "ask:oci"}
	var id string
	for _, ref := range refs[:4] {
		i, err := r.PullImage(t.Context(), hub.Host+"/"+ref, runtime.Auth{})
		if id = i.ID; err != nil {
			t.Fatal(err)
		}
	}
	for _, status := range []int{http.StatusOK, http.StatusNotFound, http.StatusUnauthorized} {
		hub.Before(func(w http.ResponseWriter, req *http.Request) bool {
			refused := status != http.StatusOK && strings.Contains(req.URL.Path, "/manifests/")
			if refused {
				w.WriteHeader(status)
			}
			return refused
		})
		for _, ref := range refs {
			if err := r.AskRegistry(t.Context(), hub.Host+"/"+ref); (err == nil) != (status == http.StatusOK) {
				t.Errorf("%s from a registry that answers %d: %v", ref, status, err)
			}
		}
	}
	if err := r.RemoveImage(t.Context(), id); err != nil {
		t.Errorf("an image with tags and digests: %v", err)
	}
}

func TestRemoveImage(t *testing.T) {
	r, ctx := newRuntime(t, "clean", "n1"), t.Context()
	const first, second, child = "localhost/clean:1", "localhost/clean:2", "localhost/clean:child"
	if err := LoadImage(ctx, testService.URL, first, map[string]string{"/clean": "imageclean_test.go"}, []string{"/clean"}); err != nil {
		t.Fatal(err)
	}
	found, err := r.FindImage(ctx, first)
	if err != nil {
		t.Fatal(err)
	}
	listed := func() (i runtime.Image) {
		all, err := r.Images(ctx)
		if at := slices.IndexFunc(all, func(i runtime.Image) bool { return i.ID == found.ID }); err != nil {
			t.Fatal(err)
		} else if at >= 0 {
			i = all[at]
		}
		return i
	}
	podman(t, "tag", first, second)
	podman(t, "create", "--name", "the-hosts", first)
	podman(t, "commit", "--quiet", "the-hosts", child)
	if err := r.RemoveImage(ctx, found.ID); err == nil {
		t.Error("an image that the host's container uses was removed")
	}
	if i := listed(); i.Used != 1 || !i.Base || !slices.Equal(i.Names, []string{first, second}) {
		t.Fatalf("it is now %+v", i)
	}
	podman(t, "rm", "the-hosts")
	podman(t, "rmi", child)
	for range 2 {
		if err := r.UntagImage(ctx, found.ID, second); err != nil || !slices.Equal(listed().Names, []string{first}) {
			t.Errorf("without its second name it is %+v, %v", listed(), err)
		}
	}
	podman(t, "tag", first, second)
	if err := r.RemoveImage(ctx, found.ID); err != nil || listed().ID != "" {
		t.Errorf("it is left as %+v, %v", listed(), err)
	}
	if disk, err := r.ImageDisk(ctx); err != nil || disk.ID == "" || disk.Total <= 0 {
		t.Errorf("the disk is %+v, %v", disk, err)
	}
}

// The real conmon rotates three times. The container waits after each half piece, so the keeper is never late.
func TestLogKeepsAPieceThroughConmon(t *testing.T) {
	r := newRuntime(t, "pieces", "n1")
	const lines, steps = testLogMax / 2 / 150, 7
	spec := pod(t, r, "pieces", fmt.Sprintf(`n=0; for s in 1 2 3 4 5 6 7; do until [ -e /tmp/$s ]; do sleep 0.05; done
		while [ $n -lt $((s*%d)) ]; do n=$((n+1)); printf '%%099d\n' $n; done; done`, lines))
	if err := r.EnsurePod(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	root := fmt.Sprintf("/proc/%d/root/tmp/", pidOf(t, containerName(spec.ID, "main", 0)))
	var followed bytes.Buffer
	done := make(chan error, 1)
	in, out := io.Pipe()
	go func() {
		done <- r.Logs(t.Context(), spec.ID, "main", runtime.LogOptions{Follow: true, Tail: -1}, out)
		out.Close()
	}()
	for step := 1; step <= steps; step++ {
		if err := touch(fmt.Sprint(root, step)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(&followed, in, lines*100); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-done; err != nil || !strings.HasSuffix(followed.String(), fmt.Sprintf("%099d\n", steps*lines)) {
		t.Fatalf("followed %d bytes: %v", followed.Len(), err)
	}
	awaitState(t, r, spec.ID, 0, runtime.Exited)
	if err := r.StartContainer(t.Context(), spec, "main", 1); err != nil {
		t.Fatal(err)
	}
	for _, opts := range []runtime.LogOptions{{Tail: -1}, {Tail: 2 * lines}, {Tail: -1, Since: time.Hour}} {
		opts.Previous = true
		if got := logOf(t, r, spec.ID, opts); len(got) < 2*lines*100 || len(got) > 2*testLogMax || !strings.HasSuffix(followed.String(), got) {
			t.Errorf("%+v: %d lines, or not the last ones", opts, len(got)/100)
		}
	}
}
