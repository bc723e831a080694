// Command crossed looks for a deadlock in the engine of replicated volumes when memory is short. Two engines on one machine are
// each the primary of one volume and the copy of the other's, so writing back any dirty page needs both of them.
//
// It uses up the machine's memory, so only TestCrossedVolumes runs it, in a virtual machine.
package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"holon/node/disk/agent"
)

const (
	firstSize = 384 * mib
	grownSize = 640 * mib
)

func main() {
	err := errors.New("this program is for 'make test-crossed'")
	switch args := os.Args[1:]; {
	case len(args) > 1 && args[0] == agent.Verb:
		os.Exit(agent.Main(args[1:], "crossed", func(dir string) { _ = os.WriteFile(dir+"/"+pidName, fmt.Append(nil, os.Getpid()), 0o600) }))
	case len(args) == 4 && args[0] == "write":
		if err = enter(args[1], 0); err == nil {
			err = write(args[2], args[3])
		}
	case len(args) == 1 && args[0] == "hog":
		if err = enter(rootGroup, 1000); err == nil {
			err = hog()
		}
	case len(args) == 2 && args[0] == "for":
		var d time.Duration
		if d, err = time.ParseDuration(args[1]); err == nil {
			err = run(d)
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "crossed:", err)
		os.Exit(1)
	}
}

func run(d time.Duration) error {
	p, err := startPair()
	if err == nil {
		err = p.order(firstSize, true)
	}
	if err != nil {
		return err
	}
	// Only now, since the engines would have inherited it. This process has to be able to tell of a stall.
	if err := errors.Join(enter(rootGroup, -1000), unix.Mlockall(unix.MCL_CURRENT|unix.MCL_ONFAULT), p.check()); err != nil {
		return err
	}
	l, err := startLoad(p)
	if err != nil {
		return err
	}
	err = l.watch(d / 2)
	if err == nil {
		err = p.grow(grownSize)
	}
	if err == nil {
		err = l.watch(d / 2)
	}
	if err != nil {
		_ = os.WriteFile("/proc/sys/kernel/printk", []byte("7"), 0)
		for _, key := range "mw" { // the kernel's memory, and the stacks of all that wait
			_ = os.WriteFile("/proc/sysrq-trigger", []byte{byte(key)}, 0)
		}
		return err
	}
	if err := errors.Join(l.stop(), p.check()); err != nil {
		return err
	}
	if err := p.order(grownSize, false); err != nil {
		return err
	}
	return p.compare()
}
