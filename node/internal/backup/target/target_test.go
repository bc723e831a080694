package target_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/internal/backup/target"
	"holon/node/internal/backup/target/targettest"
	"holon/testnet/testenv"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// want checks the identity of an error, if is is not nil, and its words.
func want(t testing.TB, err, is error, text string) {
	t.Helper()
	if err == nil || is != nil && !errors.Is(err, is) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %v with %q", err, is, text)
	}
}

func open(t testing.TB, u target.URL, c target.Credentials, dial target.Dial) target.Target {
	t.Helper()
	opened, err := target.Open(u, c, dial)
	must(t, err)
	t.Cleanup(func() { opened.Close() })
	return opened
}

// onNode opens a directory through a stream. serve plays the other node.
func onNode(t *testing.T, serve func(stream net.Conn)) target.Target {
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	return open(t, target.URL{Kind: target.KindDir, Node: "nas", Path: "/backups"}, target.Credentials{}, func(context.Context, string, string) (io.ReadWriteCloser, error) {
		near, far := net.Pipe()
		serving.Go(func() { defer far.Close(); serve(far) })
		return near, nil
	})
}

// kinds open each kind of target. prepare gets its directory first.
var kinds = map[string]func(t *testing.T, prepare func(dir string)) target.Target{
	"dir": func(t *testing.T, prepare func(string)) target.Target {
		dir := t.TempDir()
		prepare(dir)
		return target.Dir(filepath.Join(dir, "not", "made"))
	},
	"stream": func(t *testing.T, prepare func(string)) target.Target {
		dir := t.TempDir()
		prepare(dir)
		return onNode(t, func(stream net.Conn) { target.Serve(t.Context(), stream, target.Dir(dir)) })
	},
	"sftp": func(t *testing.T, prepare func(string)) target.Target {
		u, c, dir := targettest.SFTP(t)
		prepare(dir)
		return open(t, u, c, nil)
	},
	"s3": func(t *testing.T, _ func(string)) target.Target {
		u, c, _ := targettest.S3(t)
		return open(t, u, c, nil)
	},
}

func listed(t *testing.T, at target.Target, dir string) string {
	t.Helper()
	entries, err := at.List(t.Context(), dir)
	must(t, err)
	var lines []string
	for _, e := range entries {
		if e.Dir {
			lines = append(lines, e.Name+"/")
		} else {
			lines = append(lines, fmt.Sprint(e.Name, ":", e.Size))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}

func TestEveryKindKeepsTheContract(t *testing.T) {
	for name, kind := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, at := t.Context(), kind(t, func(string) {})
			if got := listed(t, at, "") + listed(t, at, "no/such"); got != "" {
				t.Errorf("an empty target lists %q", got)
			}
			want(t, at.ReadAt(ctx, "missing", make([]byte, 1), 0), fs.ErrNotExist, "")

			big := make([]byte, 5<<20+1)
			rand.NewChaCha8([32]byte{}).Read(big)
			must(t, at.Put(ctx, "a/b/big", big), at.Put(ctx, "a/put", []byte("first")), at.Put(ctx, "a/put", []byte("second")),
				at.Create(ctx, "a/created", []byte("first")), at.Create(ctx, "a/created", []byte("second")), at.Put(ctx, "ab", []byte("x")))
			if got := listed(t, at, "") + ", " + listed(t, target.Sub(at, "a"), ""); got != "a/ ab:1, b/ created:5 put:6" {
				t.Errorf("listed %q", got)
			}
			for _, span := range [][2]int{{0, len(big)}, {1, 2}, {len(big) - 70_000, len(big)}} {
				buf := make([]byte, span[1]-span[0])
				if must(t, at.ReadAt(ctx, "a/b/big", buf, int64(span[0]))); !bytes.Equal(buf, big[span[0]:span[1]]) {
					t.Errorf("bytes %v differ", span)
				}
			}
			want(t, at.ReadAt(ctx, "a/put", make([]byte, 4), 3), target.ErrShort, "")
			want(t, at.ReadAt(ctx, "a/put", make([]byte, 1), 100), target.ErrShort, "")

			must(t, at.Remove(ctx, "a/put"), at.Remove(ctx, "a/put"), at.Remove(ctx, "no/such"))
			want(t, at.ReadAt(ctx, "a/put", make([]byte, 1), 0), fs.ErrNotExist, "")
			for _, name := range []string{"../out", "/abs", "a/../../out", "a\x00"} {
				want(t, at.Put(ctx, name, nil), target.ErrRefused, "not a name inside")
				want(t, target.Sub(at, "a").Remove(ctx, name), target.ErrRefused, "not a name inside")
			}

			ended, cancel := context.WithCancel(ctx)
			cancel()
			_, err := at.List(ended, "a")
			want(t, err, context.Canceled, "")
		})
	}
}

