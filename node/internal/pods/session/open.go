package session

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/p2p"
	"holon/runtime"
)

// session runs a request on the node that owns the container.
func (b *Broker) session(ctx context.Context, owner string, req sessionRequest, s holonv1.Stream) (int, error) {
	if owner == b.cfg.Node {
		result := b.runSession(ctx, req, s.Stdin, orDiscard(s.Stdout), orDiscard(s.Stderr), sizes(ctx, s.Resize))
		return result.ExitCode, result.err()
	}
	m, err := b.cfg.Peers.Reach(owner)
	if err != nil {
		return 0, err
	}
	if full := b.sessions.begin(m.Peer); full != nil {
		return 0, tooManySessions(full, owner).err()
	}
	defer b.sessions.end(m.Peer)
	stream, err := b.openSession(ctx, m)
	if err != nil {
		return 0, err
	}
	defer stream.Close()
	stopped := context.AfterFunc(ctx, stream.Reset)
	defer stopped()
	line, err := json.Marshal(req)
	if err != nil {
		return 0, err
	}
	if len(line) >= requestMax {
		return 0, fmt.Errorf("%w: the command has %d bytes, and a node only forwards less than %d; send it through stdin, or ask %s directly",
			holonv1.ErrInvalid, len(line), requestMax, owner)
	}
	if _, err := stream.Write(append(line, '\n')); err != nil {
		return 0, fmt.Errorf("%w: %s: %v", holonv1.ErrUnreachable, owner, err)
	}
	go sendInput(ctx, stream, s) // ends with the stream: every write and read of it fails then
	return receiveOutput(stream, s, owner)
}

// openTimeout is how long a node that is believed to be there may take to open a session.
const openTimeout = 5 * time.Second

func (b *Broker) openSession(ctx context.Context, m *core.MemberView) (p2p.Stream, error) {
	opening, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	stream, err := b.cfg.Peers.Open(opening, m.Peer, sessionProtocol)
	switch {
	case err == nil:
		return stream, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case opening.Err() != nil, errors.Is(err, p2p.ErrUnreachable):
		b.cfg.Log.Warn("cannot open a session", "node", m.Name, "error", err) // a page of addresses that were tried
		return nil, fmt.Errorf("%w: %s does not answer", holonv1.ErrUnreachable, m.Name)
	}
	return nil, fmt.Errorf("cannot ask %s: %w", m.Name, err)
}

func orDiscard(w io.Writer) io.Writer {
	if w == nil {
		return io.Discard
	}
	return w
}

// sizes turns the API's terminal sizes into the runtime's.
func sizes(ctx context.Context, from <-chan holonv1.TerminalSize) <-chan runtime.Size {
	if from == nil {
		return nil
	}
	to := make(chan runtime.Size)
	go func() {
		defer close(to)
		for {
			select {
			case size, ok := <-from:
				if !ok {
					return
				}
				select {
				case to <- runtime.Size(size):
				case <-ctx.Done():
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	return to
}

func sendInput(ctx context.Context, w io.Writer, s holonv1.Stream) {
	var mu sync.Mutex
	if s.Resize != nil {
		go func() {
			for size := range sizes(ctx, s.Resize) {
				if text, err := json.Marshal(size); err == nil {
					_ = frameWriter{&mu, w, frameResize}.frame(text)
				}
			}
		}()
	}
	if s.Stdin != nil {
		_, _ = io.Copy(frameWriter{&mu, w, frameStdin}, s.Stdin)
		_ = frameWriter{&mu, w, frameStdinEnd}.frame(nil)
	}
}

func receiveOutput(r io.Reader, s holonv1.Stream, owner string) (int, error) {
	in := bufio.NewReader(r)
	for {
		kind, payload, err := readFrame(in)
		if err != nil {
			return 0, fmt.Errorf("%w: lost the connection to %s: %v", holonv1.ErrUnreachable, owner, err)
		}
		switch kind {
		case frameStdout:
			_, err = orDiscard(s.Stdout).Write(payload)
		case frameStderr:
			_, err = orDiscard(s.Stderr).Write(payload)
		case frameResult:
			var result sessionResult
			if err := json.Unmarshal(payload, &result); err != nil {
				return 0, err
			}
			return result.ExitCode, result.err()
		}
		if err != nil {
			return 0, err
		}
	}
}
