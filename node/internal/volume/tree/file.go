package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// blockSize is the smallest hole that is made.
	blockSize = 4096
	// writebackEvery is how many bytes of a file are written before the disk is told to start on them, so that the final sync is short.
	writebackEvery = 8 << 20
)

var zeros [32 << 10]byte

func isZero(p []byte) bool { return bytes.Equal(p, zeros[:len(p)]) }

// A file is a regular file that a Writer is filling.
type file struct {
	*os.File
	disk      *disk
	size      int64 // that it is to have
	end       int64 // the size that it has now
	sparse    bool
	unwritten int64
}

func (f *file) copyFrom(content io.Reader, buf []byte) error {
	if content == nil {
		content = bytes.NewReader(nil)
	}
	for offset := int64(0); offset < f.size; {
		n, err := io.ReadFull(content, buf[:min(int64(len(buf)), f.size-offset)])
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("its content ends after %d of %d bytes: %w", offset+int64(n), f.size, io.ErrUnexpectedEOF)
		} else if err != nil {
			return err
		}
		if err := f.put(offset, buf[:n]); err != nil {
			return err
		}
		offset += int64(n)
	}
	return nil
}

// put writes p at an offset. In a sparse file, blocks of zeros become holes.
func (f *file) put(offset int64, p []byte) error {
	if !f.sparse {
		return f.write(offset, p)
	}
	for len(p) > 0 {
		n := min(len(p), blockSize)
		hole := isZero(p[:n])
		for n < len(p) && isZero(p[n:min(len(p), n+blockSize)]) == hole {
			n = min(len(p), n+blockSize)
		}
		var err error
		if hole {
			err = f.punch(offset, int64(n))
		} else {
			err = f.write(offset, p[:n])
		}
		if err != nil {
			return err
		}
		offset, p = offset+int64(n), p[n:]
	}
	return nil
}

func (f *file) write(offset int64, p []byte) error {
	if err := f.disk.use(int64(len(p))); err != nil {
		return err
	}
	if _, err := f.WriteAt(p, offset); err != nil {
		return err
	}
	f.end = max(f.end, offset+int64(len(p)))
	if f.unwritten += int64(len(p)); f.unwritten >= writebackEvery {
		f.unwritten = 0
		_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // the final sync reports errors
	}
	return nil
}

// punch makes a range of at most copyBufferSize bytes read as zeros.
func (f *file) punch(offset, length int64) error {
	if offset >= f.end {
		return nil
	}
	err := unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	if errors.Is(err, unix.ENOTSUP) {
		return f.write(offset, make([]byte, min(length, f.end-offset)))
	}
	return err
}

// seekData returns the first offset from a given one on that is not in a hole, and size if there is none.
func seekData(f *os.File, offset, size int64) (int64, error) {
	start, err := f.Seek(offset, unix.SEEK_DATA)
	switch {
	case errors.Is(err, unix.ENXIO):
		return size, nil
	case errors.Is(err, unix.EINVAL): // the file system cannot tell
		return offset, nil
	}
	return min(start, size), err
}

// nextData returns the first range of a file from offset on that is not a hole, and size, size if there is none.
func nextData(f *os.File, offset, size int64) (start, end int64, err error) {
	if start, err = seekData(f, offset, size); err != nil || start == size {
		return start, start, err
	}
	end, err = f.Seek(start, unix.SEEK_HOLE)
	switch {
	case errors.Is(err, unix.ENXIO):
		return size, size, nil
	case errors.Is(err, unix.EINVAL):
		return start, size, nil
	}
	return start, min(max(end, start+1), size), err // the pod may punch a hole between the two calls
}

// readPadded fills p from an offset, with zeros where the file has shrunk. It reports whether it was whole.
func readPadded(f *os.File, p []byte, offset int64) (whole bool, err error) {
	n, err := f.ReadAt(p, offset)
	if errors.Is(err, io.EOF) {
		clear(p[n:])
		return false, nil
	}
	return err == nil, err
}
