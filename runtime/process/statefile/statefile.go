// Package statefile reads and writes the versioned JSON files that the daemon and its shims share.
package statefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"holon/internal/atomicfile"
)

// NewPrefix marks a file or directory that is still being made.
const NewPrefix = ".new-"

// Version is of pod.json, start.json and state.json. Within a version fields
// may be added: a daemon, and shims that it or an older one started, read each
// other's files and pass over what they do not know.
const Version = 1

// ErrNewer is the error for a file of a later version.
var ErrNewer = errors.New("it has version")

// Versioned is a file that says which version it is of.
type Versioned interface{ FileVersion() *int }

// Read reads a file of at most max bytes.
func Read(path string, max int64, into Versioned) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.Size() > max {
		return fmt.Errorf("%s has %d bytes; the limit is %d", path, info.Size(), max)
	}
	if err := Decode(f, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// Decode is Read for a file that is open.
func Decode(r io.Reader, into Versioned) error {
	if err := json.NewDecoder(r).Decode(into); err != nil {
		return err
	}
	if v := *into.FileVersion(); v > Version {
		return fmt.Errorf("%w %d, but this version of holon only reads up to %d: install the version that wrote it", ErrNewer, v, Version)
	}
	return nil
}

// Durability says what a file must survive. What only matters while the host
// is up (the pods die with it) need not be waited for.
type Durability bool

const (
	Volatile Durability = false // a crash of any process
	Durable  Durability = true  // a power cut too
)

// Write replaces a file whole or not at all.
func Write(path string, value Versioned, keep Durability) error {
	*value.FileVersion() = Version
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return Replace(path, data, 0o600, keep)
}

// Replace is Write for any content.
func Replace(path string, data []byte, mode os.FileMode, keep Durability) error {
	o := atomicfile.Options{Mode: mode, Draft: NewPrefix + "*"}
	if keep == Volatile {
		o.Keep = atomicfile.Volatile
	}
	return atomicfile.Write(path, data, o)
}

// Create writes a file that must not exist yet.
func Create(path string, data []byte, keep Durability) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil && keep == Durable {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
