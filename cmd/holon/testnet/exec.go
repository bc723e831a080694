package testnet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	goruntime "runtime"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"holon/cmd/holon/term"
	"holon/node/names"
	"holon/node/network"
	"holon/runtime"
)

func (t *commands) execCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "exec NODE -- COMMAND [ARG...]",
		Short: "Run a command on this machine that looks up names as a node's pods do",
		Long: `Run a command on this machine that looks up names as the pods of a node do, in namespace
default: 'http://web/' is the Service web, as that node sees it. It needs root.`,
		Example:           "  holon testnet exec n3 -- curl http://web/",
		Args:              term.Args(2, -1, "a node and a command, such as n3 -- curl http://web/"),
		ValidArgsFunction: t.completeNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := t.open()
			if err != nil {
				return err
			}
			nodes, err := n.pick(args[:1])
			if err != nil {
				return err
			}
			return n.exec(cmd.Context(), nodes[0], args[1:])
		},
	}
}

func (t *testnet) exec(ctx context.Context, n *node, args []string) error {
	if os.Geteuid() != 0 {
		return errors.New("this needs root, because the command gets its own /etc/resolv.conf; use 'holon port-forward' or 'holon exec' instead")
	}
	place := network.Place{Range: serviceRange, Local: t.servicesOf(n)}
	file, err := os.CreateTemp("", "holon-resolv-*.conf")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	resolver := runtime.DNS{Servers: []string{place.DNS().String()}, Searches: names.Searches("default"), Options: []string{names.Dots}}
	_, err = file.WriteString(resolver.File())
	if err := errors.Join(err, file.Chmod(0o644), file.Close()); err != nil {
		return err
	}
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, term.Exact(t.Out), term.Exact(t.Err)
	ended := make(chan error, 1)
	go func() {
		goruntime.LockOSThread() // never unlocked: the thread ends with the goroutine, and its mounts with the command
		if err := showResolver(file.Name()); err != nil {
			ended <- err
			return
		}
		ended <- c.Run()
	}()
	err = <-ended
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return term.CommandExit(exit.ExitCode())
	}
	return err
}

// showResolver gives the calling thread, and what it starts, another resolv.conf.
func showResolver(file string) error {
	place, err := filepath.EvalSymlinks("/etc/resolv.conf")
	if err == nil {
		err = unix.Unshare(unix.CLONE_NEWNS)
	}
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
	}
	if err == nil {
		err = unix.Mount(file, place, "", unix.MS_BIND, "")
	}
	if err != nil {
		return fmt.Errorf("give the command its own /etc/resolv.conf: %w", err)
	}
	return nil
}
