package crilog

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

const (
	followPoll = 100 * time.Millisecond
	// heldBytesMax is how much of a line a reader holds back while it waits for the end.
	heldBytesMax = 256 << 10
)

// Options select what Read shows.
type Options struct {
	Follow     bool
	Timestamps bool          // prefix each line with its time
	Tail       int           // the last n lines; negative: all
	Since      time.Duration // 0: from the start
}

// reader reads the log of one attempt, oldest record first.
type reader struct {
	dir     string
	opts    Options
	since   time.Time
	in      *bufio.Reader
	stdout  stream
	stderr  stream
	skip    int      // lines not to show, for Tail
	file    *os.File // the newest one, open for following
	pending []byte   // a record whose end is not written yet
}

// A stream is one of a program's two outputs. It holds the parts of a long line until the line ends,
// because records of the other stream may come between them.
type stream struct {
	out     *bufio.Writer
	midline bool
	tooOld  bool   // the line began before Since
	held    []byte // what is not written yet of the line
}

// newReader writes what came on stderr to errOut, or to out if that is nil. The buffers last as long as the reader,
// because a follower looks ten times a second.
func newReader(out, errOut io.Writer) *reader {
	stdout := bufio.NewWriterSize(out, 32<<10)
	stderr := stdout
	if errOut != nil {
		stderr = bufio.NewWriterSize(errOut, 32<<10)
	}
	return &reader{in: bufio.NewReaderSize(nil, 64<<10), stdout: stream{out: stdout}, stderr: stream{out: stderr}}
}

// Read shows a log and, if asked, follows it until ended says that nothing
// more will be written, or ctx ends.
func Read(ctx context.Context, dir string, opts Options, out, errOut io.Writer, ended func() bool) error {
	r := newReader(out, errOut)
	r.dir, r.opts = dir, opts
	if opts.Since > 0 {
		r.since = time.Now().Add(-opts.Since)
	}
	over := ended() // before the first read: what follows an end is complete
	old, current, err := openLogFiles(dir)
	if err != nil {
		return err
	}
	r.file = current
	defer func() { r.file.Close() }()
	if old != nil {
		defer old.Close()
	}
	following := opts.Follow && !over
	if err := r.show(old, current, following); err != nil {
		return err
	}
	if following {
		if err := r.follow(ctx, ended); err != nil {
			return err
		}
	}
	r.endLines()
	return r.flush()
}

// follow shows what is written from now on, until ended says that nothing more will be, or ctx ends.
func (r *reader) follow(ctx context.Context, ended func() bool) error {
	// Inotify would do, but a user has 128 instances by default and this is
	// one per follower: a look at an open file is cheap enough.
	tick := time.NewTicker(followPoll)
	defer tick.Stop()
	for over := false; !over; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		over = ended()
		if err := r.catchUp(); err != nil {
			return err
		}
	}
	return nil
}

// openLogFiles opens the older file, nil if there is none, and the newest.
func openLogFiles(dir string) (old, current *os.File, err error) {
	for {
		if current, err = os.Open(filepath.Join(dir, File)); err != nil {
			return nil, nil, err
		}
		if old, err = os.Open(filepath.Join(dir, oldLogFile)); err != nil {
			if errors.Is(err, fs.ErrNotExist) {
				return nil, current, nil
			}
			current.Close()
			return nil, nil, err
		}
		a, err1 := old.Stat()
		b, err2 := current.Stat()
		if err1 == nil && err2 == nil && !os.SameFile(a, b) {
			return old, current, nil
		}
		old.Close() // the log was rotated between the two opens
		current.Close()
	}
}

// show writes what is in the files now. Lines that have not ended count for Tail, unless a follower will see their end.
func (r *reader) show(old, current *os.File, following bool) error {
	files := []*os.File{current}
	if old != nil {
		files = []*os.File{old, current}
	}
	// Limit to what is there now, so that both passes see the same.
	limits := make([]int64, len(files))
	for i, f := range files {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		limits[i] = info.Size()
	}
	if r.opts.Tail >= 0 {
		lines := 0
		count := newReader(io.Discard, nil)
		count.since = r.since
		for i, f := range files {
			n, err := count.records(io.NewSectionReader(f, 0, limits[i]))
			if err != nil {
				return err
			}
			lines += n
		}
		if !following {
			lines += count.endLines()
		}
		r.skip = max(0, lines-r.opts.Tail)
	}
	for i, f := range files {
		if _, err := r.records(io.NewSectionReader(f, 0, limits[i])); err != nil {
			return err
		}
	}
	_, err := current.Seek(limits[len(limits)-1], io.SeekStart)
	return err
}

