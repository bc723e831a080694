package addresses

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
)

const lookEvery = 100 * time.Millisecond

func newAddCommand(a *client.App) *cobra.Command {
	var pool string
	var timeout time.Duration
	c := &cobra.Command{
		Use: "add ADDRESS...", Short: "Give the cluster free addresses of the LAN",
		Long: `Give the cluster addresses, ranges or networks, and wait until nodes hold them.
Each must be in the subnet of a node, and outside the range of your DHCP server.`,
		Example: "  holon address add 192.168.1.240\n  holon address add 192.168.1.241-192.168.1.250 fd00:1::240",
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted, err := parse(args)
			if err != nil {
				return err
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			if err := add(cmd.Context(), c, pool, wanted); err != nil || timeout == 0 {
				return err
			}
			return await(cmd.Context(), a, c, wanted, timeout)
		},
	}
	c.Flags().StringVar(&pool, "pool", state.DefaultPool, "the AddressPool that gets them")
	c.Flags().DurationVar(&timeout, "timeout", 10*time.Second, "how long to wait until they are held; 0 does not wait")
	return c
}

func newRemoveCommand(a *client.App) *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use: "rm ADDRESS...", Aliases: []string{"remove"}, Short: "Give floating addresses back to the LAN",
		Example: "  holon address rm 192.168.1.240",
		RunE: func(cmd *cobra.Command, args []string) error {
			unwanted, err := parse(args)
			if err != nil {
				return err
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			if err := remove(cmd.Context(), c, unwanted, force); err != nil {
				return err
			}
			for _, text := range spans(unwanted) {
				term.Fprintf(a.Out, "%s removed\n", text)
			}
			return nil
		},
	}
	c.Flags().BoolVar(&force, "force", false, "also if Services answer there")
	return c
}

func parse(args []string) ([]netip.Addr, error) {
	if len(args) == 0 {
		return nil, term.Usagef("name an address, such as 192.168.1.240")
	}
	var all []netip.Addr
	for _, text := range args {
		some, err := state.ParseFloats(text)
		if err != nil {
			return nil, term.Usagef("%q: %v", text, err)
		}
		all = append(all, without(some, all)...)
	}
	return all, nil
}

func without(some, others []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(some), func(a netip.Addr) bool { return slices.Contains(others, a) })
}

// spans writes addresses as the entries of a pool, with ranges for those that follow each other.
func spans(all []netip.Addr) (texts []string) {
	for len(all) > 0 {
		n := 1
		for n < len(all) && all[n] == all[n-1].Next() {
			n++
		}
		text := all[0].String()
		if n > 1 {
			text += "-" + all[n-1].String()
		}
		texts, all = append(texts, text), all[n:]
	}
	return texts
}

func add(ctx context.Context, c *client.Client, name string, wanted []netip.Addr) error {
	pools, err := readPools(ctx, c)
	if err != nil {
		return err
	}
	if at := slices.IndexFunc(pools, func(p state.AddressPool) bool { return p.Name == name }); at >= 0 {
		pool := &pools[at]
		return rewrite(ctx, c, pool, append(pool.Spec.Addresses, spans(without(wanted, pool.Spec.Floats()))...))
	}
	return typed.Create(ctx, c, poolsPath, &state.AddressPool{
		TypeMeta:   metav1.TypeMeta{APIVersion: "holon.dev/v1", Kind: "AddressPool"},
		ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: state.AddressPoolSpec{Addresses: spans(wanted)},
	})
}

func remove(ctx context.Context, c *client.Client, unwanted []netip.Addr, force bool) error {
	pools, err := readPools(ctx, c)
	if err != nil {
		return err
	}
	rows := rowsOf(pools)
	for _, a := range unwanted {
		switch at := slices.IndexFunc(rows, func(r row) bool { return r.Address == a.String() }); {
		case at < 0:
			return fmt.Errorf("%s is no floating address; 'holon address ls' lists them", a)
		case len(rows[at].Services) > 0 && !force:
			return fmt.Errorf("%s is the address of %s; add --force to take it away all the same", a, strings.Join(rows[at].Services, ", "))
		}
	}
	for i := range pools {
		had := pools[i].Spec.Floats()
		if rest := without(had, unwanted); len(rest) < len(had) {
			if err := rewrite(ctx, c, &pools[i], spans(rest)); err != nil {
				return err
			}
		}
	}
	return nil
}

// rewrite replaces the entries of a pool, unless somebody else has changed them since it was read. A pool without any goes.
func rewrite(ctx context.Context, c *client.Client, pool *state.AddressPool, entries []string) error {
	path := poolsPath + "/" + pool.Name
	if len(entries) == 0 {
		return typed.Delete(ctx, c, path)
	}
	return c.Send(ctx, client.Request{Method: http.MethodPatch, Path: path, ContentType: string(types.JSONPatchType)}, []map[string]any{
		{"op": "test", "path": "/spec/addresses", "value": pool.Spec.Addresses},
		{"op": "replace", "path": "/spec/addresses", "value": entries},
	})
}

// await shows the addresses once nodes hold them all, and fails if they do not in time.
func await(ctx context.Context, a *client.App, c *client.Client, wanted []netip.Addr, timeout time.Duration) error {
	for end := time.Now().Add(timeout); ; {
		pools, err := readPools(ctx, c)
		if err != nil {
			return err
		}
		rows := slices.DeleteFunc(rowsOf(pools), func(r row) bool {
			return !slices.ContainsFunc(wanted, func(w netip.Addr) bool { return w.String() == r.Address })
		})
		unheld := slices.IndexFunc(rows, func(r row) bool { return r.Node == "" })
		if unheld < 0 {
			printRows(a.Out, rows)
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%s was added, but is not held yet: %s", rows[unheld].Address, rows[unheld].Message)
		}
		if err := typed.Pause(ctx, lookEvery); err != nil {
			return err
		}
	}
}
