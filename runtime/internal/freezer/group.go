// Package freezer stops the processes of pods through the kernel's control groups, of either version.
package freezer

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// version is one of the kernel's two interfaces.
type version struct {
	control, on, off string // the file that gives the order, and its values
	state, frozen    string // the file that says when all processes have stopped, and how
}

// Version 2 comes first, since its frozen processes can be killed as they are.
var versions = []version{
	{control: "cgroup.freeze", on: "1", off: "0", state: "cgroup.events", frozen: "frozen 1"},
	{control: "freezer.state", on: "FROZEN", off: "THAWED", state: "freezer.state", frozen: "FROZEN"},
}

// A Group is a control group that has a freezer.
type Group struct {
	version
	Dir string
}

// Among picks the best of the groups that some processes are in. It reports false if none has a freezer.
func Among(dirs ...string) (Group, bool) {
	for _, v := range versions {
		for _, dir := range dirs {
			if _, err := os.Stat(filepath.Join(dir, v.control)); err == nil {
				return Group{v, dir}, true
			}
		}
	}
	return Group{}, false
}

// Freeze gives the order, and does not wait. A process that is in the kernel stops before it returns from there.
func (g Group) Freeze() error { return g.set(g.on) }

// Thaw undoes Freeze.
func (g Group) Thaw() error { return g.set(g.off) }

// ThawOrder is what another process has to write where, to thaw the group.
func (g Group) ThawOrder() (file, value string) { return filepath.Join(g.Dir, g.control), g.off }

func (g Group) set(value string) error {
	f, err := os.OpenFile(filepath.Join(g.Dir, g.control), os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString(value)
		f.Close()
	}
	return unlessGone(err)
}

// unlessGone drops the error of a group or a process that has ended.
func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENODEV) || errors.Is(err, unix.ESRCH) {
		return nil
	}
	return err
}

// Ordered reports whether the group is frozen or on its way there.
func (g Group) Ordered() bool {
	text, err := os.ReadFile(filepath.Join(g.Dir, g.control))
	return err == nil && strings.TrimSpace(string(text)) != g.off
}

// Stopped reports whether none of its processes runs any more.
func (g Group) Stopped() bool {
	text, err := os.ReadFile(filepath.Join(g.Dir, g.state))
	return errors.Is(err, fs.ErrNotExist) || strings.Contains(string(text), g.frozen)
}

// kill sends SIGKILL to all processes in the group and below it. In version 1, a frozen one dies when it is thawed.
func (g Group) kill() error {
	return filepath.WalkDir(g.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "cgroup.procs" {
			return unlessGone(err)
		}
		text, err := os.ReadFile(path)
		for field := range strings.FieldsSeq(string(text)) {
			if pid, _ := strconv.Atoi(field); pid > 0 { // a process of another PID namespace is listed as 0
				err = errors.Join(err, unlessGone(unix.Kill(pid, unix.SIGKILL)))
			}
		}
		return unlessGone(err)
	})
}
