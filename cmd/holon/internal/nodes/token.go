package nodes

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/p2p/cert"
)

func NewTokenCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("token", "Manage the tokens that machines need to join the cluster",
		`Manage the tokens that machines need to join the cluster. A token identifies the
cluster, lets the machine verify it, and contains a secret and addresses of
members. By default it is valid for one machine and 24 hours.`,
		"  holon token create\n  holon token create --uses 5 --ttl 1h\n  holon token ls\n  holon token revoke 3f9c2a",
		tokenCreateCommand(a), tokenListCommand(a), tokenRevokeCommand(a))
}

func tokenCreateCommand(a *client.App) *cobra.Command {
	var (
		uses   int
		ttl    time.Duration
		output string
	)
	c := &cobra.Command{
		Use:     "create",
		Example: `  holon token create`,
		Short:   "Create a token and print it",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if uses < 1 || ttl < time.Second {
				return term.Usagef("--uses and --ttl must be at least 1 and 1s")
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			t, err := c.CreateToken(cmd.Context(), uses, ttl)
			if err != nil {
				return err
			}
			if output != "" {
				return term.Print(a.Out, output, t)
			}
			term.Fprintf(a.Out, "%v\n", t.Token)
			term.Fprintf(a.Err, "token %s, valid for %s and %v; to revoke it: holon token revoke %s\n",
				t.Info.ID, term.Plural(t.Info.UsesLeft, "machine"), ttl, t.Info.ID)
			if term.IsTerminal(a.Out) {
				term.Fprintf(a.Err, "\nOn the other machine: holon up --join TOKEN\n")
			}
			return nil
		},
	}
	c.Flags().IntVar(&uses, "uses", 1, "number of machines that can join with it")
	c.Flags().DurationVar(&ttl, "ttl", 24*time.Hour, "how long the token is valid")
	term.AddOutputFlag(c, &output, "json", "yaml")
	return c
}

func tokenListCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:     "ls",
		Example: `  holon token ls`,
		Aliases: []string{"list"},
		Short:   "List the tokens",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var list holonv1.TokenList
			if err := c.Get(cmd.Context(), holonv1.TokensPath, nil, &list); err != nil {
				return err
			}
			tokens := list.Items
			if output != "" {
				return term.Print(a.Out, output, tokens)
			}
			if len(tokens) == 0 {
				term.Fprintf(a.Err, "No tokens; create one with 'holon token create'.\n")
				return nil
			}
			var rows [][]string
			for _, t := range tokens {
				expires := t.Expires
				if t.Revoked {
					expires = "revoked"
				}
				rows = append(rows, []string{t.ID, strconv.Itoa(t.UsesLeft), expires, t.Issuer})
			}
			term.PrintTable(a.Out, []string{"ID", "USES LEFT", "EXPIRES", "ISSUER"}, rows)
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func tokenRevokeCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:               "revoke (ID | TOKEN)",
		Example:           "  holon token revoke ja3k5q7x\n  holon token revoke holon1.AAAA...",
		ValidArgsFunction: cobra.NoFileCompletions,
		Short:             "Revoke a token",
		Args:              term.Args(1, 1, "the ID of a token, see 'holon token ls', or the token itself"),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := tokenID(args[0])
			if err != nil {
				return err
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			err = typed.Delete(cmd.Context(), c, holonv1.TokensPath+"/"+url.PathEscape(id))
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.Out, "token %q revoked\n", id)
			return err
		},
	}
}

// tokenID is the ID that a person has given, or that of the whole token.
func tokenID(text string) (string, error) {
	if !strings.Contains(text, ".") { // as every token does, and no ID
		return text, nil
	}
	t, err := cert.ParseToken(text)
	if err != nil {
		return "", term.Usagef("%v", err)
	}
	return t.ID, nil
}
