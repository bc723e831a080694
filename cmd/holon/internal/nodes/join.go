package nodes

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/daemon"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/p2p/cert"
	"holon/p2p/libp2p"
	"holon/p2p/pairing"
)

const (
	// pairingTimeout leaves time for three mDNS queries.
	pairingTimeout = 15 * time.Second
	// admissionTimeout is how long an accepted machine has to use its token.
	admissionTimeout  = time.Minute
	admissionInterval = 200 * time.Millisecond
)

func NewJoinCommand(a *client.App) *cobra.Command {
	join := daemon.NewJoinCommand(a.Version)
	join.AddCommand(&cobra.Command{
		Use:   "accept CODE",
		Short: "Admit the machine that shows this code",
		Long: `Admit the machine on this network whose 'holon join' or 'holon node rejoin' shows
the code.

A member has full access to the cluster, including its Secrets. Only enter a
code that you have read on a machine of your own.`,
		Example:           "  holon join accept 7KQ2-M9XD",
		Args:              term.Args(1, 2, "the code that 'holon join' shows on the new machine"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			code, err := pairing.ParseCode(strings.Join(args, " "))
			if err != nil {
				return term.Usagef("%v", err)
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			return acceptCode(cmd.Context(), a, c, code)
		},
	})
	return join
}

// acceptCode creates a token only for a machine that has proven that it shows the code.
func acceptCode(ctx context.Context, a *client.App, c *client.Client, code pairing.Code) error {
	var status holonv1.ClusterStatus
	if err := c.Get(ctx, holonv1.StatusPath, nil, &status); err != nil {
		return err
	}
	progress := a.StartProgress("looking for the machine with this code")
	defer progress.Stop()
	search, cancel := context.WithTimeout(ctx, pairingTimeout)
	defer cancel()
	machine, err := libp2p.Pair(search, code)
	if err != nil {
		return err
	}
	defer machine.Close()
	for _, m := range status.Members {
		switch {
		case m.Name != machine.Name || m.State == "left":
		case m.Peer == string(cert.PeerIDOf(machine.Key)): // the member itself, after a rotation of the keys
		case m.State == "unreachable":
			a.Warn(fmt.Sprintf("the new machine replaces the unreachable member %s, whose name it has", m.Name))
		default:
			return fmt.Errorf("a member is already called %s; on the new machine, press Ctrl-C and run 'holon join --name NAME'", m.Name)
		}
	}
	token, err := c.CreateToken(ctx, 1, admissionTimeout)
	if err != nil {
		return err
	}
	progress.Update("waiting for %s to join", machine.Name)
	if err = machine.Send(token.Token); err == nil {
		err = awaitMember(ctx, c, string(cert.PeerIDOf(machine.Key)))
	}
	if err != nil {
		revoke := client.Request{Method: http.MethodDelete, Path: holonv1.TokensPath + "/" + token.Info.ID}
		_, _ = c.Do(context.WithoutCancel(ctx), revoke) // it is about to expire anyway
		return fmt.Errorf("%s was accepted, but has not joined (%s); see what 'holon join' says there", machine.Name, client.ErrorText(err))
	}
	progress.Stop()
	term.Fprintf(a.Out, "%s (%s) has joined cluster %s\n", machine.Name, machine.Addr, status.Cluster)
	return nil
}

func awaitMember(ctx context.Context, c *client.Client, peer string) error {
	for range admissionTimeout / admissionInterval {
		var status holonv1.ClusterStatus
		if err := c.Get(ctx, holonv1.StatusPath, nil, &status); err != nil {
			return err
		}
		if slices.ContainsFunc(status.Members, func(m holonv1.MemberInfo) bool { return m.Peer == peer && !m.ShutOut }) {
			return nil
		}
		time.Sleep(admissionInterval)
	}
	return fmt.Errorf("waited for %v", admissionTimeout)
}
