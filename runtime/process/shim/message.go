package shim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"holon/runtime/process/crilog"
	"holon/runtime/process/statefile"
	"holon/runtime/termlog"
)

// Message says where a program may say why it ends.
type Message struct {
	Path    string // below $HOLON_POD_DIR; empty: nowhere
	FromLog bool   // as runtime.Message
}

// open makes the file for an attempt. It is held open to be read at the end: by then the
// program, which may be another user's, has changed what the path leads to as it likes.
func (o Message) open(dir string) (*os.File, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if err := root.MkdirAll(filepath.Dir(o.Path), 0o755); err != nil {
		return nil, err
	}
	if err := root.Remove(o.Path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := root.OpenFile(o.Path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return nil, err
	}
	return f, f.Chmod(0o666) // umask
}

// openMessage never holds up a program: without the file it runs all the same.
func (s *supervisor) openMessage() {
	if s.order.Message.Path == "" {
		return
	}
	var err error
	if s.message, err = s.order.Message.open(s.order.PodDir); err != nil {
		s.order.Notes = append(s.order.Notes, fmt.Sprintf("cannot create the file for terminationMessagePath: %v", err))
	}
}

// keepMessage writes what the program has said of its end to the attempt's directory.
func (s *supervisor) keepMessage() error {
	said := ""
	var err error
	if s.message != nil {
		said, err = termlog.Read(s.message)
	}
	if said == "" && err == nil && s.order.Message.FromLog && s.state.ExitCode != 0 {
		var end termlog.Tail
		err = crilog.Read(context.Background(), s.dir, crilog.Options{Tail: termlog.TailLines}, &end, nil, func() bool { return true })
		said = string(end)
	}
	if said == "" || err != nil {
		return err
	}
	return statefile.Create(filepath.Join(s.dir, messageFile), []byte(said), statefile.Volatile)
}

// ReadMessage returns what keepMessage has written; empty if nothing.
func ReadMessage(attempt string) string {
	f, err := os.Open(filepath.Join(attempt, messageFile))
	if err != nil {
		return ""
	}
	defer f.Close()
	said, _ := termlog.Read(f) // for display only
	return said
}
