package git

import (
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"holon/crdt/state"
	"holon/testnet/testenv"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, word string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), word) {
		t.Fatalf("want an error with %q, got %v", word, err)
	}
}

func gitIn(t *testing.T, dir, input string, args ...string) string {
	t.Helper()
	testenv.Need(t, testenv.Program("git"))
	cmd := exec.CommandContext(t.Context(), "git", append([]string{"-C", dir, "-c", "user.name=me", "-c", "user.email=me@example.com"}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.Output()
	check(t, err)
	return strings.TrimSpace(string(out))
}

func repository(t *testing.T) string {
	dir := t.TempDir()
	gitIn(t, dir, "", "init", "-q")
	commit(t, dir, "one")
	commit(t, dir, "two")
	return dir
}

func fetch(t *testing.T, r Remote) (Checkout, string, error) {
	head, err := r.Head(t.Context())
	if err != nil {
		return Checkout{}, "", err
	}
	tree := t.TempDir()
	c, err := r.Fetch(t.Context(), head, filepath.Join(t.TempDir(), "git"), tree)
	text, _ := os.ReadFile(filepath.Join(tree, "file"))
	return c, string(text), err
}

func trusting(server *httptest.Server) map[string][]byte {
	return map[string][]byte{state.GitCACert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})}
}

func TestHTTPS(t *testing.T) {
	dir := repository(t)
	program, err := exec.LookPath("git")
	check(t, err)
	backend := &cgi.Handler{Path: program, Args: []string{"http-backend"}, Env: []string{"GIT_PROJECT_ROOT=" + dir, "GIT_HTTP_EXPORT_ALL=1"}}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "me" || password != `s3 $cret'%s` {
			w.Header().Set("WWW-Authenticate", `Basic realm="git"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		backend.ServeHTTP(w, r)
	}))
	defer server.Close()
	r := Remote{URL: server.URL + "/.git", Secret: map[string][]byte{}}
	_, _, err = fetch(t, r)
	wantError(t, err, "certificate")
	r.Secret = trusting(server)
	_, _, err = fetch(t, r)
	wantError(t, err, "asks for a password")
	r.Secret[state.GitUsername], r.Secret[state.GitPassword] = []byte("me"), []byte(`s3 $cret'%s`)
	c, text, err := fetch(t, r)
	if err != nil || text != "two" || c.Commit.Subject != "two" || len(c.Commit.Ancestors) != 1 {
		t.Fatalf("got %+v, %q, %v", c, text, err)
	}
	r.Branch = "many"
	_, _, err = fetch(t, r)
	wantError(t, err, "no branch many")

	entry := "100644 blob " + gitIn(t, dir, "", "rev-parse", "HEAD:file")
	var tree string
	for range 3 { // three small trees that stand for 27,000 files
		var list strings.Builder
		for i := range 30 {
			fmt.Fprintf(&list, "%s\t%d\n", entry, i)
		}
		tree = gitIn(t, dir, list.String(), "mktree")
		entry = "040000 tree " + tree
	}
	gitIn(t, dir, "", "branch", "many", gitIn(t, dir, "many", "commit-tree", tree))
	_, _, err = fetch(t, r)
	wantError(t, err, "more than 20000 files")
}

func TestOnlyURLsOfTheNetworkAreFollowed(t *testing.T) {
	dir := repository(t)
	for _, url := range []string{dir, "file://" + dir, "file://localhost" + dir, "./repo", "ext::true", "https://me:password@git.invalid/x", "ssh://-x/y"} {
		_, err := Remote{URL: url}.Head(t.Context())
		wantError(t, err, "the URL must")
	}
}

func newKey(t *testing.T) (ssh.Signer, []byte) {
	_, key, err := ed25519.GenerateKey(nil)
	check(t, err)
	signer, err := ssh.NewSignerFromKey(key)
	check(t, err)
	block, err := ssh.MarshalPrivateKey(key, "")
	check(t, err)
	return signer, pem.EncodeToMemory(block)
}

// uploadPack answers one connection with git's own server, whatever command it asks for.
func uploadPack(t *testing.T, conn net.Conn, config *ssh.ServerConfig, dir string) {
	defer conn.Close()
	_, channels, _, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	for offer := range channels {
		channel, requests, err := offer.Accept()
		if err != nil {
			return
		}
		for request := range requests {
			if _ = request.Reply(true, nil); request.Type != "exec" {
				continue
			}
			cmd := exec.CommandContext(t.Context(), "git", "upload-pack", dir)
			in, _ := cmd.StdinPipe()
			go func() { _, _ = io.Copy(in, channel); _ = in.Close() }()
			cmd.Stdout = channel
			_ = cmd.Run()
			_, _ = channel.SendRequest("exit-status", false, make([]byte, 4))
			_ = channel.Close()
		}
	}
}

func serveSSH(t *testing.T, dir string) (address string, host ssh.Signer, userKey []byte) {
	host, _ = newKey(t)
	user, userKey := newKey(t)
	config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if string(key.Marshal()) != string(user.PublicKey().Marshal()) {
			return nil, ssh.ErrNoAuth
		}
		return &ssh.Permissions{}, nil
	}}
	config.AddHostKey(host)
	return listen(t, func(conn net.Conn) { uploadPack(t, conn, config, dir) }), host, userKey
}

func overSSH(address string, host ssh.Signer, userKey []byte) Remote {
	known := fmt.Appendf(nil, "[%s %s", strings.Replace(address, ":", "]:", 1), ssh.MarshalAuthorizedKey(host.PublicKey()))
	return Remote{URL: "ssh://git@" + address + "/home", Secret: map[string][]byte{state.GitSSHKey: userKey, state.GitKnownHosts: known}}
}

func TestSSH(t *testing.T) {
	address, host, userKey := serveSSH(t, repository(t))
	if _, text, err := fetch(t, overSSH(address, host, userKey)); err != nil || text != "two" {
		t.Fatalf("got %q, %v", text, err)
	}
	other, _ := newKey(t)
	_, _, err := fetch(t, overSSH(address, other, userKey))
	wantError(t, err, "not the pinned one")
}
