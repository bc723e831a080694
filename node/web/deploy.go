package web

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"holon/internal/intent"
)

// The console deploys by running `holon apply --pasted`, and does a few other things by the commands in verbs.go, so that each means the
// same here as on the command line. A command runs as a process of its own, without variables: a file that crashes the parser cannot
// take the node down, and the memory is given back afterwards. It has no credential. It reaches the API through a socket that leads
// to the session, and so has the user's rights.

const (
	pasteBytesMax  = 1 << 20
	deploysMax     = 8
	userDeploysMax = 2
	deployTimeout  = 30 * time.Minute // pulling the images, and then starting the services, may each take 15
	windDownMax    = 2 * time.Minute  // then a node finishes its work, or lists a problem
	lineBytesMax   = 1 << 20
	// What a session keeps of the output of its last deployment.
	keptLinesMax     = 400
	keptLineBytesMax = 2000
)

// Paste is a Compose file or a manifest to deploy.
type Paste struct {
	Text      string `json:"text"`
	Name      string `json:"name,omitempty"`      // of a Compose project; for a manifest, the namespace
	Variables string `json:"variables,omitempty"` // the .env of a Compose project
	DryRun    bool   `json:"dryRun,omitempty"`
	Edit      *Edit  `json:"edit,omitempty"`
}

// Edit says that a Paste replaces one of the Compose files that the cluster keeps of its project. The others and the variables stay.
type Edit struct {
	Namespace string `json:"namespace"`
	Path      string `json:"path"`
	Before    string `json:"before"` // the text that the user has opened; nothing is changed if the file has another by now
}

// deployment is the last one of a session. It does not end with the request that began it, because Chromium drops its connections
// when the host's network changes, which on a node it does whenever a pod starts. The page asks how far it is.
type deployment struct {
	id   string // the page's choice, so that it does not take another tab's for its own
	stop context.CancelFunc

	mu    sync.Mutex
	state deployState
}

type deployState struct {
	Lines []string `json:"lines,omitempty"`
	Ended bool     `json:"ended"`
	Error string   `json:"error,omitempty"`
}

func (d *deployment) print(line string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	lines := d.state.Lines
	d.state.Lines = append(lines[max(len(lines)+1-keptLinesMax, 0):], strings.Clone(line[:min(len(line), keptLineBytesMax)]))
}

func (d *deployment) end(failure string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.Ended, d.state.Error = true, failure
}

func (d *deployment) now() deployState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.state // lines are only appended, so the copy stays as it is
}

// followDeployment answers GET, and stops the deployment for DELETE.
func followDeployment(w http.ResponseWriter, r *http.Request, s *session) {
	d := s.deployment.Load()
	if d == nil || d.id != r.PathValue("id") {
		refuse(w, http.StatusNotFound, "this node does not know how it went on: the node that ran it may be lost, or another command has begun since")
		return
	}
	if r.Method == http.MethodDelete {
		d.stop()
	}
	answer(w, http.StatusOK, d.now())
}

// deployer runs the commands.
type deployer struct {
	program string

	mu      sync.Mutex
	running map[string]int // by user
	total   int
}

func newDeployer() *deployer {
	// Not the program's path, which an update may have given to another version.
	return &deployer{program: "/proc/self/exe", running: map[string]int{}}
}

func (d *deployer) admit(user string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.total == deploysMax || d.running[user] == userDeploysMax {
		return false
	}
	d.total++
	d.running[user]++
	return true
}

func (d *deployer) release(user string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.total--
	if d.running[user]--; d.running[user] == 0 {
		delete(d.running, user)
	}
}

