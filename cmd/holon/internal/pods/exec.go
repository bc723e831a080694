package pods

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
	xterm "golang.org/x/term"
	"k8s.io/apimachinery/pkg/util/httpstream"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/tools/remotecommand"
	utilexec "k8s.io/client-go/util/exec"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/runtime"
)

type execOptions struct {
	stdin, tty bool
	container  string
	as         runtime.ExecAs
}

func NewExecCommand(a *client.App) *cobra.Command {
	var o execOptions
	c := &cobra.Command{
		Use:   "exec [-it] POD [-c CONTAINER] -- COMMAND [ARG...]",
		Short: "Run a command in a container, whichever node runs it",
		Example: `  holon exec web-0 -- cat /etc/hostname
  holon exec -it deploy/web -- sh
  echo hello | holon exec -i web-0 -- cat`,
		ValidArgsFunction: a.CompletePods,
		RunE: func(cmd *cobra.Command, args []string) error {
			dash := cmd.ArgsLenAtDash()
			if dash != 1 || len(args) < 2 {
				return term.Usagef("expected POD -- COMMAND, such as 'holon exec web-0 -- ls'")
			}
			return execInPod(cmd.Context(), a, o, args[0], args[1:])
		},
	}
	f := c.Flags()
	f.BoolVarP(&o.stdin, "stdin", "i", false, "pass stdin to the command")
	f.BoolVarP(&o.tty, "tty", "t", false, "run the command in a terminal")
	f.StringVarP(&o.container, "container", "c", "", "container name (default: the first one)")
	return c
}

func execInPod(ctx context.Context, a *client.App, o execOptions, podName string, command []string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	pod, err := onePod(ctx, a, c, podName)
	if err != nil {
		return err
	}
	if o.container, err = pickContainer(a, pod, o.container); err != nil {
		return err
	}
	o.tty = usableTTY(a, o.tty)
	return stream(ctx, a, c, o, podPath(pod)+"/exec", command)
}

func usableTTY(a *client.App, wanted bool) bool {
	if wanted && !term.IsTerminal(a.In) {
		term.Fprintf(a.Err, "Unable to use a TTY - input is not a terminal\n")
		return false
	}
	return wanted
}

// stream connects this process to the exec or attach subresource at path.
func stream(ctx context.Context, a *client.App, c *client.Client, o execOptions, path string, command []string) error {
	q := url.Values{"container": {o.container}, "command": command, "stdout": {"true"}}
	if !o.as.IsZero() {
		text, _ := json.Marshal(holonv1.Exec{Command: command, ExecAs: o.as}) // strings cannot fail
		q.Del("command")
		q.Set(holonv1.ExecParameter, string(text))
	}
	if o.stdin {
		q.Set("stdin", "true")
	}
	streams := remotecommand.StreamOptions{Stdout: term.Exact(a.Out)}
	if o.tty {
		q.Set("tty", "true")
		streams.Tty = true
	} else {
		q.Set("stderr", "true")
		streams.Stderr = term.Exact(a.Err)
	}
	if o.stdin {
		streams.Stdin = a.In
	}
	executor, err := c.Executor(path, q)
	if err != nil {
		return err
	}
	if !o.tty {
		return execResult(c, executor.StreamWithContext(ctx, streams))
	}
	return withTerminal(ctx, func(ctx context.Context, sizes remotecommand.TerminalSizeQueue) error {
		streams.TerminalSizeQueue = sizes
		return execResult(c, executor.StreamWithContext(ctx, streams))
	})
}

// onStreamError takes the errors that client-go's streams do not return, but log in a format of their own.
func onStreamError(handle func(error)) {
	utilruntime.ErrorHandlers = []utilruntime.ErrorHandler{func(_ context.Context, err error, _ string, _ ...any) {
		if err != nil {
			handle(err)
		}
	}}
}

func execResult(c *client.Client, err error) error {
	var exit utilexec.CodeExitError
	var upgrade *httpstream.UpgradeFailureError
	switch {
	case errors.As(err, &exit):
		return term.CommandExit(exit.Code)
	case errors.As(err, &upgrade):
		return upgrade.Cause
	case errors.As(err, new(*net.OpError)):
		return c.Explain(err)
	}
	return err
}

// withTerminal runs fn with the terminal raw, and puts it back whatever happens.
func withTerminal(ctx context.Context, fn func(context.Context, remotecommand.TerminalSizeQueue) error) error {
	fd := int(os.Stdin.Fd())
	before, err := xterm.MakeRaw(fd)
	if err != nil {
		return fmt.Errorf("cannot use the terminal: %w", err)
	}
	defer xterm.Restore(fd, before) //nolint:errcheck // nothing can be done about it
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changed := make(chan os.Signal, 1)
	signal.Notify(changed, syscall.SIGWINCH)
	defer signal.Stop(changed)
	changed <- syscall.SIGWINCH // the size at the beginning
	return fn(ctx, &terminalSizes{ctx, fd, changed})
}

// terminalSizes is the terminal's size now and after each change.
type terminalSizes struct {
	ctx     context.Context
	fd      int
	changed <-chan os.Signal
}

func (s *terminalSizes) Next() *remotecommand.TerminalSize {
	for {
		select {
		case <-s.ctx.Done():
			return nil
		case <-s.changed:
			if w, h, err := xterm.GetSize(s.fd); err == nil {
				return &remotecommand.TerminalSize{Width: uint16(w), Height: uint16(h)}
			}
		}
	}
}
