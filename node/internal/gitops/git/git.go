// Package git asks repositories for commits with the host's git. None of the host's configuration, keys or hooks take part,
// and what a repository can make it store is bounded.
package git

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holon/crdt/state"
)

// Bounds of one repository.
const (
	// These are times without progress. A fetch also needs its patience to index a large pack on a slow machine.
	askPatience   = 30 * time.Second
	fetchPatience = 5 * time.Minute

	depth          = 20 // commits that are fetched, to compare the head with others
	packBytesMax   = 128 << 20
	memoryBytesMax = 1 << 30 // of each of git's processes
	treeBytesMax   = 128 << 20
	treeEntriesMax = 20_000
	outputBytesMax = 8 << 20
	errorBytesMax  = 4 << 10
	subjectMax     = 100
)

// ErrMissing says that this node lacks a program.
var ErrMissing = errors.New("is not installed")

var errNoDefault = errors.New("the repository is empty, or has no default branch")

// Remote is a branch of a repository.
type Remote struct {
	URL, Branch string
	Secret      map[string][]byte // with the keys of state.GitUsername and its neighbours

	watch func(io.Reader, time.Duration, context.CancelCauseFunc) // tests replace the function of that name
}

func (r Remote) ref() string {
	if r.Branch == "" {
		return "HEAD"
	}
	return "refs/heads/" + r.Branch
}

// Head returns the commit that the branch is at. It writes nothing.
func (r Remote) Head(ctx context.Context) (string, error) {
	s, err := r.open(os.DevNull, askPatience)
	if err != nil {
		return "", err
	}
	defer s.close()
	ask := []string{"ls-remote"}
	if r.Branch != "" {
		ask = append(ask, "--heads") // or the server would list every tag and pull request too
	}
	out, err := s.run(ctx, append(ask, "--", r.URL, r.ref())...)
	if err != nil {
		return "", err
	}
	for line := range strings.Lines(out) {
		if id, ref, _ := strings.Cut(strings.TrimSpace(line), "\t"); ref == r.ref() && state.IsCommitHash(id) {
			return id, nil
		}
	}
	if r.Branch == "" {
		return "", errNoDefault
	}
	return "", fmt.Errorf("the repository has no branch %s", r.Branch)
}

func (s *session) describe(ctx context.Context, revision string) (c state.GitCommit, err error) {
	out, err := s.run(ctx, "log", "--topo-order", "-n", strconv.Itoa(depth), "--format=%H %ct %s", revision, "--")
	if err != nil {
		return c, err
	}
	for line := range strings.Lines(out) {
		id, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if c.ID != "" {
			c.Ancestors = append(c.Ancestors, (&state.GitCommit{ID: id}).Short())
			continue
		}
		seconds, subject, _ := strings.Cut(rest, " ")
		c.ID, c.Subject = id, strings.ToValidUTF8(subject[:min(len(subject), subjectMax)], "")
		if c.Time, _ = strconv.ParseInt(seconds, 10, 64); c.Time < 0 || c.Time > 1<<40 {
			c.Time = 0
		}
	}
	if !state.IsCommitHash(c.ID) {
		return c, errors.New("the branch is not at a commit")
	}
	return c, nil
}

// survey measures a commit before its files are written: a small pack can stand for any number of them.
func (s *session) survey(ctx context.Context, id string) (submodules []string, err error) {
	out, err := s.run(ctx, "ls-tree", "-r", "-t", "-l", "-z", id)
	if errors.Is(err, errTooMuch) || strings.Count(out, "\x00") > treeEntriesMax {
		return nil, fmt.Errorf("the commit has more than %d files and directories; follow a smaller repository", treeEntriesMax)
	}
	var total int64
	for entry := range strings.SplitSeq(out, "\x00") {
		facts, name, _ := strings.Cut(entry, "\t")
		switch words := strings.Fields(facts); {
		case len(words) != 4:
		case words[1] == "commit":
			submodules = append(submodules, name)
		case words[1] == "blob":
			size, _ := strconv.ParseInt(words[3], 10, 64)
			if total += min(size, treeBytesMax+1); total > treeBytesMax {
				return nil, fmt.Errorf("the commit's files take more than %d MiB; follow a smaller repository", treeBytesMax>>20)
			}
		}
	}
	return submodules, err
}

// session runs git with the credentials of one remote.
type session struct {
	env, config []string
	files       []*os.File
	watch       func(trace io.Reader, cancel context.CancelCauseFunc)
}

