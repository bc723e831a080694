package daemon

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/term"
	"holon/p2p/libp2p"
	"holon/p2p/pairing"
)

const (
	codeLifetime = 10 * time.Minute
	// searchRounds is how often `join` looks for a cluster before it gives up: multicast gets lost, above all on Wi-Fi.
	searchRounds = 8
)

// NewJoinCommand is `join`: `up`, with a token that is handed over the LAN.
func NewJoinCommand(version string) *cobra.Command {
	o := newOptions(version)
	o.byCode = true
	c := &cobra.Command{
		Use:   "join",
		Short: "Join a cluster on this network by a short code",
		Long: `Join a cluster on the local network without copying a token. This machine shows a
code, and you enter it on any member with 'holon join accept'. From then on the
command is the same as 'holon up', and it takes the same flags.

The code works once, within 10 minutes. Keep it private until then: it is how
this machine and the cluster recognise each other.

Between networks, or without multicast, use 'holon up --join TOKEN'.`,
		Example: `  holon join --install          # on the new machine
  holon join accept 7KQ2-M9XD   # on a member`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return term.Usagef("unexpected argument; a code goes with 'holon join accept CODE', a token with 'holon up --join TOKEN'")
			}
			return o.start(cmd)
		},
	}
	o.addFlags(c)
	return c
}

// tokenByCode shows a code, and waits until somebody has entered it on a member.
func (d *daemon) tokenByCode(ctx context.Context, key ed25519.PrivateKey) (string, error) {
	var clusters []libp2p.LANCluster
	for round := 0; len(clusters) == 0; round++ {
		if round == searchRounds || ctx.Err() != nil {
			return "", errors.New("no cluster was found on this network; run 'holon token create' on a member and " +
				"'holon up --join TOKEN' here, which needs no multicast")
		}
		if round == 1 {
			d.printf("looking for a cluster on this network")
		}
		clusters = d.browse(ctx)
	}
	for _, c := range clusters {
		d.printf("found cluster %s with %s", c.ID, term.Plural(len(c.Peers), "node"))
	}
	var code pairing.Code
	if _, err := rand.Read(code[:]); err != nil {
		return "", err
	}
	d.printf("To add %s, run this on a member within %.0f minutes:\n\n  holon join accept %v\n", d.options.name, codeLifetime.Minutes(), code)
	ctx, cancel := context.WithTimeoutCause(ctx, codeLifetime, fmt.Errorf("the code %v has expired; run 'holon join' for a new one", code))
	defer cancel()
	return libp2p.AwaitToken(ctx, code, pairing.Applicant{Key: key.Public().(ed25519.PublicKey), Name: d.options.name})
}
