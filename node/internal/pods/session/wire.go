package session

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/p2p"
	"holon/runtime"
)

// sessionProtocol carries sessions. One carries logs, an exec,
// the streams of a container or a connection to a port:
//
//	client -> owner   request (one JSON line), then frames: stdin, end of stdin, resize
//	owner  -> client  frames: stdout, stderr, and last of all the result
//
// A frame is a part, see p2p.WritePart.
const sessionProtocol = "/holon/session/1"

const (
	frameStdin byte = iota + 1
	frameStdinEnd
	frameResize
	frameStdout
	frameStderr
	frameResult
)

const (
	sessionFrameMax = 64 << 10
	requestMax      = 64 << 10
)

// sessionRequest says what is wanted of which container.
type sessionRequest struct {
	Run       runtime.RunID       `json:"run"`
	Container string              `json:"container"`
	Logs      *runtime.LogOptions `json:"logs,omitempty"`
	Command   []string            `json:"command,omitempty"`
	TTY       bool                `json:"tty,omitempty"`
	Stdin     bool                `json:"stdin,omitempty"`
	Attach    bool                `json:"attach,omitempty"`
	Port      int                 `json:"port,omitempty"` // to be connected to; no container, no command
	// Exec takes the place of Command if it says more, so that an older node refuses it and does not run it as the wrong user.
	Exec *holonv1.Exec `json:"exec,omitempty"`
	// Snapshot and SnapshotUID name the object whose copy is wanted; nothing else is.
	Snapshot    string `json:"snapshot,omitempty"`
	SnapshotUID string `json:"snapshotUID,omitempty"`
	// Who asks, and for which pod: the owner judges him, too.
	access.Actor
	Namespace string `json:"namespace,omitempty"`
	Pod       string `json:"pod,omitempty"`
}

// what is the subresource that RBAC knows the session by.
func (r *sessionRequest) what() string {
	switch {
	case r.SnapshotUID != "":
		return "snapshot"
	case r.Logs != nil:
		return "log"
	case r.Port != 0:
		return "portforward"
	case r.Attach:
		return "attach"
	}
	return "exec"
}

// sessionResult ends a session.
type sessionResult struct {
	ExitCode int          `json:"exitCode"`
	Kind     runtime.Kind `json:"kind,omitempty"`
	Error    string       `json:"error,omitempty"`
	Denied   bool         `json:"denied,omitempty"`
	Busy     bool         `json:"busy,omitempty"`
}

// frameWriter writes frames of one kind; several share a lock.
type frameWriter struct {
	mu   *sync.Mutex
	w    io.Writer
	kind byte
}

func (f frameWriter) Write(p []byte) (int, error) {
	written := 0
	for len(p) > 0 {
		part := p[:min(len(p), sessionFrameMax)]
		if err := f.frame(part); err != nil {
			return written, err
		}
		written += len(part)
		p = p[len(part):]
	}
	return written, nil
}

func (f frameWriter) frame(p []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return p2p.WritePart(f.w, f.kind, p)
}

func readFrame(r io.Reader) (kind byte, payload []byte, err error) {
	return p2p.ReadPart(r, sessionFrameMax, nil)
}

func (r sessionResult) err() error {
	if r.Error == "" {
		return nil
	}
	if r.Denied {
		return fmt.Errorf("%w: %s", holonv1.ErrDenied, r.Error)
	}
	if r.Busy {
		return fmt.Errorf("%w: %s", holonv1.ErrBusy, r.Error)
	}
	if r.Kind == runtime.NotFound {
		return fmt.Errorf("%w: %s", holonv1.ErrNotFound, r.Error)
	}
	return errors.New(r.Error)
}
