// Package termlog reads termination messages. It is apart from package runtime so that the shim need not import that.
package termlog

import (
	"errors"
	"io"
	"os"
)

// The bounds are kubelet's.
const (
	BytesMax     = 4 << 10 // from the end of the container's file
	TailBytesMax = 2 << 10 // from the end of its log, if the file is empty
	TailLines    = 80
)

// Read returns the end of what is in the file, which its program still may write.
func Read(f *os.File) (string, error) {
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	text := make([]byte, BytesMax)
	n, err := f.ReadAt(text, max(0, info.Size()-BytesMax))
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return string(text[:n]), err
}

// Tail keeps the last TailBytesMax bytes that are written to it.
type Tail []byte

func (t *Tail) Write(p []byte) (int, error) {
	*t = append(*t, p[max(0, len(p)-TailBytesMax):]...)
	*t = append((*t)[:0], (*t)[max(0, len(*t)-TailBytesMax):]...)
	return len(p), nil
}