func (r Remote) open(gitDir string, patience time.Duration) (*session, error) {
	remote, err := state.ParseGitURL(r.URL)
	if err != nil {
		return nil, fmt.Errorf("the URL %w", err)
	}
	if _, err := exec.LookPath("git"); err != nil {
		return nil, fmt.Errorf("git %w", ErrMissing)
	}
	if r.watch == nil {
		r.watch = watch
	}
	s := &session{
		watch: func(trace io.Reader, cancel context.CancelCauseFunc) { r.watch(trace, patience, cancel) },
		env: []string{
			"GIT_DIR=" + gitDir, "HOME=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_ATTR_NOSYSTEM=1", "GIT_TERMINAL_PROMPT=0", "LC_ALL=C",
			"GIT_ALLOW_PROTOCOL=" + remote.Scheme,
		},
		config: []string{
			"core.hooksPath=" + os.DevNull, "gc.auto=0", "maintenance.auto=false", "pack.threads=1",
			"fetch.unpackLimit=1", // one pack, so that the limit on a file's size is one on all
		},
	}
	for _, name := range []string{"PATH", "https_proxy", "HTTPS_PROXY", "http_proxy", "no_proxy", "NO_PROXY"} {
		if value, set := os.LookupEnv(name); set {
			s.env = append(s.env, name+"="+value)
		}
	}
	switch remote.Scheme {
	case "https":
		err = s.useHTTPS(r)
	case "ssh":
		err = s.useSSH(r.Secret)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *session) useHTTPS(r Remote) error {
	if password := strings.TrimSpace(string(r.Secret[state.GitPassword])); password != "" {
		u, err := url.Parse(r.URL)
		if err != nil {
			return err
		}
		// Only for this host, wherever it redirects to. Any user of the machine can see arguments, but not variables.
		s.config = append(s.config, "credential.https://"+u.Host+`.helper=!f() { printf 'username=%s\npassword=%s\n' "$HOLON_USER" "$HOLON_PASSWORD"; }; f`)
		s.env = append(s.env, "HOLON_USER="+cmp.Or(strings.TrimSpace(string(r.Secret[state.GitUsername])), "git"), "HOLON_PASSWORD="+password)
	}
	if len(r.Secret[state.GitCACert]) == 0 {
		return nil
	}
	path, err := s.inMemory(r.Secret[state.GitCACert])
	s.config = append(s.config, "http.sslCAInfo="+path)
	return err
}

func (s *session) useSSH(secret map[string][]byte) error {
	if _, err := exec.LookPath("ssh"); err != nil {
		return fmt.Errorf("ssh %w", ErrMissing)
	}
	if len(secret[state.GitSSHKey]) == 0 || len(secret[state.GitKnownHosts]) == 0 {
		return errors.New("SSH needs the keys " + state.GitSSHKey + " and " + state.GitKnownHosts + " in the Secret")
	}
	key, err := s.inMemory(secret[state.GitSSHKey])
	if err != nil {
		return err
	}
	hosts, err := s.inMemory(secret[state.GitKnownHosts])
	s.env = append(s.env, "GIT_SSH_VARIANT=ssh", "GIT_SSH_COMMAND=ssh -F /dev/null -o BatchMode=yes -o LogLevel=ERROR -o IdentitiesOnly=yes -o IdentityAgent=none"+
		" -o PreferredAuthentications=publickey -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o CheckHostIP=no -o GlobalKnownHostsFile=/dev/null"+
		" -o UserKnownHostsFile="+hosts+" -i "+key)
	return err
}

// inMemory makes a file that is on no disk. The path is by this process, because ssh closes the descriptors that it inherits.
func (s *session) inMemory(data []byte) (path string, err error) {
	fd, err := unix.MemfdCreate("holon-git", unix.MFD_CLOEXEC)
	if err != nil {
		return "", fmt.Errorf("cannot hand the credentials to git: %w", err)
	}
	f := os.NewFile(uintptr(fd), "credentials")
	s.files = append(s.files, f)
	_, err = fmt.Fprintf(f, "%s\n", bytes.TrimSpace(data)) // ssh refuses a key without its last line end
	return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd), errors.Join(err, f.Chmod(0o600))
}

func (s *session) close() {
	for _, f := range s.files {
		_ = f.Close()
	}
}

func (s *session) run(ctx context.Context, args ...string) (string, error) {
	// The shell counts blocks of 512 bytes, or of 1,024 if it is bash. The fixed umask makes files the same on every node.
	line := []string{"-c", fmt.Sprintf(`umask 022; ulimit -c 0; ulimit -f %d; ulimit -d %d; exec git "$@"`, packBytesMax/512, memoryBytesMax>>10), "git"}
	for _, setting := range s.config {
		line = append(line, "-c", setting)
	}
	trace, traced, err := os.Pipe()
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { s.watch(trace, cancel) })
	defer func() {
		_, _ = traced.Close(), trace.Close()
		cancel(nil)
		watching.Wait()
	}()
	cmd := exec.CommandContext(ctx, "/bin/sh", append(line, args...)...)
	out, complaints := &bounded{room: outputBytesMax, strict: true}, &bounded{room: errorBytesMax}
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = "/", slices.Concat(s.env, traces), out, complaints, []*os.File{traced}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL} // no terminal for ssh to ask at
	cmd.Cancel, cmd.WaitDelay = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }, time.Second
	switch err := cmd.Run(); {
	case err == nil:
		return string(out.data), nil
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case out.room < 0:
		return "", errTooMuch
	default:
		return "", errors.New(cmp.Or(gist(string(complaints.data)), "git: "+err.Error()))
	}
}

// gist puts git's complaints into one line.
func gist(text string) string {
	switch {
	case strings.Contains(text, "Host key verification failed"):
		return "the server's host key is not the pinned one"
	case strings.Contains(text, "could not read Username"):
		return "the server asks for a password, or has no such repository"
	}
	text, _, _ = strings.Cut(text, "Please make sure you have the correct access rights")
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "fatal: ", "")), " ")
}

var errTooMuch = fmt.Errorf("git printed more than %d MiB", outputBytesMax>>20)

// bounded keeps the beginning of what is written. If it is strict, the rest is an error.
type bounded struct {
	data   []byte
	room   int
	strict bool
}

func (b *bounded) Write(p []byte) (int, error) {
	b.data = append(b.data, p[:min(len(p), max(b.room, 0))]...)
	if b.room = max(b.room-len(p), -1); b.room < 0 && b.strict {
		return 0, errTooMuch
	}
	return len(p), nil
}
