//go:build remote

package podman

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/containers/podman/v5/pkg/bindings"
	"holon/runtime"
)

// TestACredentialIsInOneHeader: Podman gets it with the pull, and in no address, which
// would be in its log.
func TestACredentialIsInOneHeader(t *testing.T) {
	var pulls []string
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Libpod-API-Version", "5.0.0")
		if strings.Contains(r.URL.String(), "word") {
			t.Errorf("the password is in %s", r.URL)
		}
		switch {
		case strings.HasSuffix(r.URL.Path, "/images/create"):
			text, err := base64.URLEncoding.DecodeString(r.Header.Get("X-Registry-Auth"))
			if err != nil {
				t.Error(err)
			}
			var auth struct{ Username, Password string }
			if len(text) > 0 && json.Unmarshal(text, &auth) != nil {
				t.Errorf("the header is %q", text)
			}
			pulls = append(pulls, auth.Username+":"+auth.Password)
			_, _ = w.Write([]byte(`{"status": "Download complete", "id": "0123"}`))
		case strings.HasSuffix(r.URL.Path, "/containers/json"):
			_, _ = w.Write([]byte(`[]`))
		case strings.HasSuffix(r.URL.Path, "/json"):
			_, _ = w.Write([]byte(`{"Id": "0123", "Size": 7}`))
		}
	}))
	defer service.Close()
	r := &Runtime{link: newLink("tcp://" + strings.TrimPrefix(service.URL, "http://")), cfg: Config{PullTimeout: time.Minute}}
	defer r.link.close()
	for _, auth := range []runtime.Auth{{User: "user", Password: "pass:word"}, {}} {
		if found, err := r.PullImage(t.Context(), "registry.example/app:1", auth); err != nil || found.ID != "0123" || found.Size != 7 {
			t.Errorf("pulled %+v, %v", found, err)
		}
	}
	if len(pulls) != 2 || pulls[0] != "user:pass:word" || pulls[1] != ":" {
		t.Errorf("pulled with %q", pulls)
	}
}

// pipes is a listener whose connections work in virtual time.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, open := <-p; open {
		return c, nil
	}
	return nil, net.ErrClosed
}
func (p pipes) Close() error   { close(p); return nil }
func (p pipes) Addr() net.Addr { return &net.UnixAddr{} }

// inVirtualTime runs f with a Runtime whose Podman is played by answer. That must end with its request.
func inVirtualTime(t *testing.T, answer http.HandlerFunc, f func(*testing.T, *Runtime)) {
	ping := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Libpod-API-Version", "5.0.0") }))
	defer ping.Close()
	conn, err := connect("tcp://" + strings.TrimPrefix(ping.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	closeIdle(conn)
	client, _ := bindings.GetClient(conn)
	synctest.Test(t, func(t *testing.T) {
		listener, service := make(pipes), &http.Server{Handler: answer}
		go service.Serve(listener)
		defer service.Close()
		client.Client.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			listener <- theirs
			return ours, nil
		}}
		r := &Runtime{link: newLink("unused"), cfg: Config{PullTimeout: defaultPullTimeout}}
		r.link.conn = conn
		defer r.link.close()
		f(t, r)
	})
}

func TestAPullEndsOnlyForLackOfProgress(t *testing.T) {
	// A step is a line of the answer, or a pause.
	const small, large = `{"id": "a", "progressDetail": {"total": 1000}}`, `{"id": "a", "progressDetail": {"total": 4000000000}}`
	almost := defaultPullTimeout - time.Second
	for name, c := range map[string]struct {
		steps  []any
		words  string // of the failure
		silent bool
	}{
		"an hour of progress":           {steps: []any{almost, small, almost, small, almost, small, almost, small, almost, small, almost}},
		"a large image is unpacked":     {steps: []any{large, time.Hour}},
		"no answer":                     {[]any{time.Hour}, "no progress for 10m", true},
		"it hangs halfway":              {[]any{small, time.Hour}, "no progress for 10m", true},
		"a failure":                     {[]any{`{"error": "reading manifest 1: manifest unknown"}`}, "reading manifest", false},
		"a bare cause":                  {[]any{`{"message": "connection refused"}`}, "pinging container registry", true},
		"a bare cause that says it all": {[]any{`{"message": "unauthorized"}`}, "imagePullSecrets", false},
	} {
		inVirtualTime(t, func(w http.ResponseWriter, req *http.Request) {
			if strings.HasSuffix(req.URL.Path, "/images/pull") {
				fmt.Fprint(w, `{"error": "pinging container registry registry.example: connection refused"}`)
				return
			}
			if !strings.HasSuffix(req.URL.Path, "/images/create") {
				fmt.Fprint(w, map[bool]string{true: `[]`, false: `{"Id": "0123"}`}[strings.HasSuffix(req.URL.Path, "/containers/json")])
				return
			}
			for _, step := range c.steps {
				if pause, is := step.(time.Duration); is {
					select {
					case <-time.After(pause):
					case <-req.Context().Done():
					}
					continue
				}
				fmt.Fprint(w, step)
				w.(http.Flusher).Flush()
			}
		}, func(t *testing.T, r *Runtime) {
			_, err := r.PullImage(t.Context(), "registry.example/app:1", runtime.Auth{})
			e, missing := errors.AsType[*runtime.ImageError](err)
			if c.words == "" && err != nil || c.words != "" && (!missing || !strings.Contains(err.Error(), c.words) || e.NoRegistry != c.silent) {
				t.Errorf("%s: %v", name, err)
			}
			if r.link.conn == nil {
				t.Errorf("%s: Podman was blamed", name)
			}
		})
	}
}

type slowWriter struct{}

func (slowWriter) Write(p []byte) (int, error) {
	time.Sleep(2 * archiveLimit)
	return len(p), nil
}

func TestASaveWaitsForItsReaderButNotForPodman(t *testing.T) {
	inVirtualTime(t, func(w http.ResponseWriter, req *http.Request) {
		w.Write(make([]byte, 200_000))
		if req.URL.Query().Get("references") == "hangs" {
			<-req.Context().Done()
		}
	}, func(t *testing.T, r *Runtime) {
		if err := r.SaveImage(t.Context(), "0123", slowWriter{}); err != nil {
			t.Error(err)
		}
		if err := r.SaveImage(t.Context(), "hangs", slowWriter{}); runtime.KindOf(err) != runtime.Unavailable {
			t.Error(err)
		}
	})
}
