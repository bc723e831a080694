package term

import (
	"context"
	"errors"
	"io"

	"golang.org/x/term"
)

// AskSecret reads a line from a terminal without showing it.
func AskSecret(ctx context.Context, in io.Reader, w io.Writer, prompt string) ([]byte, error) {
	f, ok := in.(interface{ Fd() uintptr })
	if !ok {
		return nil, errors.New("the input is not a terminal")
	}
	fd := int(f.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	Fprintf(w, "%s", prompt)
	defer Fprintf(w, "\n")
	var line []byte
	read := make(chan error, 1)
	go func() { // waits for the terminal at the longest until the process ends
		var err error
		line, err = term.ReadPassword(fd)
		read <- err
	}()
	select {
	case err := <-read:
		return line, err
	case <-ctx.Done():
		_ = term.Restore(fd, before) // or the shell would not echo after Ctrl-C
		return nil, ctx.Err()
	}
}
