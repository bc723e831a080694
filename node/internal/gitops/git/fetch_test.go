package git

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holon/testnet/testenv"
)

// listen answers each connection on a port of its own, and returns the address.
func listen(t *testing.T, answer func(net.Conn)) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	var serving sync.WaitGroup
	t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	serving.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			serving.Go(func() { defer conn.Close(); answer(conn) })
		}
	})
	return listener.Addr().String()
}

// A link is between git and a server. It calls pass, if set, before it hands on each KiB of the server's.
type link struct {
	bytes atomic.Int64
	pass  func()
}

func (l *link) to(t *testing.T, address string) string {
	return listen(t, func(client net.Conn) {
		server, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		var sending sync.WaitGroup
		sending.Go(func() { _, _ = io.Copy(server, client); _ = server.Close() })
		for buffer := make([]byte, 1<<10); err == nil; {
			var n int
			if n, err = server.Read(buffer); l.pass != nil {
				l.pass()
			}
			l.bytes.Add(int64(n))
			_, _ = client.Write(buffer[:n])
		}
		_ = client.Close()
		sending.Wait()
	})
}

// transports serve a repository through a link. Those that end in 0 speak git's first protocol.
var transports = map[string]func(t *testing.T, dir string, l *link) Remote{
	"https":  func(t *testing.T, dir string, l *link) Remote { return overHTTPS(t, dir, l, true) },
	"https0": func(t *testing.T, dir string, l *link) Remote { return overHTTPS(t, dir, l, false) },
	"ssh0": func(t *testing.T, dir string, l *link) Remote {
		address, host, userKey := serveSSH(t, dir)
		return overSSH(l.to(t, address), host, userKey)
	},
	"git": func(t *testing.T, dir string, l *link) Remote {
		return Remote{URL: "git://" + l.to(t, listen(t, func(conn net.Conn) {
			socket, err := conn.(*net.TCPConn).File()
			if err != nil {
				return
			}
			defer socket.Close()
			cmd := exec.CommandContext(t.Context(), "git", "daemon", "--inetd", "--log-destination=none", "--export-all", "--base-path="+dir)
			cmd.Stdin, cmd.Stdout = socket, socket
			_ = cmd.Run()
		})) + "/.git"}
	},
}

func overHTTPS(t *testing.T, dir string, l *link, modern bool) Remote {
	program, err := exec.LookPath("git")
	check(t, err)
	backend := &cgi.Handler{Path: program, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"}, Stderr: io.Discard}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !modern {
			r.Header.Del("Git-Protocol")
		}
		backend.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	u := url.URL{Scheme: "https", Host: l.to(t, server.Listener.Addr().String()), Path: "/.git"}
	return Remote{URL: u.String(), Secret: trusting(server)}
}

// addBulk commits a file that does not compress.
func addBulk(t *testing.T, dir string, size int) string {
	bulk := make([]byte, size)
	_, _ = rand.Read(bulk)
	check(t, os.WriteFile(filepath.Join(dir, "bulk"), bulk, 0o644))
	return commit(t, dir, "bulk")
}

func commit(t *testing.T, dir, text string) string {
	check(t, os.WriteFile(filepath.Join(dir, "file"), []byte(text), 0o644))
	gitIn(t, dir, "", "add", "-A")
	gitIn(t, dir, "", "commit", "-qm", text)
	return gitIn(t, dir, "", "rev-parse", "HEAD")
}

func TestOnlyASilenceTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trace, traced := io.Pipe()
		defer traced.Close()
		ctx, cancel := context.WithCancelCause(t.Context())
		go watch(trace, time.Minute, cancel)
		for range 1000 {
			time.Sleep(59 * time.Second)
			_, _ = traced.Write([]byte("x"))
		}
		check(t, ctx.Err())
		time.Sleep(61 * time.Second)
		wantError(t, context.Cause(ctx), "no progress, for 1m0s")
	})
}

// The link stops in the middle of a pack. The watcher must have heard of the bytes so far, and its giving up must end git.
func TestAPackOnItsWayIsProgress(t *testing.T) {
	const size = 600 << 10
	dir := repository(t)
	head := addBulk(t, dir, size)
	for name, serve := range transports {
		t.Run(name, func(t *testing.T) {
			l := &link{}
			ended, end := context.WithCancel(t.Context())
			defer end()
			l.pass = func() {
				if l.bytes.Load() > size/2 {
					<-ended.Done()
				}
			}
			r, store := serve(t, dir, l), filepath.Join(t.TempDir(), "git")
			r.watch = func(trace io.Reader, patience time.Duration, cancel context.CancelCauseFunc) {
				defer time.AfterFunc(time.Minute, func() { cancel(fmt.Errorf("deaf for a minute of %v", patience)) }).Stop()
				if _, err := io.CopyN(io.Discard, trace, size/4); err == nil {
					cancel(io.ErrNoProgress)
				}
			}
			_, err := r.Fetch(t.Context(), head, store, t.TempDir())
			wantError(t, err, io.ErrNoProgress.Error())
			end()
			r.watch = nil
			_, err = r.Fetch(t.Context(), head, store, t.TempDir()) // nothing that the killed git left is in the way
			check(t, err)
		})
	}
}

