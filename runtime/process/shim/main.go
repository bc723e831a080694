package shim

import (
	"fmt"
	"os"

	"holon/runtime/guard"
)

// File descriptors that the daemon hands to a shim.
const (
	lockFD    = 3 // the attempt's lock, held while the shim lives
	answerFD  = 4 // one JSON answer, then closed
	secretsFD = 5 // variables that no file holds, see SecretsFile; read, then closed
)

// Answer is what a shim says once: its program runs, or why not.
type Answer struct {
	Kind  Kind // empty: it runs
	Error string
	State State
}

// Main runs a shim and returns its exit code. The arguments are one of:
//
//	run DIR                 supervise the attempt in DIR
//	exec DIR -- COMMAND...  become a command in its running container
//	backstop DIR            kill that container when its lease or its shim ends
//	thaw-later              thaw pods if the daemon does not; see guard.Thaw
//	check                   do nothing, to show that the program can run here
func Main(args []string) int {
	dropOOMShield(oomScoreFile)
	switch {
	case len(args) == 1 && args[0] == "check":
		return 0
	case len(args) == 1 && args[0] == guard.ThawVerb:
		return guard.RunThaw()
	case len(args) == 2 && args[0] == "run":
		return run(args[1])
	case len(args) == 2 && args[0] == "backstop":
		return backstop(args[1])
	case len(args) >= 4 && args[0] == "exec" && args[2] == "--":
		return execIn(args[1], args[3:])
	}
	fmt.Fprintln(os.Stderr, "holon shim: this is an internal command that only holon itself runs")
	return 2
}
