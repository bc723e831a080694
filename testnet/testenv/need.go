package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// System reports whether this is the second tier or the third, where there is time and a missing need is a failure.
func System() bool { return os.Getenv("HOLON_TEST_SYSTEM") != "" || Long() }

// Long reports whether this is the third tier, which may take hours.
func Long() bool { return os.Getenv("HOLON_TEST_LONG") != "" }

// A Requirement tries something that a test needs, and says what is missing.
type Requirement func() error

// elsewhere is no fault of the machine: another run is in charge of the test.
type elsewhere struct{ error }

// Need ends the test unless all its needs are met: with a skip in the first tier, and with a failure in the others.
// They are tried in order, so [Time] and [Hours] go first.
func Need(t testing.TB, needs ...Requirement) {
	t.Helper()
	switch err := Missing(needs...); {
	case err == nil:
	case !System() || errors.As(err, new(elsewhere)):
		t.Skip(err)
	default:
		t.Fatal(err)
	}
}

// Missing returns the first need that is not met. A TestMain asks it before setting up what its tests share; they still call [Need].
func Missing(needs ...Requirement) error {
	for _, try := range needs {
		if err := try(); err != nil {
			return err
		}
	}
	return nil
}

// That is a need which the test has tried itself, with the result err.
func That(what string, err error) Requirement {
	return func() error { return lacks(what, err) }
}

func lacks(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("needs %s: %w", what, err)
}

// Time is the need of a test that is too slow or too heavy for the first tier.
func Time() error {
	if !System() {
		return errors.New("is too heavy for the first tier: 'make test-system' runs it, or set HOLON_TEST_SYSTEM=1")
	}
	return nil
}

// Hours is the need of a test that belongs to the third tier. The second skips it, too.
func Hours() error {
	if !Long() {
		return elsewhere{errors.New("belongs to the third tier: 'make test-long' runs it, or set HOLON_TEST_LONG=1")}
	}
	return nil
}

// FullSpeed is the need of a test that is skipped under the race detector. The table of suites looks for this name, and runs the package
// without the detector as well.
func FullSpeed() error {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		return elsewhere{errors.New("is too slow under the race detector: 'make test-system' also runs it without")}
	}
	return nil
}

// Root is the need to be the machine's root, who has all user IDs. The root of a user namespace is not enough.
// A run with HOLON_TEST_ROOTLESS set lacks root on purpose, and skips such tests in every tier.
func Root() error {
	if os.Getenv("HOLON_TEST_ROOTLESS") != "" {
		return elsewhere{errors.New("needs root, and this run tests holon without")}
	}
	ids, _ := os.ReadFile("/proc/self/uid_map") // a kernel without user namespaces has none
	if os.Geteuid() != 0 || len(ids) > 0 && !strings.Contains(string(ids), "4294967295") {
		return errors.New("needs root: 'make test-system' uses sudo")
	}
	return nil
}

// Mounts is the need to mount a file system. Root in a container may not.
func Mounts() error { return tryMount() }

var tryMount = sync.OnceValue(func() error {
	dir, err := os.MkdirTemp("", "mount")
	if err != nil {
		return err
	}
	if err = syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=4k"); err == nil {
		err = syscall.Unmount(dir, syscall.MNT_DETACH)
	}
	return lacks("to mount", errors.Join(err, os.Remove(dir)))
})

// FUSE is the need to serve a file system.
func FUSE() error { return lacks("FUSE", tryOpen("/dev/fuse")) }

// LoopDevices is the need to make a block device of a file.
func LoopDevices() error { return lacks("loop devices", tryOpen("/dev/loop-control")) }

func tryOpen(device string) error {
	f, err := os.OpenFile(device, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

// Program is the need for programs, each given by its path or by its name in PATH.
func Program(names ...string) Requirement {
	return func() error {
		for _, name := range names {
			if _, err := exec.LookPath(name); err != nil {
				return lacks("a program that 'make test-system' installs", err)
			}
		}
		return nil
	}
}

// Built is the need for files that make writes to bin, such as "holon" or "kubectl".
func Built(names ...string) Requirement {
	return func() error {
		for _, name := range names {
			if _, err := os.Stat(Bin(name)); err != nil {
				return lacks("bin/"+name+", which 'make test-programs' builds", err)
			}
		}
		return nil
	}
}

// Release is the need for the program of a released commit, which is Bin("released", commit).
func Release(commit string) Requirement {
	return func() error {
		_, err := os.Stat(Bin("released", commit))
		return lacks("the release "+commit+", which 'make released' builds in a full clone", err)
	}
}

// Bin returns an absolute path in the checkout's bin, or in the directory that HOLON_BIN names.
func Bin(path ...string) string { return filepath.Join(append([]string{bin}, path...)...) }

// bin is found at the start, since tests change their directory.
var bin = findBin()

func findBin() string {
	start, _ := os.Getwd()
	if dir := os.Getenv("HOLON_BIN"); filepath.IsAbs(dir) {
		return dir
	} else if dir != "" {
		return filepath.Join(start, dir)
	}
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "cmd", "holon")); err == nil {
			return filepath.Join(dir, "bin")
		}
	}
	return filepath.Join(start, "bin")
}
