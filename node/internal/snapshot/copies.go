package snapshot

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"holon/crdt"
	"holon/crdt/snapshot"
	"holon/crdt/state"
	"holon/internal/atomicfile"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/image"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/host"
	"holon/runtime"
)

const (
	CopySuffix   = ".snap"
	copyReserve  = 64 << 20    // bytes that stay free, as the store wants them
	copiesRetry  = time.Minute // after the directory could not be read
	dataSumBytes = 32          // with which a snapshot ends
)

func (a *Archive) copyPath(uid crdt.UID) string {
	return filepath.Join(a.cfg.DataDir, Dir, uid.String()+CopySuffix)
}

// Run carries out what the core wants of the files of Snapshots, one order at a time.
func (a *Archive) Run(ctx context.Context) {
	for {
		found, err := a.findCopies()
		if err == nil {
			a.cfg.Tell(ctx, core.CopiesFound{Copies: found})
			break
		}
		a.cfg.Log.Error("cannot list the copies for Snapshots on this node; no new ones are written", "error", err)
		if !host.Sleep(ctx, copiesRetry) {
			return
		}
	}
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-a.orders:
			file := a.carryOutCopy(ctx, o)
			if ctx.Err() != nil {
				return // the next boot finds out by itself
			}
			a.cfg.Tell(ctx, core.CopyEnded{Order: o, Copy: file})
		}
	}
}

// findCopies lists the copies that are there, and removes what a crash has left of others.
func (a *Archive) findCopies() (found []state.SnapshotCopy, err error) {
	dir := filepath.Join(a.cfg.DataDir, Dir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		name, ours := strings.CutSuffix(e.Name(), CopySuffix)
		uid, parsed := crdt.ParseUID(name)
		switch {
		case strings.HasPrefix(e.Name(), "."): // a draft, see atomicfile.Options
			err = errors.Join(err, os.Remove(path))
		case ours && parsed == nil:
			found = append(found, readCopy(path, uid))
		default:
			a.cfg.Log.Warn("ignoring a file that is not a copy for a Snapshot", "file", path)
		}
	}
	return found, err
}

// readCopy says what a file holds, by its beginning and its end. One that does not read is kept
// all the same, and said to be damaged: it is not this node's to remove.
func readCopy(path string, uid crdt.UID) state.SnapshotCopy {
	out := state.SnapshotCopy{UID: uid, State: state.CopyKept}
	err := func() error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		r, err := snapshot.NewReader(bufio.NewReader(f))
		if err != nil {
			return err
		}
		h := r.Header()
		if out.Bytes, err = f.Seek(-dataSumBytes, io.SeekEnd); err != nil {
			return err
		}
		out.Bytes += dataSumBytes
		out.Taken, out.Objects = h.Taken, h.Objects
		_, err = io.ReadFull(f, out.Sum[:])
		return err
	}()
	if err != nil {
		return state.SnapshotCopy{UID: uid, State: state.CopyFailed, Message: "the existing file cannot be read: " + err.Error()}
	}
	return out
}

// carryOutCopy writes or removes a file and says what is there then.
func (a *Archive) carryOutCopy(ctx context.Context, o core.CopyOrder) state.SnapshotCopy {
	out := state.SnapshotCopy{UID: o.UID}
	path := a.copyPath(o.UID)
	if o.Remove {
		if err := datadir.RemoveSynced(path); err != nil {
			out.State, out.Message = state.CopyKept, fmt.Sprintf("the copy cannot be removed: %v", err)
		}
		return out
	}
	err := a.writeCopy(ctx, path, o)
	switch {
	case errors.Is(err, holonv1.ErrNoRoom):
		out.State, out.Message = state.CopyRefused, strings.TrimPrefix(err.Error(), holonv1.ErrNoRoom.Error()+": ")
	case err != nil:
		out.State, out.Message = state.CopyFailed, err.Error()
	default:
		return readCopy(path, o.UID)
	}
	return out
}

// writeCopy has the state of the cluster, as this node has it now, on its disk when it returns.
func (a *Archive) writeCopy(ctx context.Context, path string, o core.CopyOrder) error {
	select {
	case a.copies <- struct{}{}:
		defer func() { <-a.copies }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	ack, err := a.cfg.Ask(ctx, core.Copy{})
	if err != nil {
		return err
	}
	head := a.snapshotHeader()
	head.UID = o.UID.String()
	need := uint64(len(ack.Copied.Context))
	for _, r := range ack.Copied.Records {
		need += uint64(len(r.Key) + len(r.Value))
		head.Objects += usersObject(r)
	}
	room, err := a.cfg.DiskFree(filepath.Dir(path))
	if err != nil {
		return err
	}
	if room < need+copyReserve {
		return fmt.Errorf("%w: the copy may need %s, %s is free, and %s must stay free",
			holonv1.ErrNoRoom, image.Bytes(int64(need)), image.Bytes(int64(room)), image.Bytes(copyReserve))
	}
	return atomicfile.Replace(path, atomicfile.Options{Mode: 0o600}, func(f *os.File) error {
		out := bufio.NewWriterSize(f, 1<<20)
		if err := writeSnapshot(ctx, out, ack.Copied, head); err != nil {
			return err
		}
		return out.Flush()
	})
}

// usersObject is 1 for a record with an object that users have made.
func usersObject(r crdt.KV) int64 {
	if key := state.Key(r.Key); key.Internal() || state.OfMachines(key.Resource()) {
		return 0
	}
	if rec, err := crdt.View(r.Value); err != nil || rec.Live() == nil {
		return 0
	}
	return 1
}

// SendCopy streams the file of a Snapshot.
func (a *Archive) SendCopy(name, id string, w io.Writer) error {
	uid, err := crdt.ParseUID(id)
	if err != nil {
		return err
	}
	f, err := os.Open(a.copyPath(uid))
	if errors.Is(err, fs.ErrNotExist) {
		return &runtime.Error{Kind: runtime.NotFound, Op: "snapshot", Err: fmt.Errorf("%s has no "+
			"copy for Snapshot %s", a.cfg.Node, name)}
	}
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}