func TestAListingHasAllItsPages(t *testing.T) {
	at := kinds["s3"](t, nil)
	const files = 1100
	for i := range files {
		must(t, at.Put(t.Context(), fmt.Sprint("many/", i), []byte("x")))
	}
	if n := len(strings.Fields(listed(t, at, "many"))); n != files {
		t.Errorf("listed %d of %d files", n, files)
	}
}

func TestMain(m *testing.M) {
	testenv.IsolateRoot()
	os.Exit(m.Run())
}

func TestAFullDiskKeepsRoomForSmallFiles(t *testing.T) {
	testenv.Need(t, testenv.Mounts)
	for _, name := range []string{"dir", "stream", "sftp"} {
		t.Run(name, func(t *testing.T) {
			at := kinds[name](t, func(dir string) {
				must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, "size=4m"))
				t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })
			})
			var err error
			for i := 0; err == nil && i < 100; i++ {
				err = at.Put(t.Context(), fmt.Sprint("data/", i), make([]byte, 256<<10))
			}
			want(t, err, target.ErrFull, "make room")
			must(t, at.Put(t.Context(), "locks/for-a-prune", make([]byte, 200)))
			if got := listed(t, at, "data"); strings.Contains(got, "tmp") {
				t.Errorf("left behind: %s", got)
			}
		})
	}
}

func TestNoLinkLeadsOutOfADirectory(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	must(t, os.WriteFile(filepath.Join(outside, "file"), []byte("x"), 0o600), os.Symlink(outside, filepath.Join(dir, "link")))
	at := target.Dir(dir)
	want(t, at.Put(t.Context(), "link/new", nil), nil, "")
	want(t, at.ReadAt(t.Context(), "link/file", make([]byte, 1), 0), nil, "escapes")
	want(t, at.Remove(t.Context(), "link/file"), nil, "escapes")
	if got := listed(t, target.Dir(outside), ""); got != "file:1" {
		t.Errorf("outside is now %q", got)
	}
}

func TestSFTPLogin(t *testing.T) {
	u, c, _ := targettest.SFTP(t)
	readOnly, other, _ := targettest.SFTP(t, "-R")
	key, fingerprint, err := target.LearnHostKey(t.Context(), u)
	if must(t, err); key != strings.TrimSpace(c.HostKey) || !strings.HasPrefix(fingerprint, "SHA256:") {
		t.Errorf("learnt %q, %q", key, fingerprint)
	}
	put := func(u target.URL, c target.Credentials) error {
		return open(t, u, c, nil).Put(t.Context(), "file", nil)
	}
	must(t, put(u, target.Credentials{HostKey: key, SSHKey: c.SSHKey}), put(u, target.Credentials{HostKey: key, SSHPassword: c.SSHPassword}))
	want(t, put(u, target.Credentials{HostKey: other.HostKey, SSHKey: c.SSHKey}), target.ErrRefused, "host key is "+fingerprint+", not the pinned")
	want(t, put(u, target.Credentials{HostKey: key, SSHKey: other.SSHKey, SSHPassword: "wrong"}), target.ErrRefused, "does not let tester in")
	want(t, put(readOnly, other), target.ErrRefused, "permission denied")
	_, err = target.Open(u, target.Credentials{SSHKey: c.SSHKey}, nil)
	want(t, err, nil, "host key is missing")
}

func TestS3RefusesAWrongKey(t *testing.T) {
	u, c, _ := targettest.S3(t)
	c.SecretAccessKey = "wrong"
	_, err := open(t, u, c, nil).List(t.Context(), "")
	want(t, err, target.ErrRefused, "check the access key")
}

