package cluster

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

func NewSecretsCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("secrets", "Manage the keys that Secrets are encrypted with",
		`Manage the keys that Secrets are encrypted with. Their values are encrypted on
disk and between nodes, with a data key that only members of the cluster have.
For the Secrets themselves use 'holon get secrets'.`,
		"  holon secrets keys\n  holon secrets rotate",
		secretsKeysCommand(a), secretsRotateCommand(a))
}

func secretsKeysCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "keys",
		Short: "List the data keys, oldest first, and the nodes that do not have them yet",
		Example: `  holon secrets keys
  holon --context n2 secrets keys -o json`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			var list holonv1.DataKeyList
			if err := c.Get(cmd.Context(), holonv1.DataKeysPath, nil, &list); err != nil {
				return err
			}
			if output != "" {
				return term.Print(a.Out, output, list.Items)
			}
			var rows [][]string
			for _, k := range list.Items {
				use := "old values"
				switch {
				case k.Newest:
					use = "new values"
				case !k.Here:
					use = "not on this node"
				}
				rows = append(rows, []string{k.ID, use, strconv.Itoa(k.Sealed), cmp.Or(strings.Join(k.Lacking, ","), "-")})
			}
			term.PrintTable(a.Out, []string{"ID", "USED FOR", "SECRETS", "NOT YET WRAPPED FOR"}, rows)
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func secretsRotateCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:     "rotate",
		Short:   "Create a new data key for Secrets written from now on",
		Example: `  holon secrets rotate     # if somebody may have read identity.json`,
		Long: `Create a new data key. Every member gets it; members that are unreachable now
get it when they return. Existing values are encrypted again with the new key, a
few at a time, while every member is reachable. Older keys are kept, because
snapshots need them.`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			data, err := c.Do(cmd.Context(), client.Request{Method: http.MethodPost, Path: holonv1.DataKeysPath})
			if err != nil {
				return err
			}
			var key holonv1.DataKeyInfo
			if err := c.Decode(data, &key); err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.Out, "data key %s created\n", key.ID)
			return err
		},
	}
}
