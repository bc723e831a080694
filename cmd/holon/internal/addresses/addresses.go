// Package addresses is 'holon address': it edits AddressPools, and shows who holds their addresses.
package addresses

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

const poolsPath = holonv1.Path + "/addresspools"

// NewCommand makes 'holon address'.
func NewCommand(a *client.App) *cobra.Command {
	return term.GroupCommand("address", "Give the cluster addresses that outlive any machine",
		`A floating address is a free address of your LAN. One node holds it, and another
takes it over when that node fails. Ingresses, node ports and the API answer
there, and LoadBalancer Services get their addresses from among them.`,
		"  holon address add 192.168.1.240\n  holon address ls",
		newAddCommand(a), newListCommand(a), newRemoveCommand(a))
}

func newListCommand(a *client.App) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the floating addresses, who holds them and why",
		Example: "  holon address ls",
		Args:    term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			pools, err := readPools(cmd.Context(), c)
			switch {
			case err != nil:
				return err
			case output != "":
				return term.Print(a.Out, output, map[string]any{"items": rowsOf(pools)})
			case len(pools) == 0:
				term.Fprintf(a.Err, "The cluster has no floating address. Give it a free one of your LAN: holon address add ADDRESS\n")
			default:
				printRows(a.Out, rowsOf(pools))
			}
			return nil
		},
	}
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func readPools(ctx context.Context, c *client.Client) ([]state.AddressPool, error) {
	var list struct {
		Items []state.AddressPool `json:"items"`
	}
	err := c.Get(ctx, poolsPath, nil, &list)
	return list.Items, err
}

// row is one address, as -o json prints it.
type row struct {
	state.FloatingAddress `json:",inline"`
	Pool                  string `json:"pool"`
}

func rowsOf(pools []state.AddressPool) []row {
	rows := []row{}
	for i := range pools {
		for _, a := range pools[i].Status.Addresses {
			rows = append(rows, row{a, pools[i].Name})
		}
	}
	return rows
}

func printRows(w io.Writer, rows []row) {
	var cells [][]string
	for _, r := range rows {
		cells = append(cells, []string{r.Address, r.Pool, cmp.Or(r.Node, "-"), cmp.Or(strings.Join(r.Services, ","), "-"), r.Message})
	}
	term.PrintTable(w, []string{"ADDRESS", "POOL", "NODE", "SERVICES", "WHY"}, cells)
}
