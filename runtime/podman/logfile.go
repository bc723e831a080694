package podman

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"holon/runtime"
)

const (
	logChunk = 32 << 10
	// lineMax is where a line that does not end is written all the same.
	lineMax = 256 << 10
	// pieceMax bounds a line of the file. conmon's are of 8 KiB at most; longer
	// ones are none of its, such as the zeros that a power cut leaves.
	pieceMax = 64 << 10
)

// A logFile reads one attempt's log in conmon's format, lines of
//
//	2026-11-23T10:00:00.000000000+00:00 stdout F words
//
// where P instead of F marks a piece of a line that goes on in the next piece
// of the same stream. It begins with the file from before the last rotation, if
// that was kept. When conmon starts the file anew, reopen goes on with the new one.
type logFile struct {
	path    string
	w       io.Writer
	stamped bool
	since   time.Time
	tail    int      // lines to keep back until stopTailing; negative: none
	kept    []string // at most tail

	old     *os.File // to be read before file; may be nil
	file    *os.File
	rest    []byte // of a line that is not written whole yet; at most pieceMax
	overrun bool   // that line is longer
	streams [2]logLine
}

// logLine is a line of one stream whose end has not come yet.
type logLine struct {
	stamp string
	text  []byte
}

func newLogFile(path string, opts runtime.LogOptions, w io.Writer) *logFile {
	l := &logFile{path: path, w: w, stamped: opts.Timestamps, tail: opts.Tail}
	if opts.Since > 0 {
		l.since = time.Now().Add(-opts.Since)
	}
	return l
}

func (l *logFile) open() (err error) {
	l.old, l.file, err = openPieces(l.path)
	return err
}

func (l *logFile) close() {
	for _, f := range []*os.File{l.old, l.file} {
		if f != nil {
			_ = f.Close()
		}
	}
}

// read takes in what the log holds more than at the last read.
func (l *logFile) read() error {
	if old := l.old; old != nil {
		l.old = nil
		if err := errors.Join(l.readFrom(old), old.Close()); err != nil {
			return err
		}
		l.rest, l.overrun = nil, false
	}
	return l.readFrom(l.file)
}

func (l *logFile) readFrom(file *os.File) error {
	chunk := make([]byte, logChunk)
	for {
		n, err := file.Read(chunk)
		if err := l.take(chunk[:n]); err != nil {
			return err
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// take takes in the next bytes of the file, wherever they end.
func (l *logFile) take(chunk []byte) error {
	for {
		line, next, whole := bytes.Cut(chunk, []byte("\n"))
		room := pieceMax - len(l.rest)
		l.overrun = l.overrun || len(line) > room
		l.rest = append(l.rest, line[:min(len(line), room)]...)
		if !whole {
			return nil
		}
		if !l.overrun {
			if err := l.piece(l.rest); err != nil {
				return err
			}
		}
		chunk, l.rest, l.overrun = next, l.rest[:0], false
	}
}

// reopen goes on with the file that now has the path, if it is another one. It
// is called at the end of the old one, which nobody writes any more.
func (l *logFile) reopen() error {
	now, err := os.Stat(l.path)
	if err != nil {
		return nil // removed: what is open is all
	}
	old, err := l.file.Stat()
	if err != nil || os.SameFile(now, old) {
		return err
	}
	// Opened first: while a slow client takes the rest of this file, the next ones may be rotated away.
	between, current, err := openPieces(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	err = l.read() // what came before the change
	l.close()
	l.old, l.file, l.rest, l.overrun = between, current, nil, false
	if between != nil {
		if info, _ := between.Stat(); os.SameFile(info, old) {
			l.old = nil
			_ = between.Close()
		}
	}
	if err != nil {
		return err
	}
	return l.read()
}

// piece takes one line of the file.
func (l *logFile) piece(raw []byte) error {
	f := bytes.SplitN(raw, []byte(" "), 4)
	if len(f) < 4 {
		return nil // not conmon's
	}
	var line *logLine
	switch string(f[1]) {
	case "stdout":
		line = &l.streams[0]
	case "stderr":
		line = &l.streams[1]
	default:
		return nil
	}
	if line.stamp == "" {
		line.stamp = string(f[0])
	}
	line.text = append(line.text, f[3]...)
	if string(f[2]) == "F" {
		line.text = append(line.text, '\n')
	} else if len(line.text) < lineMax {
		return nil
	}
	return l.emit(line)
}

// emit writes a line, or keeps it back as one of the last.
func (l *logFile) emit(line *logLine) error {
	stamp, text := line.stamp, string(line.text)
	line.stamp, line.text = "", line.text[:0]
	if !l.since.IsZero() {
		if at, err := time.Parse(time.RFC3339Nano, stamp); err == nil && at.Before(l.since) {
			return nil
		}
	}
	if l.stamped {
		text = stamp + " " + text
	}
	if l.tail < 0 {
		_, err := io.WriteString(l.w, text)
		return err
	}
	if l.tail > 0 {
		if len(l.kept) == l.tail {
			l.kept = l.kept[1:]
		}
		l.kept = append(l.kept, text)
	}
	return nil
}

// stopTailing writes the lines that were kept back; from now on every line is
// written at once.
func (l *logFile) stopTailing() error {
	l.tail = -1
	kept := l.kept
	l.kept = nil
	for _, text := range kept {
		if _, err := io.WriteString(l.w, text); err != nil {
			return err
		}
	}
	return nil
}

// end writes what is left, also lines whose end never came.
func (l *logFile) end() error {
	for i := range l.streams {
		if len(l.streams[i].text) > 0 {
			if err := l.emit(&l.streams[i]); err != nil {
				return err
			}
		}
	}
	return l.stopTailing()
}
