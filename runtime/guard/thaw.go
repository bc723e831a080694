package guard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// ThawVerb is the argument with which a program is to call RunThaw.
const ThawVerb = "thaw-later"

const (
	// A freeze that the daemon asked for may take effect after its death, so a thaw is repeated.
	thawRounds = 3
	thawPause  = time.Second
	// postTimeout bounds one request to Podman.
	postTimeout = 30 * time.Second
	lockPoll    = 50 * time.Millisecond
)

// Thaw is the order of a process that thaws pods in the daemon's place. It goes only to a process of the daemon's own version.
type Thaw struct {
	After time.Duration
	// Files are those of control groups, each with what to write to it.
	Files map[string]string
	// Posts are paths to request from the HTTP server at Socket.
	Socket string
	Posts  []string
}

// Start runs argv, which calls RunThaw, in a session of its own. That carries the order out when its time is over, or when this
// process ends before it has called dismiss. The directory dir stays locked meanwhile, and Start first waits for that lock.
func (t Thaw) Start(ctx context.Context, argv []string, dir string) (dismiss func(), err error) {
	lock, err := lockDir(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	cmd := &exec.Cmd{Path: argv[0], Args: argv, Dir: "/", ExtraFiles: []*os.File{lock}, SysProcAttr: &syscall.SysProcAttr{Setsid: true}}
	lifeline, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	dismiss = func() { _, _ = cmd.Process.Kill(), cmd.Wait() } // Wait closes the lifeline, when nobody reads it any more
	if err := json.NewEncoder(lifeline).Encode(t); err != nil {
		dismiss()
		return nil, err
	}
	return dismiss, nil
}

func lockDir(ctx context.Context, dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	for began := time.Now(); ; time.Sleep(lockPoll) {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return f, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || ctx.Err() != nil || time.Since(began) > postTimeout {
			f.Close()
			return nil, fmt.Errorf("lock %s: %w; see with 'lslocks' which program has it", dir, err)
		}
	}
}

// RunThaw is the process that Thaw.Start starts. It returns the code to exit with.
func RunThaw() int {
	var t Thaw
	if err := json.NewDecoder(os.Stdin).Decode(&t); err != nil {
		return complain(1, errors.New("this is an internal command that only holon itself runs"))
	}
	orphaned := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		close(orphaned)
	}()
	select {
	case <-orphaned:
	case <-time.After(t.After):
	}
	for round := range thawRounds {
		time.Sleep(time.Duration(round) * thawPause)
		t.carryOut()
	}
	return 0
}

// carryOut has nobody to tell of a failure. Most are of pods that are thawed or gone, and the next daemon thaws any other.
func (t *Thaw) carryOut() {
	for path, value := range t.Files {
		if f, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			_, _ = f.WriteString(value)
			f.Close()
		}
	}
	for _, path := range t.Posts {
		if conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: t.Socket, Net: "unix"}); err == nil {
			_ = conn.SetDeadline(time.Now().Add(postTimeout))
			_, _ = fmt.Fprintf(conn, "POST %s HTTP/1.0\r\nContent-Length: 0\r\n\r\n", path)
			_, _ = io.Copy(io.Discard, conn)
			conn.Close()
		}
	}
}
