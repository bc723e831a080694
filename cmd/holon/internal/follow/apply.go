package follow

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/hidden"
	"holon/cmd/holon/internal/manifests"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

const memoryBytesMax = 1 << 30

// newApplyCommand makes the command that a node runs on a checkout; see holonv1.GitOrder.
func newApplyCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use: "apply NODE", Hidden: true, Args: term.Args(1, 1, "the node that runs this"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var order holonv1.GitOrder
			if term.IsTerminal(a.In) || json.NewDecoder(a.In).Decode(&order) != nil || order.User == "" {
				return term.Usagef("only nodes run this; to apply a repository now, use 'holon follow sync'")
			}
			// Compose has many ways to name a file, and its library opens most of them itself. With this root none leads out.
			if err := errors.Join(syscall.Chroot("."), os.Chdir("/")); err != nil {
				return fmt.Errorf("cannot confine the reading to the checkout, which needs root or user namespaces: %w", err)
			}
			_ = syscall.Setrlimit(syscall.RLIMIT_DATA, &syscall.Rlimit{Cur: memoryBytesMax, Max: memoryBytesMax}) // it fails if the limit is lower
			account := *a
			account.Socket, account.As, account.Namespace, account.Out = holonv1.GitSocket, order.User, order.Namespace, io.Discard
			values := &hidden.Values{}
			account.Err = values.Writer(a.Err)
			outcome, err := manifests.ApplyCheckout(hidden.With(cmd.Context(), values), &account, args[0], &order)
			if err != nil {
				return values.Error(err)
			}
			return json.NewEncoder(term.Exact(a.Out)).Encode(outcome)
		},
	}
}
