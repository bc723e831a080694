package hosts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Control groups are the one thing that hosts share by name: every Podman makes /libpod_parent/POD. A group is a host's own if
// the files of its Podman name the pod. A power cut in the moment between making the group and storing the pod leaves one
// that nobody claims. It is empty, and stays until the machine reboots.

const (
	cgroupRoot  = "/sys/fs/cgroup"
	podIDLength = 64
)

// podBooks are the files that name a host's pods. The log also has those that were removed, and the database, of Podman 4 or 5,
// those that are still being made.
var podBooks = []string{"events.log", "storage/libpod/bolt_state.db", "storage/db.sql"}

// cgroups lists the groups that are there of all pods that the host has ever had: a
// pod that starts again after a boot was made before it.
func (h *Host) cgroups() ([]string, error) {
	var books []byte
	for _, name := range podBooks {
		book, err := os.ReadFile(h.at(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		books = append(books, book...)
	}
	groups := groupsOfPods(strings.Repeat("?", podIDLength))
	return slices.DeleteFunc(groups, func(group string) bool { return !bytes.Contains(books, []byte(filepath.Base(group))) }), nil
}

// groupsOfPods lists the groups of the pods whose IDs match a glob pattern, on cgroups v1 or v2.
func groupsOfPods(pattern string) []string {
	v1, _ := filepath.Glob(filepath.Join(cgroupRoot, "*", "libpod_parent", pattern)) // only a malformed pattern fails
	v2, _ := filepath.Glob(filepath.Join(cgroupRoot, "libpod_parent", pattern))
	return append(v1, v2...)
}

// groupsLimit is how long the kernel may take to see that a group is empty.
const groupsLimit = 5 * time.Second

// removeCgroups removes the groups of a host in which nothing runs any more, as
// the end of its kernel would.
func (h *Host) removeCgroups(ctx context.Context) error {
	groups, err := h.cgroups()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, groupsLimit)
	defer cancel()
	for {
		var problems []error
		groups = slices.DeleteFunc(groups, func(group string) bool {
			err := removeTree(group)
			problems = append(problems, err)
			return err == nil
		})
		if len(groups) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("control groups of %s: %w", h.Name, errors.Join(problems...))
		case <-time.After(lookEvery): // nothing tells of a group of v1 that got empty
		}
	}
}

// removeTree removes a group and those in it. Their files are no files.
func removeTree(group string) error {
	entries, err := os.ReadDir(group)
	for _, e := range entries {
		if e.IsDir() {
			err = errors.Join(err, removeTree(filepath.Join(group, e.Name())))
		}
	}
	if err == nil {
		err = os.Remove(group)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
