package ingress

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Bounds of a LogFile.
const (
	logFileMax    = 16 << 20 // bytes in the file, and in its one predecessor
	logPendingMax = 2 << 20  // bytes that wait for the disk
	logEvery      = 50 * time.Millisecond
)

// LogFile takes lines without waiting for the disk. When that is too slow it drops lines, and notes how many.
// Make it with NewLogFile, and Close it.
type LogFile struct {
	name string
	log  *slog.Logger

	mu      sync.Mutex
	pending []byte
	dropped int

	news, closed chan struct{}
	writer       sync.WaitGroup
}

// NewLogFile creates the file with the first line. A full one is renamed to name.1.
func NewLogFile(name string, log *slog.Logger) *LogFile {
	f := &LogFile{name: name, log: log, news: make(chan struct{}, 1), closed: make(chan struct{})}
	f.writer.Go(f.run)
	return f
}

// Write takes one whole line.
func (f *LogFile) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.pending)+len(line) > logPendingMax {
		f.dropped++
	} else {
		f.pending = append(f.pending, line...)
	}
	select {
	case f.news <- struct{}{}:
	default:
	}
	return len(line), nil
}

// Close writes what is pending.
func (f *LogFile) Close() {
	close(f.closed)
	f.writer.Wait()
}

func (f *LogFile) run() {
	var lines []byte
	for open, failing := true, false; open; {
		select {
		case <-f.news:
			time.Sleep(logEvery)
		case <-f.closed:
			open = false
		}
		if lines = f.swap(lines[:0]); len(lines) == 0 {
			continue
		}
		err := f.store(lines)
		if err != nil && !failing {
			f.log.Warn("requests are not logged until the access log can be written again", "error", err)
		}
		failing = err != nil
	}
}

func (f *LogFile) swap(empty []byte) []byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	lines := f.pending
	if f.dropped > 0 {
		lines = fmt.Appendf(lines, "time=%s dropped=%d\n", time.Now().UTC().Format(time.RFC3339), f.dropped)
	}
	f.pending, f.dropped = empty, 0
	return lines
}

// store opens the file each time: an operator may have removed it, and during an update two processes share it.
func (f *LogFile) store(lines []byte) error {
	if info, err := os.Stat(f.name); err == nil && info.Size()+int64(len(lines)) > logFileMax {
		if err := os.Rename(f.name, f.name+".1"); err != nil {
			return err
		}
	}
	file, err := os.OpenFile(f.name, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}
