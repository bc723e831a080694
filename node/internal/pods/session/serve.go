package session

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"holon/node/api/access"
	"holon/node/api/holonv1"
	"holon/p2p"
	"holon/runtime"
)

func (b *Broker) serveSession(ctx context.Context, from p2p.PeerID, s p2p.Stream) {
	defer s.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in := bufio.NewReaderSize(s, requestMax)
	line, err := in.ReadSlice('\n')
	var req sessionRequest
	if err != nil || json.Unmarshal(line, &req) != nil {
		s.Reset()
		return
	}
	full := b.sessions.begin(from)
	if full == nil {
		defer b.sessions.end(from)
	}
	use, over, denied := b.mayUse(ctx, &req)
	defer over()
	defer access.Farewell(use, s.Reset)()
	log := b.cfg.Log.With("container", req.Container, "port", req.Port, "run", req.Run, "entry", b.cfg.Peers.NameOf(from), "user", req.User)
	what := req.what()
	switch {
	case denied != nil:
		log.Warn(what+" for another node denied", "err", denied)
	case what != "log":
		log.Info(what + " for another node")
	}
	var mu sync.Mutex
	writer := func(kind byte) frameWriter { return frameWriter{mu: &mu, w: s, kind: kind} }
	stdin, feed := io.Pipe()
	resize := make(chan runtime.Size, 4)
	reading := make(chan struct{})
	go func() {
		defer close(reading)
		defer cancel() // the client is gone: end the command
		b.feedSession(use, in, feed, resize)
	}()
	var source io.Reader
	if req.Stdin {
		source = stdin
	}
	var result sessionResult
	if full != nil {
		result = tooManySessions(full, b.cfg.Node)
	} else if denied == nil {
		result = b.runSession(use, req, source, writer(frameStdout), writer(frameStderr), resize)
		if denied = access.Over(use); denied != nil {
			log.Warn(what+" for another node ended", "err", denied)
		}
	}
	if denied != nil {
		result = sessionResult{Error: denied.Error(), Denied: true}
	}
	text, err := json.Marshal(result)
	if err == nil {
		err = writer(frameResult).frame(text)
	}
	stdin.Close()
	if err != nil {
		s.Reset()
	} else {
		_ = s.CloseWrite()
	}
	s.Close()
	<-reading
}

// mayUse judges by what this node has who asks another node for a session with a pod of
// this one, and as long as it lasts: then the context ends. Which run is the pod's is said by
// nobody else.
func (b *Broker) mayUse(ctx context.Context, req *sessionRequest) (use context.Context, over func(), err error) {
	if req.SnapshotUID != "" {
		return b.cfg.Access.Read(ctx, req.Actor, req.Snapshot)
	}
	p, err := b.pod(req.Namespace, req.Pod)
	if err == nil && string(p.Run) != string(req.Run) {
		err = fmt.Errorf("%s has another run of pod %s/%s: %s", b.cfg.Node, req.Namespace, req.Pod, p.Run)
	}
	if err != nil {
		return ctx, func() {}, err
	}
	return b.cfg.Access.Use(ctx, req.Actor, req.Namespace, req.Pod, req.what())
}

// feedSession passes on what the client sends until it hangs up.
func (b *Broker) feedSession(ctx context.Context, in io.Reader, stdin *io.PipeWriter, resize chan<- runtime.Size) {
	defer stdin.Close()
	for {
		kind, payload, err := readFrame(in)
		if err != nil {
			return
		}
		switch kind {
		case frameStdin:
			_, _ = stdin.Write(payload) // a closed pipe: the command wants no more
		case frameStdinEnd:
			stdin.Close()
		case frameResize:
			var size runtime.Size
			if json.Unmarshal(payload, &size) == nil {
				select {
				case resize <- size:
				case <-ctx.Done():
					return
				default:
				}
			}
		}
	}
}

func (b *Broker) runSession(ctx context.Context, req sessionRequest, stdin io.Reader, stdout, stderr io.Writer, resize <-chan runtime.Size) sessionResult {
	var result sessionResult
	var err error
	switch {
	case req.SnapshotUID != "":
		err = b.cfg.SendCopy(req.Snapshot, req.SnapshotUID, stdout)
	case req.Logs != nil:
		err = b.cfg.Runtime.Logs(ctx, req.Run, req.Container, *req.Logs, stdout)
	case req.Port != 0:
		err = b.forward(ctx, req, stdin, stdout)
	case req.Attach:
		err = b.cfg.Runtime.Attach(ctx, req.Run, req.Container, runtime.AttachOptions{
			Stdin: stdin, Stdout: stdout, Stderr: stderr, Size: firstSize(ctx, req, resize), Resize: resize,
		})
	default:
		exec := cmp.Or(req.Exec, &holonv1.Exec{Command: req.Command})
		result.ExitCode, err = b.cfg.Runtime.Exec(ctx, req.Run, req.Container, runtime.ExecOptions{
			Command: exec.Command, As: exec.ExecAs, TTY: req.TTY, Stdin: stdin, Stdout: stdout, Stderr: stderr,
			Size: firstSize(ctx, req, resize), Resize: resize,
		})
	}
	if err != nil {
		result.Kind, result.Error = runtime.KindOf(err), err.Error()
	}
	return result
}

// forward connects to a port of a pod and carries what is said both ways until the pod
// has ended its side, or ctx ends. How a connection ends is between the program and its
// client, so only one that was never made is an error: clients give up all others for it. A
// stdin that blocks for ever keeps one goroutine until it returns.
func (b *Broker) forward(ctx context.Context, req sessionRequest, stdin io.Reader, stdout io.Writer) error {
	conn, err := b.cfg.Runtime.Dial(ctx, req.Run, req.Port)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if stdin != nil {
		go func() {
			_, _ = io.Copy(conn, stdin) // whatever ends it, nothing more will be said
			if half, ok := conn.(interface{ CloseWrite() error }); ok {
				_ = half.CloseWrite()
			}
		}()
	}
	_, _ = io.Copy(stdout, conn)
	return nil
}

// firstSizeWait is how long a command waits for the size of its terminal:
// clients send it as soon as they are connected, a round trip after the request.
const firstSizeWait = time.Second

// firstSize takes the size that a client sends first, so that the command finds
// it when it begins. A client that sends none goes without.
func firstSize(ctx context.Context, req sessionRequest, sizes <-chan runtime.Size) runtime.Size {
	if !req.TTY || sizes == nil {
		return runtime.Size{}
	}
	timer := time.NewTimer(firstSizeWait)
	defer timer.Stop()
	select {
	case size := <-sizes:
		return size
	case <-timer.C:
	case <-ctx.Done():
	}
	return runtime.Size{}
}
