package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// AddYesFlag is for a verb that asks at a terminal before it does something grave.
func AddYesFlag(c *cobra.Command, yes *bool) {
	c.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}

// A Question is put to a person at a terminal.
type Question struct {
	Text string
	Yes  bool // it is answered already, as by --yes
	// Script is what a command without a terminal fails with; nil: a script has said what it wants.
	Script error
	// Basis describes what the answer rests on, and may be nil. A person can take hours, so a yes counts only if that is still the same.
	Basis func(context.Context) (string, error)
}

// Ask returns nil if the command may go on.
func (q Question) Ask(ctx context.Context, a *client.App) error {
	switch {
	case q.Yes:
		return nil
	case !term.IsTerminal(a.In):
		return q.Script
	}
	return q.put(ctx, a)
}

func (q Question) put(ctx context.Context, a *client.App) error {
	// A command that can do without the basis, as for a node that hangs, goes on if that is unknown both times.
	describe := func() string {
		if q.Basis == nil {
			return ""
		}
		text, err := q.Basis(ctx)
		return fmt.Sprint(text, err == nil)
	}
	before := describe()
	if err := term.Confirm(ctx, a.In, a.Err, q.Text+" [y/N] "); err != nil {
		return err
	}
	if describe() != before {
		return errors.New("the data has moved or changed hands while this question was open, so nothing was done; run the command again")
	}
	return nil
}

// ClaimBasis is the Basis of a question about the data of a claim, given as NAMESPACE/NAME.
func ClaimBasis(c *client.Client, claim string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		namespace, name, _ := strings.Cut(claim, "/")
		o, err := typed.Object(ctx, c, client.MustResource("persistentvolumeclaims").Path(namespace, name))
		return BindingOf(o), err
	}
}

// BindingOf is a text that changes when a claim gets other data, or its data another node. The claim may be nil.
func BindingOf(claim *unstructured.Unstructured) string {
	if claim == nil {
		return ""
	}
	volume, _, _ := unstructured.NestedString(claim.Object, "spec", "volumeName")
	return fmt.Sprintln(claim.GetUID(), volume, state.DataNode(claim.GetAnnotations()), claim.GetAnnotations()[valid.RestoreFrom])
}
