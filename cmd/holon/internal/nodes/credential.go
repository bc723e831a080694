package nodes

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/access"
	"holon/node/api/holonv1"
)

const (
	revocationsPath = holonv1.Path + "/revocations"
	issuedPath      = holonv1.Path + "/issuedcredentials"
)

// kubeconfigFor makes a credential and a kubeconfig with it, one context per node that this
// one knows the API of.
func kubeconfigFor(ctx context.Context, c *client.Client, ask access.CredentialRequest) (config []byte, made access.Credential, err error) {
	var status holonv1.ClusterStatus
	if err := c.Get(ctx, holonv1.StatusPath, nil, &status); err != nil {
		return nil, made, err
	}
	endpoints, current := status.Endpoints(), ""
	for _, e := range endpoints {
		if e.Name == status.Node || e.Name == access.Advertised(status.Node) || e.Name == access.AnyNode { // they come in this order
			current = e.Name
		}
	}
	if len(endpoints) == 0 {
		return nil, made, fmt.Errorf("%s knows of no node whose API can be reached over the network: start one with --api-listen", c.Server)
	}
	if current == "" {
		current = endpoints[0].Name
	}
	if err := c.Post(ctx, holonv1.CredentialsPath, ask, &made); err != nil {
		return nil, made, fmt.Errorf("%s did not return a credential: %w", c.Server, err)
	}
	config, err = access.Kubeconfig(made, endpoints, current)
	return config, made, err
}

func printKubeconfigFor(ctx context.Context, a *client.App, ask access.CredentialRequest) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	config, made, err := kubeconfigFor(ctx, c, ask)
	if err != nil {
		return err
	}
	end := "it does not expire"
	if made.Expires != "" {
		end = "it expires at " + made.Expires
	}
	term.Fprintf(a.Err, "credential %s for user %s: %s; to revoke it: holon credential revoke %s\n", made.Serial, made.User, end, made.Serial)
	_, err = term.Exact(a.Out).Write(config)
	return err
}

func NewCredentialCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("credential", "Revoke credentials made by 'holon kubeconfig --user'",
		`Revoke credentials that were made by 'holon kubeconfig --user'. A credential is
a client certificate or a token for a user and their groups. Roles and
RoleBindings say what the user may do, as in Kubernetes.

A revocation cannot be undone. Nodes that are cut off accept the credential
until they hear of the revocation, or until the credential expires (--ttl).`,
		"  holon get issuedcredentials\n  holon credential revoke 3f9c2a17e0\n  holon credential revoke --user eve --reason 'has left'\n  holon get revocations",
		credentialRevokeCommand(a))
}

func credentialRevokeCommand(a *client.App) *cobra.Command {
	var user, reason string
	var unlisted bool
	c := &cobra.Command{
		Use:   "revoke [SERIAL]",
		Short: "Revoke one credential, or all credentials of a user",
		Long: `Revoke one credential by the serial number that was printed with it, or with
--user every credential that the user has or will get. This cannot be undone.

Earlier versions wrote a new kubeconfig for a node's owner at each start, and
kept no list of them. --unlisted revokes all of those, except for the last one
of each node, which 'holon get issuedcredentials' shows.`,
		Example:           "  holon credential revoke 3f9c2a17e0\n  holon credential revoke --user eve --reason 'has left'",
		Args:              term.Args(0, 1, "the serial number of a credential, or --user"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			spec := access.RevocationSpec{User: user, Reason: reason}
			if len(args) == 1 {
				spec.Serial = strings.TrimLeft(strings.ToLower(args[0]), "0")
			}
			switch {
			case unlisted && (len(args) > 0 || user != ""):
				return term.Usagef("--unlisted cannot be used with a serial number or --user")
			case !unlisted && (spec.Serial == "") == (spec.User == ""):
				return term.Usagef("specify either the serial number of a credential or --user")
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			revocation := access.NewRevocation(spec)
			if unlisted {
				if revocation, err = unlistedRevocation(cmd.Context(), c); err != nil {
					return err
				}
				revocation.Spec.Reason = cmp.Or(reason, revocation.Spec.Reason)
			}
			if err := c.Post(cmd.Context(), revocationsPath, revocation, nil); err != nil {
				return err
			}
			term.Fprintf(a.Out, "revoked; nodes that are cut off accept it until they hear of this\n")
			return nil
		},
	}
	c.Flags().StringVar(&user, "user", "", "revoke all credentials that this user has or will get")
	c.Flags().BoolVar(&unlisted, "unlisted", false, "revoke the owners' kubeconfigs that earlier versions wrote and did not list")
	c.Flags().StringVar(&reason, "reason", "", "reason to show when the credential is rejected")
	return c
}

// readLedger asks a node for the members and for the credentials that they have issued.
func readLedger(ctx context.Context, c *client.Client) (status holonv1.ClusterStatus, ledger access.Ledger, err error) {
	var list struct {
		Items access.Ledger `json:"items"`
	}
	if err = c.Get(ctx, holonv1.StatusPath, nil, &status); err == nil {
		err = c.Get(ctx, issuedPath, nil, &list)
	}
	return status, list.Items, err
}

// unlistedRevocation is refused while it would lock a member's owner out.
func unlistedRevocation(ctx context.Context, c *client.Client) (*access.Revocation, error) {
	status, ledger, err := readLedger(ctx, c)
	if err != nil && !apierrors.IsNotFound(err) { // which is what an earlier version says of the list
		return nil, err
	}
	if behind := status.NotUpdated(ledger, ""); len(behind) > 0 {
		return nil, fmt.Errorf("this would also revoke the present kubeconfig of %s; update or evict those nodes first", strings.Join(behind, ", "))
	}
	return ledger.Unlisted(), nil
}
