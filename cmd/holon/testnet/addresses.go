package testnet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
)

// A testnet reserves its addresses by listening on an abstract socket. That works across users, has the same scope as the addresses (the
// network namespace), and released versions already check it. Some process has to keep the socket open even while all nodes are off, so
// each testnet runs one extra process from `up` until `down`: the holder.
//
// We find the holder by its lock on the testnet's directory, because there is no safe place for its pid. A released version would drop
// it from the state file, and that version's `down` fails if the directory has a file that it does not know.

// reserve takes the socket of an octet, if nothing listens on the addresses of that many nodes.
func reserve(octet, nodes int) (*os.File, error) {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: fmt.Sprintf("@holon-testnet-%d", octet)})
	if err != nil {
		return nil, err
	}
	defer closeQuietly(l)
	if err := canListen(octet, nodes); err != nil {
		return nil, err
	}
	return l.File()
}

// canListen tries the API and mesh addresses of every node.
func canListen(octet, nodes int) error {
	for k := 1; k <= nodes; k++ {
		for _, port := range []int{apiPort, meshPort} {
			l, err := net.Listen("tcp", net.JoinHostPort(nodeIP(octet, k), strconv.Itoa(port)))
			if err != nil {
				return err
			}
			closeQuietly(l)
		}
	}
	return nil
}

// closeQuietly closes what was never written to, so that nothing can be lost.
func closeQuietly(c io.Closer) { _ = c.Close() }

// holdAddresses starts a holder where there is none: after a reboot, after `down --keep`, or for a testnet of a released version.
func (t *testnet) holdAddresses() error {
	if holder, err := t.holder(); err != nil || holder.Alive() {
		return err
	}
	reserved, err := t.reserveAgain()
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("another testnet or program has taken the addresses 127.%d.0.0/16 while this testnet was off; "+
			"end that one, or remove this one with 'holon testnet down --dir %s'", t.state.Octet, t.dir)
	}
	if err != nil {
		return err
	}
	defer closeQuietly(reserved)
	return t.startHolder(reserved)
}

func (t *testnet) reserveAgain() (*os.File, error) {
	if slices.ContainsFunc(t.state.Nodes, func(n *node) bool { return n.Process.Alive() }) {
		return reserve(t.state.Octet, 0) // whoever listens is ours
	}
	return reserve(t.state.Octet, len(t.state.Nodes))
}

// displaced reports whether somebody else has taken the addresses while this testnet had no holder.
func (t *testnet) displaced() bool {
	if holder, err := t.holder(); err != nil || holder.Alive() {
		return false
	}
	reserved, err := t.reserveAgain()
	if err == nil {
		closeQuietly(reserved)
	}
	return errors.Is(err, syscall.EADDRINUSE)
}

func (t *testnet) releaseAddresses(ctx context.Context) error {
	holder, err := t.holder()
	if err != nil {
		return err
	}
	return holder.Kill(ctx)
}

// holder returns the process that holds the addresses, which is zero if there is none.
func (t *testnet) holder() (local.Process, error) {
	dir, err := os.Open(t.dir)
	if err != nil {
		return local.Process{}, err
	}
	defer closeQuietly(dir)
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	if err := unix.FcntlFlock(dir.Fd(), unix.F_GETLK, &lock); err != nil {
		return local.Process{}, fmt.Errorf("ask for the locks on %s: %w", t.dir, err)
	}
	p, err := local.FindProcess(int(lock.Pid))
	if errors.Is(err, local.ErrExited) {
		return local.Process{}, nil
	}
	return p, err
}

// holding is the holder's answer once it has its lock.
const holding = "holding"

// startHolder passes the socket to a new holder, and returns when that can be found.
func (t *testnet) startHolder(reserved *os.File) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	answer, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer closeQuietly(answer)
	cmd := exec.Command(self, "testnet", "hold", "--dir", t.dir) // the flag is for whoever reads ps
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = t.dir, w, w, []*os.File{reserved}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = cmd.Start()
	closeQuietly(w)
	if err != nil {
		return fmt.Errorf("start the process that holds the testnet's addresses: %w", err)
	}
	said, err := io.ReadAll(answer)
	if err == nil && string(said) == holding {
		return cmd.Process.Release()
	}
	return fmt.Errorf("the process that holds the testnet's addresses failed: %s: %w", strings.TrimSpace(string(said)), errors.Join(err, cmd.Wait()))
}

// holdCheckInterval is how often the holder looks whether its testnet is still there.
const holdCheckInterval = time.Second

func holdCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "hold",
		Short:  "Keep other testnets off the addresses of this one; 'holon testnet up' runs it",
		Hidden: true,
		Args:   term.NoArgs,
		RunE:   func(cmd *cobra.Command, _ []string) error { return hold(cmd.Context()) },
	}
}

// hold is the holder. It has inherited the socket, and only has to live for as long as the testnet in its working directory. So it
// also ends when somebody deletes that directory, or when a released version takes the testnet down.
func hold(ctx context.Context) error {
	var first state
	if err := local.ReadJSON(stateFileName, &first); err != nil {
		return err
	}
	dir, err := os.Open(".")
	if err != nil {
		return err
	}
	defer closeQuietly(dir)
	if err := unix.FcntlFlock(dir.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_RDLCK}); err != nil {
		return fmt.Errorf("lock the testnet's directory: %w", err)
	}
	_, err = os.Stdout.WriteString(holding)
	if err := errors.Join(err, os.Stdout.Close(), os.Stderr.Close()); err != nil {
		return err
	}
	for {
		if typed.Pause(ctx, holdCheckInterval) != nil {
			return nil
		}
		var now state
		if err := local.ReadJSON(stateFileName, &now); errors.Is(err, fs.ErrNotExist) || err == nil && now.Octet != first.Octet {
			return nil
		}
	}
}
