package shim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"holon/runtime/process/proc"
)

// SecretsFile is a file without a name, in memory: how variables get to a shim
// that may be on no disk and no command line.
func SecretsFile(variables []string) (*os.File, error) {
	fd, err := unix.MemfdCreate("holon", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("pass secrets in memory: %w", err)
	}
	f := os.NewFile(uintptr(fd), "hidden")
	err = json.NewEncoder(f).Encode(variables)
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("pass secrets in memory: %w", err)
	}
	return f, nil
}

func readSecrets(f *os.File) (variables []string, err error) {
	defer f.Close()
	if err := json.NewDecoder(io.LimitReader(f, StartFileBytesMax)).Decode(&variables); err != nil {
		return nil, fmt.Errorf("receive secrets: %w", err)
	}
	return variables, nil
}

// secretsOf reads named variables from the environment that a program was started
// with, for a command that joins it. A program may have overwritten it: then the
// command goes without.
func secretsOf(main proc.ID, names []string) []string {
	if len(names) == 0 {
		return nil
	}
	data, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", main.PID))
	if err != nil || !main.Alive() { // read first: it was a living main's
		return nil
	}
	var out []string
	for variable := range bytes.SplitSeq(data, []byte{0}) {
		if name, _, ok := strings.Cut(string(variable), "="); ok && slices.Contains(names, name) {
			out = append(out, string(variable))
		}
	}
	return out
}
