// Package update is `holon update`: it restarts this machine's node with the installed program, one node of the cluster
// at a time. The node that it asks may be of any released version, so it relies on Nodes, Pods and a Lease only.
package update

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/daemon"
	"holon/cmd/holon/term"
)

// NewCommand is `update`.
func NewCommand(a *client.App) *cobra.Command {
	u := updater{app: a}
	var check bool
	c := &cobra.Command{
		Use:   "update",
		Short: "Restart this machine's node with the installed version",
		Long: `Restart the holon service of this machine with this program, and wait until the
node and its pods are ready. The pods keep running. Nothing is downloaded:
install the new version first. The Debian package runs this command for you.

Nodes take turns, so you can update all machines at once. If a node does not
come back, the others stay as they are.`,
		Example: `  sudo holon update        # after 'make install' or the tarball's install.sh
  holon update --check     # which node runs which version`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case check:
				return printVersions(cmd.Context(), a)
			case a.Context != "" || a.Kubeconfig != "" || a.Socket != "":
				return term.Usagef("update works on this machine only; --context, --kubeconfig and --socket need --check")
			case u.timeout <= 0:
				return term.Usagef("--timeout must be positive, such as 5m")
			case os.Geteuid() != 0:
				return errors.New("only root can restart the service; use sudo")
			}
			return u.updateService(cmd.Context())
		},
	}
	c.Flags().BoolVar(&check, "check", false, "only list the version of each node")
	c.Flags().BoolVar(&u.force, "force", false, "do not wait for the node whose turn it is")
	term.AddTableFlag(c, new(string))
	c.Flags().DurationVar(&u.timeout, "timeout", 5*time.Minute, "how long to wait for any one node")
	return c
}

func (u *updater) updateService(ctx context.Context) error {
	s, err := findService(ctx)
	if err != nil {
		return err
	}
	n, err := daemon.Where{}.Find() // a configuration that this version cannot read stops the update here
	if err != nil {
		return err
	}
	c := u.app.SocketClient(n.Socket())
	c.Timeout = requestTimeout
	u.node, u.restart = c, restartService
	u.running, u.current = s.running(), s.current()
	return u.run(ctx)
}