func (d *deployer) serve(w http.ResponseWriter, r *http.Request, s *session) {
	lease := s.writing()
	if lease == nil {
		refuse(w, http.StatusForbidden, readOnly)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, pasteBytesMax))
	if err != nil {
		refuse(w, http.StatusBadRequest, fmt.Sprintf("the file cannot be read (%v); use 'holon apply' for more than %d MiB", err, pasteBytesMax>>20))
		return
	}
	command, err := commandOf(r.URL.Query().Get("verb"), body)
	if err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	if !d.admit(s.user) {
		refuse(w, http.StatusTooManyRequests, "too many commands of the console are running here; try again when one has ended")
		return
	}
	defer d.release(s.user)
	// A command that is stopped keeps its socket while it winds down. One whose user has lost the right to write does not.
	allowed, revoke := context.WithCancel(context.WithoutCancel(r.Context()))
	defer revoke()
	defer context.AfterFunc(lease, revoke)()
	ctx, cancel := context.WithTimeout(allowed, deployTimeout)
	defer cancel()
	api, err := s.cluster(allowed, r.PathValue("node"))
	if err != nil {
		refuse(w, http.StatusBadGateway, err.Error())
		return
	}
	run, last := &deployment{id: r.PathValue("id"), stop: cancel}, s.deployment.Load()
	if last != nil && !last.now().Ended || !s.deployment.CompareAndSwap(last, run) {
		refuse(w, http.StatusConflict, "another command of yours is running; wait for it, or lock the console to stop it")
		return
	}
	setDeadline(w, time.Now().Add(deployTimeout+windDownMax+requestTimeout))
	switch err := d.run(ctx, allowed, asBrowser(r, api), command, run.print); {
	case err == nil:
		run.end("")
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		run.end("it has taken too long; run it again to go on")
	case ctx.Err() != nil:
		run.end("it was stopped; run it again to go on")
	default:
		run.end(err.Error())
	}
	answer(w, http.StatusOK, run.now())
}

// asBrowser passes the command's requests on as if they had come on the connection of the browser's.
func asBrowser(browser *http.Request, api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/") || !isAPI(r.URL.Path) {
			refuse(w, http.StatusNotFound, notForwarded)
			return
		}
		out := r.Clone(r.Context())
		out.Host, out.TLS, out.RemoteAddr = browser.Host, browser.TLS, browser.RemoteAddr
		out.Header = http.Header{"User-Agent": {userAgent}, "Accept": r.Header["Accept"], "Content-Type": r.Header["Content-Type"]}
		out.Header[intent.Header] = r.Header[intent.Header]
		api.ServeHTTP(w, out)
	})
}

// run hands over each line that the command prints. It interrupts the command when ctx ends, and kills it when allowed does.
func (d *deployer) run(ctx, allowed context.Context, api http.Handler, c command, print func(string)) error {
	dir, err := os.MkdirTemp("", "holon-deploy") // only this user can enter it
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "api")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	server := &http.Server{Handler: api, ReadHeaderTimeout: requestTimeout, BaseContext: func(net.Listener) context.Context { return allowed }}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // if it fails, the command says that nobody answers
	defer serving.Wait()
	defer func() { _ = server.Close() }()

	cmd := exec.CommandContext(ctx, d.program, append([]string{"--socket=" + socket}, c.args...)...)
	cmd.Args[0], cmd.Dir, cmd.Env, cmd.Stdin = "holon", dir, []string{}, bytes.NewReader(c.stdin)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(unix.SIGTERM) }, windDownMax
	for _, secret := range c.secrets {
		file, err := inMemory(secret)
		if err != nil {
			return err
		}
		defer file.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, file)
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return err
	}
	defer context.AfterFunc(allowed, func() { _ = cmd.Process.Kill() })() // it may have ended
	lines := bufio.NewScanner(output)
	for lines.Buffer(nil, lineBytesMax); lines.Scan(); {
		print(lines.Text())
	}
	_, _ = io.Copy(io.Discard, output) // after a line that is too long
	var exit *exec.ExitError
	if err = cmd.Wait(); errors.As(err, &exit) && exit.Exited() {
		return errors.New("the lines above say why")
	}
	return err
}

// inMemory makes a file that has no name and never reaches a disk.
func inMemory(data []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("secret", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "secret")
	if _, err := file.WriteAt(data, 0); err != nil {
		file.Close()
		return nil, err
	}
	return file, nil
}
