//go:build remote

package podman

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	goruntime "runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holon/runtime"
	"holon/testnet/registry"
	"holon/testnet/testenv"
)

// withRegistry starts a registry, and a Podman that knows it.
func withRegistry(t *testing.T) (*Runtime, *registry.Registry) {
	hub := registry.Start(t)
	dir, err := os.MkdirTemp("/tmp", "hp")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", dir+"/home")
	if err := hub.Configure(dir + "/home"); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := CleanService(context.Background(), dir); err != nil {
			t.Error(err)
		}
	})
	service, err := StartService(t.Context(), ServiceConfig{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	cfg := testConfig(t, "pull", "n1")
	cfg.URL, cfg.Logger = service.URL, nil
	r, err := New(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r, hub
}

// TestPull asks a registry that stands in for Docker Hub, and for others.
func TestPull(t *testing.T) {
	testenv.Need(t, realPodman)
	r, hub := withRegistry(t)
	files := func(text string) map[string][]byte { return map[string][]byte{"/hello": []byte(text)} }
	pull := func(t *testing.T, ref string, auth runtime.Auth) runtime.Image {
		t.Helper()
		began := time.Now()
		image, err := r.PullImage(t.Context(), ref, auth)
		if err != nil {
			t.Fatalf("%s, after %v: %v", ref, time.Since(began), err)
		}
		return image
	}
	refused := func(t *testing.T, ref string, auth runtime.Auth, words ...string) *runtime.ImageError {
		t.Helper()
		began := time.Now()
		_, err := r.PullImage(t.Context(), ref, auth)
		e, ok := errors.AsType[*runtime.ImageError](err)
		if !ok || runtime.KindOf(err) != runtime.ImageMissing {
			t.Fatalf("%s: %v", ref, err)
		}
		for _, w := range words {
			if !strings.Contains(err.Error(), w) {
				t.Errorf("%s: no word of %q: %v", ref, w, err)
			}
		}
		t.Logf("%s was refused after %v: %v", ref, time.Since(began).Round(time.Millisecond), err)
		return e
	}

	t.Run("short names are those of Docker Hub", func(t *testing.T) {
		for written, repo := range map[string]string{"nginx:1.27": "library/nginx", "someuser/app:1.27": "someuser/app"} {
			hub.Push(t, repo, "1.27", goruntime.GOARCH, files(repo))
			found := pull(t, written, runtime.Auth{})
			full, _ := runtime.ParseImageName(written)
			if !slices.Contains(found.Names, full.Full) || hub.Asked("/v2/"+repo+"/manifests/1.27") == 0 {
				t.Errorf("%s is %+v", written, found)
			}
		}
		refused(t, "nginx:none", runtime.Auth{}, "manifest unknown")
	})
	t.Run("digests", func(t *testing.T) {
		digest := hub.Push(t, "app", "1", goruntime.GOARCH, files("old"))
		hub.Push(t, "app", "1", goruntime.GOARCH, files("new"))
		pinned, tagged := pull(t, hub.Host+"/app:1@"+digest, runtime.Auth{}), pull(t, hub.Host+"/app:1", runtime.Auth{})
		if pinned.ID == tagged.ID || !slices.Contains(pinned.Digests, digest) {
			t.Errorf("%+v and %+v", pinned, tagged)
		}
		refused(t, digest, runtime.Auth{}, "as well as its digest")
	})
	t.Run("several architectures", func(t *testing.T) {
		other := map[string]string{"amd64": "arm64"}[goruntime.GOARCH]
		if other == "" {
			other = "amd64"
		}
		digest := hub.PushList(t, "many", "1", map[string]map[string][]byte{goruntime.GOARCH: files("ours"), other: files("theirs")})
		ours := pull(t, hub.Host+"/many:1-"+goruntime.GOARCH, runtime.Auth{})
		for _, ref := range []string{"/many:1", "/many@" + digest} {
			if found := pull(t, hub.Host+ref, runtime.Auth{}); found.ID != ours.ID {
				t.Errorf("%s is %+v, want %+v", ref, found, ours)
			}
		}
		if found, err := r.FindImage(t.Context(), "many@"+digest); err != nil || found.ID != ours.ID {
			t.Errorf("by the digest of the list: %+v, %v", found, err)
		}
	})
	t.Run("passwords", func(t *testing.T) {
		hub.Push(t, "private", "1", goruntime.GOARCH, files("private"))
		hub.Password("user", "pass:word")
		defer hub.Before(nil)
		ref := hub.Host + "/private:1"
		for _, auth := range []runtime.Auth{{}, {User: "user", Password: "guess"}} {
			if e := refused(t, ref, auth, "imagePullSecrets"); e.NoRegistry || e.Busy {
				t.Errorf("that is an answer: %+v", e)
			}
		}
		pull(t, ref, runtime.Auth{User: "user", Password: "pass:word"})
	})
	t.Run("slow", func(t *testing.T) {
		hub.Push(t, "slow", "1", goruntime.GOARCH, files("slow"))
		hub.Before(func(http.ResponseWriter, *http.Request) bool { time.Sleep(time.Second); return false })
		defer hub.Before(nil)
		pull(t, hub.Host+"/slow:1", runtime.Auth{})
	})
	t.Run("too many requests", func(t *testing.T) {
		hub.Push(t, "busy", "1", goruntime.GOARCH, files("busy"))
		var left atomic.Int64
		left.Store(1)
		hub.Before(func(w http.ResponseWriter, _ *http.Request) bool {
			if left.Add(-1) < 0 {
				return false
			}
			w.Header().Set("Retry-After", "1")
			http.Error(w, `{"errors": [{"code": "TOOMANYREQUESTS", "message": "slow down"}]}`, http.StatusTooManyRequests)
			return true
		})
		defer hub.Before(nil)
		pull(t, hub.Host+"/busy:1", runtime.Auth{})
		left.Store(1000)
		if e := refused(t, hub.Host+"/busy:1", runtime.Auth{}); !e.Busy {
			t.Errorf("it is busy: %+v", e)
		}
	})
	t.Run("breaks off", func(t *testing.T) {
		hub.Push(t, "broken", "1", goruntime.GOARCH, files(strings.Repeat("long ", 1<<20)))
		var left atomic.Int64
		left.Store(1)
		hub.Before(func(w http.ResponseWriter, req *http.Request) bool {
			if req.Method != http.MethodGet || !strings.Contains(req.URL.Path, "/blobs/") || left.Add(-1) < 0 {
				return false
			}
			w.Header().Set("Content-Length", fmt.Sprint(5<<20))
			_, _ = w.Write(make([]byte, 1000))
			panic(http.ErrAbortHandler)
		})
		defer hub.Before(nil)
		left.Store(1000)
		if e := refused(t, hub.Host+"/broken:1", runtime.Auth{}); !e.Busy {
			t.Errorf("it broke off: %+v", e)
		}
		left.Store(0)
		pull(t, hub.Host+"/broken:1", runtime.Auth{})
	})
	t.Run("asked without a pull", func(t *testing.T) { testAskRegistry(t, r, hub) })
}

// thinLink is a registry's answer at 256 kbit/s. It hangs after cut bytes, unless that is 0.
func thinLink(w http.ResponseWriter, req *http.Request, body []byte, cut int) {
	const rate = 32_000
	w.Header().Set("Content-Length", fmt.Sprint(len(body)))
	for sent := 0; sent < len(body) && req.Context().Err() == nil; sent += rate / 10 {
		if cut > 0 && sent >= cut {
			<-req.Context().Done()
			return
		}
		w.Write(body[sent:min(sent+rate/10, len(body))])
		w.(http.Flusher).Flush()
		time.Sleep(time.Second / 10)
	}
}

// TestAPullOverAThinLink takes longer than PullTimeout, is cut in its second layer, and does not fetch the first one again.
func TestAPullOverAThinLink(t *testing.T) {
	testenv.Need(t, testenv.Hours, realPodman)
	r, hub := withRegistry(t)
	r.cfg.PullTimeout = 10 * time.Second
	const small, large = 400_000, 800_000
	hub.PushLayers(t, "thin", "1", goruntime.GOARCH, nil, map[string][]byte{"/a": make([]byte, small)}, map[string][]byte{"/b": make([]byte, large)})
	var cut, firsts atomic.Int64
	cut.Store(large * 3 / 4)
	hub.Before(func(w http.ResponseWriter, req *http.Request) bool {
		if req.Method != http.MethodGet || !strings.Contains(req.URL.Path, "/blobs/") || req.Header.Get("Inner") != "" {
			return false
		}
		whole, inner := httptest.NewRecorder(), req.Clone(req.Context())
		inner.Header.Set("Inner", "yes")
		hub.ServeHTTP(whole, inner)
		if n := whole.Body.Len(); n > small && n < large {
			firsts.Add(1)
		}
		thinLink(w, req, whole.Body.Bytes(), int(cut.Load()))
		return true
	})
	_, err := r.PullImage(t.Context(), hub.Host+"/thin:1", runtime.Auth{})
	if e, ok := errors.AsType[*runtime.ImageError](err); !ok || !e.NoRegistry || !strings.Contains(err.Error(), "no progress") {
		t.Fatalf("with the cut: %v", err)
	}
	cut.Store(0)
	if _, err := r.PullImage(t.Context(), hub.Host+"/thin:1", runtime.Auth{}); err != nil || firsts.Load() != 1 {
		t.Errorf("the first layer was fetched %d times: %v", firsts.Load(), err)
	}
}
