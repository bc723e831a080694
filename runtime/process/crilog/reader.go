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

const followPoll = 100 * time.Millisecond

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
	outs    map[string]*bufio.Writer // by stream
	skip    int                      // lines not to show, for Tail
	file    *os.File                 // the newest one, open for following
	pending []byte                   // a record whose end is not written yet
	midline map[string]bool
}

// newReader writes what came on stderr to errOut, or to out if that is nil. The buffers last as long as the reader,
// because a follower looks ten times a second.
func newReader(out, errOut io.Writer) *reader {
	stdout := bufio.NewWriterSize(out, 32<<10)
	stderr := stdout
	if errOut != nil {
		stderr = bufio.NewWriterSize(errOut, 32<<10)
	}
	return &reader{
		in:      bufio.NewReaderSize(nil, 64<<10),
		outs:    map[string]*bufio.Writer{"stdout": stdout, "stderr": stderr},
		midline: map[string]bool{},
	}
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
	if err := r.show(old, current); err != nil {
		return err
	}
	if !opts.Follow {
		return nil
	}
	// Inotify would do, but a user has 128 instances by default and this is
	// one per follower: a look at an open file is cheap enough.
	tick := time.NewTicker(followPoll)
	defer tick.Stop()
	for !over {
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

// show writes what is in the files now.
func (r *reader) show(old, current *os.File) error {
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
		if count.unfinished() {
			lines++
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

func (r *reader) unfinished() bool { return r.midline["stdout"] || r.midline["stderr"] }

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
	flush := func() error { return errors.Join(r.outs["stdout"].Flush(), r.outs["stderr"].Flush()) }
	for {
		part, err := r.in.ReadSlice('\n')
		r.pending = append(r.pending, part...)
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case errors.Is(err, io.EOF):
			return lines, flush()
		case err != nil:
			return lines, errors.Join(err, flush())
		}
		if r.record(r.pending) {
			lines++
		}
		r.pending = r.pending[:0]
	}
}

// record shows one record and reports whether a line has ended with it.
func (r *reader) record(record []byte) bool {
	stamp, rest, ok1 := bytes.Cut(record, []byte{' '})
	stream, rest, ok2 := bytes.Cut(rest, []byte{' '})
	tag, text, ok3 := bytes.Cut(rest, []byte{' '})
	out := r.outs[string(stream)]
	if !ok1 || !ok2 || !ok3 || out == nil {
		return false // cut by a full disk or a power cut
	}
	if !r.since.IsZero() {
		at, err := time.Parse(time.RFC3339Nano, string(stamp))
		if err != nil || at.Before(r.since) {
			return false
		}
	}
	ends := string(tag) == "F"
	begins := !r.midline[string(stream)]
	r.midline[string(stream)] = !ends
	if r.skip > 0 {
		if ends {
			r.skip--
		}
		return ends
	}
	if r.opts.Timestamps && begins {
		out.Write(stamp)
		out.WriteByte(' ')
	}
	if !ends {
		text = bytes.TrimSuffix(text, []byte{'\n'})
	}
	out.Write(text)
	return ends
}
