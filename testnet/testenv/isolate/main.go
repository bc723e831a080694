// Isolate runs a suite that is not written in Go in a network and with mounts of its own, as the Go suites run themselves.
//
//	isolate PROGRAM [ARG...]
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"holon/testnet/testenv"
)

func main() {
	testenv.Isolate(testenv.AsMachine)
	fmt.Fprintln(os.Stderr, "isolate:", become(os.Args[1:]))
	os.Exit(1)
}

// become returns only if it fails.
func become(command []string) error {
	if len(command) == 0 {
		return errors.New("name a program to run")
	}
	if err := testenv.Machine(); err != nil {
		return fmt.Errorf("%s %w", command[0], err)
	}
	program, err := exec.LookPath(command[0])
	if err != nil {
		return err
	}
	return syscall.Exec(program, command, os.Environ())
}
