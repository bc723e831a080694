package tree

import (
	"errors"
	"fmt"
	"io"
	"math"

	"golang.org/x/sys/unix"
)

// The calls of a system, between a process and its helper. Both are the same program, so this is no format to keep.
const (
	opOpen kind = iota
	opDescribe
	opApply
	opCreate
	opLink
	opRename
	opUnlink
)

// callFilesMax is the number of descriptors in a call.
const callFilesMax = 2

type call struct {
	op       kind
	fds      []int
	name, to string
	flags    int
	entry    *Entry
}

type answer struct {
	fd    int
	entry *Entry
}

// A helperError keeps the errno, which callers act on.
type helperError struct {
	text  string
	errno unix.Errno
}

func (e helperError) Error() string { return e.text }

func (e helperError) Unwrap() error { return e.errno }

// A channel carries frames and descriptors over a Unix socket, one side at a time.
type channel struct {
	fd            int
	in            *frameReader
	out           frameWriter
	sending, came []int
}

func newChannel(fd int) *channel {
	c := &channel{fd: fd}
	c.in, c.out = newFrameReader(c), frameWriter{to: c}
	return c
}

func (c *channel) Read(p []byte) (int, error) {
	const fdSize = 4
	control := make([]byte, unix.CmsgSpace(callFilesMax*fdSize))
	n, controlSize, flags, _, err := unix.Recvmsg(c.fd, p, control, unix.MSG_CMSG_CLOEXEC)
	switch {
	case errors.Is(err, unix.EINTR):
		return 0, nil
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	case flags&unix.MSG_CTRUNC != 0:
		return 0, unix.EMFILE
	}
	messages, err := unix.ParseSocketControlMessage(control[:controlSize])
	if err == nil && len(messages) > 0 {
		c.came, err = unix.ParseUnixRights(&messages[0])
	}
	return n, err
}

func (c *channel) Write(p []byte) (written int, err error) {
	for written < len(p) {
		var rights []byte
		if len(c.sending) > 0 {
			rights = unix.UnixRights(c.sending...)
		}
		n, err := unix.SendmsgN(c.fd, p[written:], rights, nil, unix.MSG_NOSIGNAL)
		if errors.Is(err, unix.EINTR) {
			continue
		} else if err != nil {
			return written, err
		}
		written, c.sending = written+n, nil
	}
	return written, nil
}

func (c *channel) send(op kind, body []byte, fds []int) error {
	c.sending = fds
	return c.out.send(op, body)
}

// receive returns a frame and its descriptors, which the caller closes.
func (c *channel) receive() (frame, []int, error) {
	c.came = nil
	f, err := c.in.next()
	return f, c.came, err
}

// appendDescribed encodes an entry, which may be nil, with what describe says of the file itself.
func appendDescribed(b []byte, e *Entry) []byte {
	if e == nil {
		return b
	}
	return appendNumbers(appendEntry(b, e), uint64(e.ChangeTime.Unix()), uint64(e.ChangeTime.Nanosecond()), e.Inode, e.Links, e.Filesystem)
}

func (f *fields) described() *Entry {
	if len(f.rest) == 0 {
		return nil
	}
	e := f.uncheckedEntry()
	e.ChangeTime, e.Inode, e.Links, e.Filesystem = f.time(), f.number(math.MaxUint64), f.number(math.MaxUint64), f.number(math.MaxUint64)
	return e
}

func (c *channel) ask(q call) (a answer, err error) {
	body := appendDescribed(appendNumbers(appendText(appendText(nil, q.name), q.to), uint64(q.flags)), q.entry)
	var f frame
	var fds []int
	if err = c.send(q.op, body, q.fds); err == nil {
		f, fds, err = c.receive()
	}
	if err != nil {
		return a, fmt.Errorf("the helper for subordinate IDs: %w", err)
	}
	reply := fields{rest: f.body}
	failed := helperError{reply.text(frameMax), unix.Errno(reply.number(math.MaxUint16))}
	if a.entry = reply.described(); len(fds) > 0 {
		a.fd = fds[0]
	}
	if failed.text != "" {
		return a, failed
	}
	return a, reply.end()
}

// serveCalls is the helper's side. It returns nil when its parent has gone.
func serveCalls(c *channel) error {
	err := c.send(kindDone, nil, nil)
	for err == nil {
		f, fds, gone := c.receive()
		if errors.Is(gone, io.ErrUnexpectedEOF) {
			return nil
		} else if gone != nil {
			return gone
		}
		body := fields{rest: f.body}
		q := call{op: f.kind, fds: fds, name: body.text(pathMax), to: body.text(pathMax), flags: int(body.number(math.MaxInt32)), entry: body.described()}
		opened, e, failed := []int(nil), (*Entry)(nil), body.end()
		if failed == nil {
			opened, e, failed = q.make(direct{})
		}
		err = c.send(q.op, appendDescribed(appendHelperError(nil, failed), e), opened)
		for _, fd := range append(fds, opened...) {
			unix.Close(fd)
		}
	}
	return err
}

func appendHelperError(b []byte, err error) []byte {
	var e helperError
	if err != nil {
		e.text = err.Error()
		errors.As(err, &e.errno)
	}
	return appendNumbers(appendText(b, e.text), uint64(e.errno))
}

func (q call) make(sys system) (opened []int, e *Entry, err error) {
	switch q.op {
	case opOpen:
		var fd int
		if fd, err = sys.open(q.fds[0], q.name, q.flags); err == nil {
			opened = []int{fd}
		}
	case opDescribe:
		e, err = sys.describe(q.fds[0])
	case opApply:
		err = sys.apply(q.fds[0], q.entry)
	case opCreate:
		err = sys.create(q.fds[0], q.name, q.entry)
	case opLink:
		err = sys.link(q.fds[0], q.name, q.fds[1], q.to)
	case opRename:
		err = sys.rename(q.fds[0], q.name, q.fds[1], q.to)
	case opUnlink:
		err = sys.unlink(q.fds[0], q.name, q.flags)
	default:
		err = errMalformed
	}
	return opened, e, err
}
