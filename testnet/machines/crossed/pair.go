package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/disk"
	"holon/node/disk/agent"
)

const pidName = "pid"

// engine is a disk process, and the volume of which it is the primary.
type engine struct {
	peer   disk.Peer
	volume string
	dirs   agent.Dirs
	conn   *agent.Conn
	pid    string
	serial uint64
	last   atomic.Pointer[agent.Answer]
}

type pair [2]*engine

func startPair() (p pair, err error) {
	for i, name := range []string{"a", "b"} {
		if p[i], err = startEngine(name); err != nil {
			return p, fmt.Errorf("engine %s: %w", name, err)
		}
	}
	return p, nil
}

func startEngine(name string) (*engine, error) {
	dir, err := filepath.Abs(name)
	self, selfErr := os.Executable()
	if err := errors.Join(err, selfErr, os.Mkdir(dir, 0o700)); err != nil {
		return nil, err
	}
	e := &engine{volume: "pvc-" + name + "-at-0", dirs: agent.DirsOf(dir)}
	if why := e.dirs.Unable(); why != "" {
		return nil, errors.New(why)
	}
	draft, err := e.dirs.Draft(context.Background(), e.volume, firstSize, func(string) error { return nil })
	if err != nil {
		return nil, err
	}
	if err := command(agent.Verb, dir).Start(); err != nil {
		return nil, err
	}
	if err := await("its start", func() (err error) {
		e.conn, err = e.dirs.Connect(context.Background(), func() error { return nil })
		return err
	}); err != nil {
		return nil, err
	}
	setup := agent.Setup{Program: self, Seed: [32]byte{name[0]}, Listen: netip.MustParseAddr("127.0.0.1")}
	e.conn.Send(agent.Request{Setup: &setup, Change: &agent.Change{Draft: draft, To: e.volume}})
	first := <-e.conn.Answers
	if first.Changed == nil || first.Changed.Err() != nil {
		return nil, fmt.Errorf("it has not taken its image: %+v", first.Changed)
	}
	e.last.Store(&first)
	go func() { // ends with the machine
		for a := range e.conn.Answers {
			e.last.Store(&a)
		}
	}()
	e.peer = disk.Peer{Node: name, Address: netip.AddrPortFrom(setup.Listen, first.Port).String(), Key: setup.Key()}
	e.pid = read(dir, pidName)
	return e, nil
}

// command is this program again.
func command(args ...string) *exec.Cmd {
	c := exec.Command("/proc/self/exe", args...)
	c.Stderr = os.Stderr
	return c
}

// read returns the text of a small file, or the error in its place.
func read(path ...string) string {
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(text))
}

// await gives up when look has failed in the same way for too long. It prints what it waits for now and then.
func await(what string, look func() error) error {
	last, changed, told := "", time.Now(), time.Now()
	for ; time.Since(changed) < stallAfter; time.Sleep(time.Second) {
		err := look()
		if err == nil {
			return nil
		}
		if err.Error() != last {
			last, changed = err.Error(), time.Now()
		}
		if time.Since(told) > reportEvery/4 {
			told = time.Now()
			fmt.Printf("waiting for %s: %s\n", what, last)
		}
	}
	return fmt.Errorf("waited in vain for %s: %s", what, last)
}

func (e *engine) state() disk.State {
	all := e.last.Load().Volumes
	if at := slices.IndexFunc(all, func(s disk.State) bool { return s.Volume == e.volume }); at >= 0 {
		return all[at]
	}
	return disk.State{}
}

// order returns when both volumes are as ordered, and their copies current. From then on these are pinned, so no write gets past them.
func (p pair) order(size int64, mount bool) error {
	for i, e := range p {
		other := p[1-i]
		peer := other.peer
		peer.Pinned, e.serial = e.serial > 0, e.serial+1
		e.conn.Send(agent.Request{Orders: []disk.Order{
			{Volume: e.volume, Serial: e.serial, Role: disk.Primary, Size: size, Seat: e.peer.Node, Peers: []disk.Peer{peer}, Term: 1, Mount: mount, MinCopies: 1},
			{Volume: other.volume, Serial: e.serial, Role: disk.Copy, Size: size, Seat: e.peer.Node, Peers: []disk.Peer{other.peer}},
		}})
	}
	want := map[bool]disk.Mount{true: disk.Mounted, false: disk.Unmounted}[mount]
	for _, e := range p {
		if err := await("an order to be carried out", func() error {
			if s := e.state(); s.Serial != e.serial || s.Mount != want || s.Size != size || len(s.Copies) != 1 || !s.Copies[0].Current || s.Copies[0].Lag != 0 {
				return fmt.Errorf("%+v", s)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if p[0].serial == 1 {
		return p.order(size, mount)
	}
	return nil
}

// grow enlarges both volumes while they are written.
func (p pair) grow(size int64) error {
	began := time.Now()
	if err := p.order(size, true); err != nil {
		return err
	}
	for _, e := range p {
		if err := await("the file system to grow", func() error {
			var st unix.Statfs_t
			if err := unix.Statfs(e.dirs.Files(e.volume), &st); err != nil || int64(st.Blocks)*blockBytes < size*9/10 {
				return errors.Join(err, fmt.Errorf("it has %d blocks: %+v", st.Blocks, e.state()))
			}
			return nil
		}); err != nil {
			return err
		}
	}
	fmt.Printf("both volumes have grown to %d MiB in %v\n", size/mib, time.Since(began).Round(time.Second))
	return nil
}

// check fails if an engine has been restarted, or lacks its protection.
func (p pair) check() error {
	// PR_SET_IO_FLUSHER sets PF_MEMALLOC_NOIO and PF_LOCAL_THROTTLE.
	const flusher, flagsAfterName = 0x80000 | 0x100000, 6
	for _, e := range p {
		if pid := read(e.dirs.Data, pidName); pid != e.pid {
			return fmt.Errorf("engine %s has been restarted: process %s is now %s", e.peer.Node, e.pid, pid)
		}
		if score := read("/proc", e.pid, "oom_score_adj"); score != "-1000" {
			return fmt.Errorf("engine %s may be killed for memory: %s", e.peer.Node, score)
		}
		threads, err := os.ReadDir("/proc/" + e.pid + "/task")
		if err != nil {
			return err
		}
		for _, thread := range threads {
			_, stat, _ := strings.Cut(read("/proc", e.pid, "task", thread.Name(), "stat"), ") ")
			var flags uint64
			if fields := strings.Fields(stat); len(fields) > flagsAfterName {
				flags, _ = strconv.ParseUint(fields[flagsAfterName], 10, 64)
			}
			if flags&flusher != flusher {
				return fmt.Errorf("thread %s of engine %s is no I/O flusher: %s", thread.Name(), e.peer.Node, stat)
			}
		}
		fmt.Printf("engine %s is process %s, and all its %d threads are I/O flushers\n", e.peer.Node, e.pid, len(threads))
	}
	return nil
}

func (p pair) compare() error {
	for i, e := range p {
		image := e.dirs.ImageFile(e.volume)
		for _, c := range []*exec.Cmd{exec.Command("cmp", image, p[1-i].dirs.ImageFile(e.volume)), exec.Command("e2fsck", "-fn", image)} {
			if said, err := c.CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w\n%s", c, err, said)
			}
		}
		fmt.Printf("the images of %s are equal, and e2fsck passes\n", e.volume)
	}
	return nil
}
