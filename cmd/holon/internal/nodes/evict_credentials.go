package nodes

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

const revokeUnlisted = "'holon credential revoke --unlisted'"

// agreedToRevoke asks at a terminal before an eviction revokes more than the member's own kubeconfig.
// If that cannot be found out, the eviction's answer still tells.
func agreedToRevoke(ctx context.Context, a *client.App, c *client.Client, member string, yes bool) error {
	if yes || !term.IsTerminal(a.In) {
		return nil
	}
	status, ledger, err := readLedger(ctx, c)
	m := status.Member(member)
	if wider := err == nil && m.State != "" && !ledger.Knows(m.Peer) && len(status.NotUpdated(ledger, m.Peer)) == 0; !wider {
		return nil
	}
	return cli.Question{Text: member + " was never updated, so its kubeconfig can only be revoked together with " + unlistedWords + ". Continue?"}.Ask(ctx, a)
}

const unlistedWords = "the copies of other nodes' kubeconfigs that were made before their last start on an earlier version"

// tellCredentials says what an eviction has done to a member's credentials, and what it could not do.
func tellCredentials(a *client.App, member string, e *holonv1.EvictedCredentials) {
	for _, warning := range credentialWarnings(member, e) {
		a.Warn(warning)
	}
	if e != nil && len(e.Issued) > 0 {
		a.Warn(fmt.Sprintf("these credentials that %s issued stay valid; to revoke one: holon credential revoke SERIAL", member))
		var rows [][]string
		for _, c := range e.Issued {
			rows = append(rows, []string{c.Name, c.Spec.User, cmp.Or(strings.Join(c.Spec.Groups, ","), "<none>"), cmp.Or(c.Spec.Expires, "never")})
		}
		term.PrintTable(a.Err, []string{"SERIAL", "USER", "GROUPS", "EXPIRES"}, rows)
	}
	a.Warn(fmt.Sprintf("whoever has the disk of %s can read the Secrets stored on it, and has the cluster's CA key: "+
		"with it they can make new credentials with full access. If the machine was stolen, run 'holon node evict %[1]s --rotate' on a member", member))
}

func credentialWarnings(member string, e *holonv1.EvictedCredentials) (say []string) {
	switch {
	case e == nil:
		return []string{fmt.Sprintf("the kubeconfig of %s still works, because the node that was asked runs an earlier version; "+
			"update all nodes, then evict %[1]s again", member)}
	case e.Unknown && !e.Unlisted:
		say = append(say, fmt.Sprintf("the kubeconfig of %s may still work, because that node was never updated; update %s, then run %s",
			member, strings.Join(e.NotUpdated, ", "), revokeUnlisted))
	default:
		say = append(say, fmt.Sprintf("the kubeconfig of %s is revoked, and so are its copies, such as in ~/.kube/config, CI jobs or scheduled "+
			"backups; replace them with the output of 'holon kubeconfig' on another node", member))
	}
	switch {
	case e.Unknown && e.Unlisted:
		say = append(say, fmt.Sprintf("%s was never updated, so this includes %s", member, unlistedWords))
	case e.Earlier && !e.Unknown && !e.Unlisted:
		say = append(say, fmt.Sprintf("copies made before the last start of %s on an earlier version still work; to revoke those of all nodes, run %s",
			member, revokeUnlisted))
	}
	if e.Earlier {
		say = append(say, fmt.Sprintf("credentials that %s issued to users on an earlier version are in no list and stay valid; "+
			"to revoke a user's: holon credential revoke --user NAME", member))
	}
	if e.Own {
		say = append(say, "the kubeconfig that this command used is one of the revoked copies, and has stopped working")
	}
	return say
}
