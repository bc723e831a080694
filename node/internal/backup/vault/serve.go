package vault

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"holon/node/internal/backup/target"
	"holon/node/internal/lib/realpath"
	"holon/p2p"
)

// A stream of this protocol begins with the path of a directory and the answer to it, which is empty or says why the
// directory is refused. Each is a text after its length in two bytes. The requests of package target follow.
const protocol = "/holon/backup/1"

const (
	// Each stream may hold a pack in memory. A node has one for its backup, and one for each restore or check.
	streamsPerNodeMax = 16
	streamsMax        = 256
	textMax           = 4096
	greetingTimeout   = 10 * time.Second
)

func writeText(w io.Writer, text string) error {
	text = text[:min(len(text), textMax)]
	_, err := w.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...))
	return err
}

func readText(r io.Reader) (string, error) {
	var length uint16
	if err := binary.Read(r, binary.BigEndian, &length); err != nil {
		return "", err
	}
	if length > textMax {
		return "", fmt.Errorf("a text of %d bytes is too long", length)
	}
	text := make([]byte, length)
	_, err := io.ReadFull(r, text)
	return string(text), err
}

// abortable is a stream whose Close also ends a Read or Write that is under way.
type abortable struct{ p2p.Stream }

func (s abortable) Close() error {
	s.Reset()
	return nil
}

func (o *Opener) dial(ctx context.Context, node, dir string) (io.ReadWriteCloser, error) {
	if o.cfg.Peers.PeerOf(node) == "" {
		return nil, fmt.Errorf("%w: there is no member named %s; 'holon get nodes' lists them", target.ErrRefused, node)
	}
	member, err := o.cfg.Peers.Reach(node)
	if err != nil {
		return nil, err
	}
	s, err := o.cfg.Peers.Open(ctx, member.Peer, protocol)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, s.Reset)()
	var refusal string
	if err = writeText(s, dir); err == nil {
		refusal, err = readText(s)
	}
	if err == nil && refusal != "" {
		err = fmt.Errorf("%w: %s", target.ErrRefused, refusal)
	}
	if err != nil {
		s.Reset()
		return nil, err
	}
	return abortable{s}, nil
}

// serve does not ask whether a BackupTarget names the directory: a restore reads one before there is any, and a
// member could as well mount it into a pod.
func (o *Opener) serve(ctx context.Context, from p2p.PeerID, s p2p.Stream) {
	defer s.Close()
	leave, admitted := o.admit(from)
	if !admitted {
		s.Reset() // the client tries again
		return
	}
	defer leave()
	silent := time.AfterFunc(greetingTimeout, s.Reset)
	dir, err := readText(s)
	if silent.Stop(); err != nil {
		return
	}
	if err := o.checkDir(dir); err != nil {
		_ = writeText(s, err.Error())
	} else if writeText(s, "") == nil {
		_ = target.Serve(ctx, abortable{s}, target.Dir(dir)) // the client reports what went wrong
	}
}

func (o *Opener) admit(from p2p.PeerID) (leave func(), ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := 0
	for _, n := range o.served {
		all += n
	}
	if all >= streamsMax || o.served[from] >= streamsPerNodeMax {
		return nil, false
	}
	o.served[from]++
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.served[from]--; o.served[from] == 0 {
			delete(o.served, from)
		}
	}, true
}

// checkDir keeps backups out of the data directory.
func (o *Opener) checkDir(dir string) error {
	if !filepath.IsAbs(dir) {
		return errors.New("the directory of a target must be an absolute path")
	}
	if _, below := realpath.Below(o.cfg.DataDir, dir); below {
		return fmt.Errorf("%s is in the data directory of %s, and would be removed with it; choose another directory", dir, o.cfg.Node)
	}
	return nil
}
