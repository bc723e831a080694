package term

import (
	"errors"
	"fmt"
	"sort"
	"strings"
)

// The exit codes.
const (
	ExitFailed      = 1
	ExitUsage       = 2
	ExitUnplaced    = 3 // what-if: not everything would run
	ExitPermanent   = 4 // up: another start would end in the same way, until somebody does what is said
	ExitInterrupted = 130
)

// UsageError is the caller's mistake; it ends with exit code 2.
type UsageError struct{ msg string }

func (e UsageError) Error() string { return e.msg }

func Usagef(format string, args ...any) error {
	return UsageError{fmt.Sprintf(format, args...)}
}

// PermanentError ends the command with ExitPermanent.
type PermanentError struct{ msg string }

func (e PermanentError) Error() string { return e.msg }

func Permanentf(format string, args ...any) error {
	return PermanentError{fmt.Sprintf(format, args...)}
}

// CommandExit is the exit code of a command that was run for the user, and holon's own then.
type CommandExit int

func (e CommandExit) Error() string {
	return fmt.Sprintf("command terminated with exit code %d", int(e))
}

// ErrPrinted ends a command with exit code 1 after it has said everything.
var ErrPrinted = errors.New("failed")

// Suggest is `, did you mean "x"?` if something near enough is known.
func Suggest(word string, known []string) string {
	best, distance := "", (len(word)+1)/2 // less than half of it may be wrong
	sort.Strings(known)
	for _, k := range known {
		d := editDistance(word, k)
		if len(word) > 2 && strings.HasPrefix(k, word) {
			d = 1
		}
		if d < distance {
			best, distance = k, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf(", did you mean %q?", best)
}

// editDistance counts the bytes to insert, delete, replace or swap with their
// neighbour that turn a into b (optimal string alignment).
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1)
	for i := range d {
		d[i] = make([]int, len(b)+1)
		d[i][0] = i
	}
	for j := range d[0] {
		d[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			replace := d[i-1][j-1]
			if a[i-1] != b[j-1] {
				replace++
			}
			d[i][j] = min(replace, d[i-1][j]+1, d[i][j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}