// At 64 kbit/s this takes longer than any patience.
func TestAThinLink(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	const perSecond = 8 << 10
	dir := repository(t)
	addBulk(t, dir, perSecond*int((fetchPatience+20*time.Second).Seconds()))
	var branches strings.Builder
	for i := range 5000 { // of 70 bytes each
		fmt.Fprintf(&branches, "create refs/heads/b%d HEAD\n", i)
	}
	gitIn(t, dir, branches.String(), "update-ref", "--stdin")
	var all sync.WaitGroup
	defer all.Wait()
	for name, serve := range transports {
		l, began := &link{pass: func() { time.Sleep(time.Second << 10 / perSecond) }}, time.Now()
		r := serve(t, dir, l)
		all.Go(func() {
			_, text, err := fetch(t, r)
			if t.Logf("%s: %d bytes in %v", name, l.bytes.Load(), time.Since(began)); err != nil || text != "bulk" {
				t.Errorf("%s: got %q, %v", name, text, err)
			}
		})
	}
}

func TestANewCommitCostsWhatChanged(t *testing.T) {
	const size = 400 << 10
	for _, name := range []string{"https", "ssh0"} {
		for _, named := range []bool{false, true} {
			dir, l, store := repository(t), &link{}, filepath.Join(t.TempDir(), "git")
			addBulk(t, dir, size)
			r := transports[name](t, dir, l)
			for i := range 3 {
				fetch, tree := r.Fetch, t.TempDir()
				if named {
					fetch = r.FetchCommit
				}
				commit(t, dir, "passed over")
				_, err := fetch(t.Context(), commit(t, dir, fmt.Sprint(i)), store, tree)
				check(t, err)
				text, _ := os.ReadFile(filepath.Join(tree, "file"))
				bulk, _ := os.ReadFile(filepath.Join(tree, "bulk"))
				if sent := l.bytes.Swap(0); string(text) != fmt.Sprint(i) || len(bulk) != size || i > 0 && sent > size/20 {
					t.Errorf("%s, named %v, commit %d: %d bytes were sent for %q and %d bytes", name, named, i, sent, text, len(bulk))
				}
			}
		}
	}
}

func TestANamedCommit(t *testing.T) {
	dir := repository(t)
	old, main := gitIn(t, dir, "", "rev-parse", "HEAD~"), gitIn(t, dir, "", "branch", "--show-current")
	var history strings.Builder
	for i := range 300 {
		fmt.Fprintf(&history, "commit refs/heads/%s\ncommitter me <me@example.com> %d +0000\ndata 0\n", main, time.Now().Unix())
		if i == 0 {
			fmt.Fprintf(&history, "from refs/heads/%s^0\n", main)
		}
	}
	gitIn(t, dir, history.String(), "fast-import", "--quiet")
	gitIn(t, dir, "", "checkout", "-qb", "side", old)
	side, absent := commit(t, dir, "side"), strings.Repeat("1", 40)
	commit(t, dir, "beyond")
	gitIn(t, dir, "", "checkout", "-q", main)
	for _, name := range []string{"https", "git", "ssh0"} {
		r, store := transports[name](t, dir, &link{}), filepath.Join(t.TempDir(), "git")
		for _, c := range []struct{ branch, id, want string }{
			{"", old, "one"}, {main, side, "the branch " + main + " has no commit"}, {"", side, "side"}, {main, old, "one"},
			{main, gitIn(t, dir, "", "rev-parse", "HEAD"), "two"},
			{"", absent, "the repository has no commit"}, {"", gitIn(t, dir, "", "rev-parse", "HEAD^{tree}"), "the repository has no commit"},
		} {
			tree := t.TempDir()
			r.Branch = c.branch
			got, err := r.FetchCommit(t.Context(), c.id, store, tree)
			text, _ := os.ReadFile(filepath.Join(tree, "file"))
			if result := cmp.Or(string(text), fmt.Sprint(err)); !strings.HasPrefix(result, c.want) || err == nil && got.Commit.ID != c.id {
				t.Errorf("%s: %+v: got %s and %+v", name, c, result, got)
			}
		}
		// What the store has of one repository is not taken for part of another.
		other := t.TempDir()
		gitIn(t, other, "", "init", "-q")
		commit(t, other, "other")
		_, err := transports[name](t, other, &link{}).FetchCommit(t.Context(), old, store, t.TempDir())
		wantError(t, err, "the repository has no commit")
	}
}
