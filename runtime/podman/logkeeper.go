package podman

import (
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// logKeeperRetry is how long KeepLogs waits after a failure, or for a node to begin using Podman.
const logKeeperRetry = time.Minute

// logLinksIn is where a Config.Dir has a symbolic link to each container's log, named by its ID. No RunID has such a name.
func logLinksIn(dir string) string { return filepath.Join(dir, "log-links") }

// addLog has the previous piece of a container's log kept from now on.
func addLog(dir, id, log string) error {
	if err := touch(log); err != nil { // conmon appends to it
		return err
	}
	if err := withPieces(log, nil); err != nil {
		return err
	}
	if err := os.MkdirAll(logLinksIn(dir), 0o700); err != nil {
		return err
	}
	if err := os.Symlink(log, filepath.Join(logLinksIn(dir), id)); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// KeepLogs keeps the previous piece of each container's log at its rotation, for the Runtime with this Config.Dir, until ctx ends.
// A Runtime does that itself. Call it in a process that outlives the Runtime, too: several may run at once.
// It sleeps until a log is rotated, added or removed.
func KeepLogs(ctx context.Context, dir string, log *slog.Logger) {
	for warned := false; ; {
		err := watchLogs(ctx, logLinksIn(dir), log)
		if ctx.Err() == nil && !warned && !errors.Is(err, fs.ErrNotExist) {
			warned = true
			log.Warn("cannot watch the logs of containers, so they may lose their previous piece; check fs.inotify.max_user_instances", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(logKeeperRetry):
		}
	}
}

// logWatch follows the directories of all logs with one inotify instance.
type logWatch struct {
	fd      int
	links   string
	log     *slog.Logger
	watches map[int32]string // the ID of a container
	ids     map[string]bool  // that are watched
}

func watchLogs(ctx context.Context, links string, log *slog.Logger) error {
	if _, err := os.Stat(links); err != nil {
		return err
	}
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return os.NewSyscallError("inotify_init1", err)
	}
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	defer context.AfterFunc(ctx, func() { _ = events.SetReadDeadline(time.Unix(1, 0)) })()
	own, err := unix.InotifyAddWatch(fd, links, unix.IN_CREATE)
	if err != nil {
		return &fs.PathError{Op: "watch", Path: links, Err: err}
	}
	w := logWatch{fd: fd, links: links, log: log, watches: map[int32]string{}, ids: map[string]bool{}}
	if err := w.addNew(); err != nil {
		return err
	}
	for buf := make([]byte, 4096); ; {
		n, err := events.Read(buf)
		if err == nil {
			err = w.take(buf[:n], int32(own))
		}
		if err != nil {
			return err
		}
	}
}

// take handles what was read from inotify. own is the watch of the links' directory.
func (w *logWatch) take(events []byte, own int32) error {
	for len(events) >= unix.SizeofInotifyEvent {
		watch, mask := int32(binary.NativeEndian.Uint32(events)), binary.NativeEndian.Uint32(events[4:])
		events = events[unix.SizeofInotifyEvent+binary.NativeEndian.Uint32(events[12:]):]
		id, known := w.watches[watch]
		switch {
		case mask&unix.IN_Q_OVERFLOW != 0 || watch == own:
			if mask&unix.IN_CREATE == 0 {
				clear(w.ids) // events were lost, so look at every log
			}
			if err := w.addNew(); err != nil {
				return err
			}
		case known && mask&unix.IN_IGNORED != 0: // Podman has removed the container
			delete(w.watches, watch)
			delete(w.ids, id)
			os.Remove(filepath.Join(w.links, id))
		case known:
			w.turn(id)
		}
	}
	return nil
}

// addNew watches the logs that are not watched yet, and forgets those of removed containers.
func (w *logWatch) addNew() error {
	entries, err := os.ReadDir(w.links)
	for _, e := range entries {
		id := e.Name()
		if w.ids[id] {
			continue
		}
		path, err := os.Readlink(filepath.Join(w.links, id))
		if err != nil {
			continue // another keeper has just removed it
		}
		switch watch, err := unix.InotifyAddWatch(w.fd, filepath.Dir(path), unix.IN_MOVED_TO); {
		case errors.Is(err, fs.ErrNotExist):
			os.Remove(filepath.Join(w.links, id))
		case err != nil:
			w.log.Warn("cannot watch the log of a container, so it may lose its previous piece", "log", path, "error", err)
		default:
			w.watches[int32(watch)], w.ids[id] = id, true
			w.turn(id)
		}
	}
	return err
}

func (w *logWatch) turn(id string) {
	path, err := os.Readlink(filepath.Join(w.links, id))
	if err == nil {
		err = withPieces(path, nil)
	}
	if err != nil { // no warning: it would come at every rotation, and fill another log
		w.log.Debug("cannot keep the previous piece of a log", "log", path, "error", err)
	}
}