// catchUp writes what was written since, over rotations.
func (r *reader) catchUp() error {
	for {
		if _, err := r.records(r.file); err != nil {
			return err
		}
		now, err := os.Stat(filepath.Join(r.dir, File))
		if err != nil {
			return nil // between the steps of a rotation, or removed with its pod
		}
		have, err := r.file.Stat()
		if err != nil || os.SameFile(have, now) {
			return err
		}
		old, current, err := openLogFiles(r.dir)
		if err != nil {
			return nil // as above
		}
		// Rotated: the file we have is complete now. After two rotations, old is another one.
		_, err = r.records(r.file)
		if old != nil {
			if info, _ := old.Stat(); err == nil && !os.SameFile(have, info) {
				_, err = r.records(old)
			}
			old.Close()
		}
		r.file.Close()
		r.file = current
		if err != nil {
			return err
		}
	}
}

// records shows all complete records of src and returns how many lines ended.
func (r *reader) records(src io.Reader) (lines int, err error) {
	r.in.Reset(src)
	for {
		part, err := r.in.ReadSlice('\n')
		r.pending = append(r.pending, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case errors.Is(err, io.EOF):
			return lines, r.flush()
		case err != nil:
			return lines, errors.Join(err, r.flush())
		}
		if r.record(r.pending) {
			lines++
		}
		r.pending = r.pending[:0]
	}
}

// record takes in one record and reports whether a line that is not too old has ended with it.
func (r *reader) record(record []byte) bool {
	stamp, rest, ok1 := bytes.Cut(record, []byte{' '})
	name, rest, ok2 := bytes.Cut(rest, []byte{' '})
	tag, text, ok3 := bytes.Cut(rest, []byte{' '})
	s := r.stream(name)
	if !ok1 || !ok2 || !ok3 || s == nil {
		return false // cut by a full disk or a power cut
	}
	if !s.midline {
		s.midline, s.tooOld = true, r.beforeSince(stamp)
		if r.opts.Timestamps {
			s.held = append(append(s.held, stamp...), ' ')
		}
	}
	if string(tag) == "F" {
		s.held = append(s.held, text...)
		return r.endLine(s)
	}
	s.held = append(s.held, bytes.TrimSuffix(text, []byte{'\n'})...)
	if len(s.held) >= heldBytesMax {
		r.release(s)
	}
	return false
}

func (r *reader) stream(name []byte) *stream {
	switch string(name) {
	case "stdout":
		return &r.stdout
	case "stderr":
		return &r.stderr
	}
	return nil
}

func (r *reader) beforeSince(stamp []byte) bool {
	if r.since.IsZero() {
		return false
	}
	at, err := time.Parse(time.RFC3339Nano, string(stamp))
	return err != nil || at.Before(r.since)
}

// release writes what a stream holds, unless Since or Tail leave its line out.
func (r *reader) release(s *stream) {
	if !s.tooOld && r.skip == 0 {
		_, _ = s.out.Write(s.held) // flush returns the error
	}
	s.held = s.held[:0]
}

// endLine ends a stream's line, and reports whether it counts for Tail.
func (r *reader) endLine(s *stream) bool {
	r.release(s)
	s.midline = false
	if !s.tooOld && r.skip > 0 {
		r.skip--
	}
	return !s.tooOld
}

// endLines ends the lines whose end never came, and returns how many count for Tail.
func (r *reader) endLines() (lines int) {
	for _, s := range []*stream{&r.stdout, &r.stderr} {
		if s.midline && r.endLine(s) {
			lines++
		}
	}
	return lines
}

func (r *reader) flush() error { return errors.Join(r.stdout.out.Flush(), r.stderr.out.Flush()) }
