package guard

import (
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// logPipe blocks on writes, as the log of a container does.
func logPipe(t *testing.T) (out *os.File, in int) {
	t.Helper()
	var ends [2]int
	must(t, unix.Pipe2(ends[:], unix.O_CLOEXEC))
	out = os.NewFile(uintptr(ends[0]), "log")
	t.Cleanup(func() { must(t, out.Close()) })
	return out, ends[1]
}

func TestLastWordsNeedRoomButDoNotWaitForIt(t *testing.T) {
	for name, c := range map[string]struct {
		full bool
		want string
	}{
		"a log with room":           {want: Killed + "\n"},
		"a log that nobody empties": {full: true},
	} {
		t.Run(name, func(t *testing.T) {
			out, in := logPipe(t)
			var before int
			if c.full {
				size, err := unix.FcntlInt(uintptr(in), unix.F_GETPIPE_SZ, 0)
				must(t, err)
				before, err = unix.Write(in, make([]byte, size))
				must(t, err)
			}
			sayLast(in, Killed)
			must(t, unix.Close(in))
			log, err := io.ReadAll(out)
			must(t, err)
			if got := string(log[before:]); got != c.want {
				t.Errorf("the log ends with %q, want %q", got, c.want)
			}
		})
	}
}
