package nodes

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func newEvictCommand(a *client.App) *cobra.Command {
	var yes, rotate bool
	var move volume.MoveChoice
	c := &cobra.Command{
		Use:   "evict NODE",
		Short: "Remove another node from the cluster for good",
		Example: `  holon node evict n3
  holon node evict 12D3KooW...      # by peer ID, if several nodes have had the name
  holon node evict n3 --rotate      # it was stolen`,
		Long: `Remove another node from the cluster for good, even if it is unreachable. The
other nodes no longer admit it, its pods move to other nodes, and Secrets are
encrypted with a new key. The evicted node stops its pods and shuts down as soon
as it hears of this; if it is cut off now, that is when it returns.

The kubeconfig in the node's data directory is revoked, with its copies.
Credentials that the node issued to others are listed, and stay valid. Its disk
still holds the cluster's CA key, so eviction alone does not stop a thief.

--rotate does: it replaces the API's CA, the key of ServiceAccount tokens and the
key that admits members, while pods keep running. Run it on a member that stays;
it takes several nodes. It lists what will stop working, such as all kubeconfigs,
and asks first. Members that do not answer are shut out until you run 'holon node
rejoin' on them. If it is interrupted, run it again.

The node counts towards the majority until more than half of the counted members
have agreed.

A node in reach first hands over its replicated volumes and its vote, as for
'holon node leave', and stays a member if it cannot. --move-volumes=false and
--rotate do not wait for that. If claims have their only data on the node, they
are listed, and on a terminal you are asked whether to move it, and to confirm.`,
		Args: term.Args(1, -1, "the name of a node"), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if rotate && move.Yes {
				return term.Usagef("--move-volumes cannot be used with --rotate, which trusts the node no longer")
			} else if rotate {
				return evictAndRotate(cmd.Context(), a, args, yes)
			}
			if err := term.Args(1, 1, "the name of a node")(cmd, args); err != nil {
				return err
			}
			return evict(a, cmd, args[0], holonv1.MemberEviction{HandOver: !move.Declined()}, &move, yes, "evicted")
		},
	}
	c.Flags().BoolVar(&rotate, "rotate", false, "also replace the keys that are on its disk, as after a theft")
	move.AddPartingFlag(c)
	cli.AddYesFlag(c, &yes)
	return c
}

func newForgetCommand(a *client.App) *cobra.Command {
	var force, yes bool
	c := &cobra.Command{
		Use:   "forget NODE",
		Short: "Remove a node that is dead or lost",
		Example: `  holon node forget n3
  holon node forget n3 --force      # if too few nodes are left to agree`,
		Long: `Remove a node that will not come back because its machine is dead or lost. Its
pods move to other nodes. This is like 'holon node evict', but it is refused
while the node is alive.

If half of the counted members are gone, the others cannot agree on the removal.
With --force they do not have to: the node stops counting at once. If it is
still running after all, cut off from here, both sides may move pods to other
nodes, and replicas may run twice until the sides reconnect.

If claims have their only data on the node, they are listed first, and on a
terminal you are asked to confirm.`,
		Args: term.Args(1, 1, "the name of a node"), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if force {
				a.Warn(fmt.Sprintf("if %s is still running somewhere, both sides may move pods, and replicas may run twice", args[0]))
			}
			return evict(a, cmd, args[0], holonv1.MemberEviction{Gone: true, Force: force}, nil, yes, "forgotten")
		},
	}
	c.Flags().BoolVar(&force, "force", false, "remove it even if too few nodes are left to agree")
	cli.AddYesFlag(c, &yes)
	return c
}

func evict(a *client.App, cmd *cobra.Command, name string, e holonv1.MemberEviction, move *volume.MoveChoice, yes bool, did string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	if e.HandOver {
		if err := move.Part(cmd.Context(), a, c, name, !yes); err != nil {
			return err
		}
	}
	if err := volume.AgreedToPart(cmd.Context(), a, c, name, yes); err != nil {
		return err
	}
	if err := agreedToRevoke(cmd.Context(), a, c, name, yes); err != nil {
		return err
	}
	body, err := json.Marshal(e)
	if err != nil {
		return err
	}
	answer, err := c.Do(cmd.Context(), client.Request{Method: http.MethodPost, Path: holonv1.EvictPath + "/" + url.PathEscape(name), Body: body})
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("%s is not a known member; 'holon status' lists the members", name)
	}
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(a.Out, "node/%s %s\n", name, did); err != nil {
		return err
	}
	var evicted holonv1.MemberEvicted
	if err := c.Decode(answer, &evicted); err != nil {
		return err
	}
	tellCredentials(a, name, evicted.Credentials)
	warnOpenTokens(cmd.Context(), a, c)
	return nil
}

// warnOpenTokens names what a machine may still join with: one that was evicted may have it.
func warnOpenTokens(ctx context.Context, a *client.App, c *client.Client) {
	var tokens holonv1.TokenList
	if err := c.Get(ctx, holonv1.TokensPath, nil, &tokens); err != nil {
		a.Warn(fmt.Sprintf("cannot list the join tokens: %s; anyone with a valid one can still join, see 'holon token ls'",
			client.ErrorText(err)))
		return
	}
	var open []string
	for _, t := range tokens.Items {
		if t.UsesLeft > 0 && !t.Revoked && t.Expires != "expired" {
			open = append(open, t.ID)
		}
	}
	if len(open) > 0 {
		a.Warn(fmt.Sprintf("anyone with one of these tokens can still join: %s; to revoke one: holon token revoke ID",
			strings.Join(open, ", ")))
	}
}