func TestAnswersOfS3(t *testing.T) {
	for _, c := range []struct {
		status   int
		code     string
		failures int32 // after which the server recovers
		requests int32
		is       error
		text     string
	}{
		{503, "SlowDown", 2, 3, nil, ""},
		{500, "InternalError", 99, 3, nil, "failed 3 times: the server answers 500"},
		{502, "", 99, 3, nil, "check that the target is up"},
		{507, "XMinioStorageFull", 99, 1, target.ErrFull, "make room"},
		{403, "QuotaExceeded", 99, 1, target.ErrFull, "make room"},
		{403, "SignatureDoesNotMatch", 99, 1, target.ErrRefused, "check the access key"},
		{403, "RequestTimeTooSkewed", 99, 1, target.ErrRefused, "set this node's clock"},
	} {
		t.Run(fmt.Sprint(c.status, c.code), func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int32
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				if requests.Add(1) <= c.failures {
					w.WriteHeader(c.status)
					fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", c.code)
				}
			}))
			defer server.Close()
			u, err := target.Parse("s3:" + server.URL + "/bucket")
			must(t, err)
			err = open(t, u, target.Credentials{AccessKeyID: "a", SecretAccessKey: "b", Region: "here"}, nil).Put(t.Context(), "file", []byte("x"))
			if c.text == "" {
				must(t, err)
			} else {
				want(t, err, c.is, c.text)
			}
			if requests.Load() != c.requests {
				t.Errorf("%d requests, want %d", requests.Load(), c.requests)
			}
		})
	}
}

// A prune would take the snapshots of a page that is missing for deleted.
func TestHalfAListingIsAnError(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("continuation-token") {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, `<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken><Contents><Key>a</Key></Contents></ListBucketResult>`)
	}))
	defer server.Close()
	u, err := target.Parse("s3:" + server.URL + "/bucket")
	must(t, err)
	_, err = open(t, u, target.Credentials{AccessKeyID: "a", SecretAccessKey: "b", Region: "here"}, nil).List(t.Context(), "")
	want(t, err, nil, "answers 500")
}

// slowConn reads 4 KiB at a time, with a pause before each.
type slowConn struct {
	net.Conn
	pause time.Duration
}

func (c slowConn) Read(p []byte) (int, error) {
	time.Sleep(c.pause)
	return c.Conn.Read(p[:min(len(p), 4096)])
}

// thinConn reads 64 kbit/s.
type thinConn struct{ net.Conn }

func (c thinConn) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return c.Conn.Read(p[:min(len(p), 8000)])
}

func TestBadDaysOfANode(t *testing.T) {
	serve := func(t *testing.T, stream net.Conn) { target.Serve(t.Context(), stream, target.Dir(t.TempDir())) }
	for name, c := range map[string]struct {
		node func(t *testing.T, connection int, stream net.Conn)
		text string
	}{
		"slow":   {func(t *testing.T, _ int, stream net.Conn) { serve(t, slowConn{stream, 100 * time.Millisecond}) }, ""},
		"thin":   {func(t *testing.T, _ int, stream net.Conn) { serve(t, thinConn{stream}) }, ""},
		"silent": {func(_ *testing.T, _ int, stream net.Conn) { io.Copy(io.Discard, stream) }, "failed 3 times: no answer in time"},
		"gone":   {func(*testing.T, int, net.Conn) {}, "check that the target is up"},
		"restarts": {func(t *testing.T, connection int, stream net.Conn) {
			if connection < 3 {
				io.CopyN(io.Discard, stream, 1000)
			} else {
				serve(t, stream)
			}
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var connections atomic.Int32
				err := onNode(t, func(stream net.Conn) { c.node(t, int(connections.Add(1)), stream) }).Put(t.Context(), "pack", make([]byte, 4<<20))
				if c.text == "" {
					must(t, err)
				} else {
					want(t, err, nil, c.text)
				}
			})
		})
	}
}

func TestParse(t *testing.T) {
	for text, same := range map[string]string{
		"dir:nas:/srv/backups/": "dir:nas:/srv/backups", "s3:s3.example/b/p/": "s3:https://s3.example/b/p", "s3:http://[::1]:9000/b": "",
		"sftp:me@nas:backups": "", "sftp://me@nas:2222//srv/b": "", "sftp://me@nas/b": "sftp:me@nas:b",
	} {
		if same == "" {
			same = text
		}
		if u, err := target.Parse(text); err != nil || u.String() != same {
			t.Errorf("%s is %s, %v; want %s", text, u, err, same)
		}
	}
	for _, text := range []string{
		"", "/srv", "dir:/srv", "dir:nas:srv", "dir:nas:/", "s3:https://host", "s3:https://key:hunter2@host/b", "s3:host:0/b",
		"sftp:nas:b", "sftp://me:hunter2@nas/b", "sftp:me@nas:~/b", "sftp:me@nas:b\n",
	} {
		if u, err := target.Parse(text); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q is %s, %v", text, u, err)
		}
	}
}
