package compose

import (
	"context"
	"errors"
	"fmt"
	"github.com/compose-spec/compose-go/v2/types"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/compose/internal/source"
)

// checkoutWait is shorter than a person's: the commit that mends a service must not wait long behind the one that broke it.
const checkoutWait = 10 * time.Minute

// Checkout is a project in a followed repository. No node has its files, and the caller keeps it from reading any others.
type Checkout struct {
	Source string // NAMESPACE/NAME of the GitSource
	Files  []File
	Node   string // the one that is asked, which an account of one namespace may not find out
	// Prunes reports whether an object that the files no longer have may be deleted.
	Prunes func(*unstructured.Unstructured) bool
	// Admit is an optional check that can refuse the project before anything is written. live has the project's existing objects.
	Admit func(namespace, project string, live []*unstructured.Unstructured) error
	// Variables take the place of a shell's, and of a .env that the repository lacks.
	Variables map[string]string
	// Values win over Variables. They make up no .env: a project whose passwords were forgotten must fail, not start without them.
	Values map[string]string
}

// Environment is the Variables and the Values together; nil if there are neither.
func (k *Checkout) Environment() map[string]string {
	if len(k.Values) == 0 {
		return k.Variables
	}
	all := map[string]string{}
	maps.Copy(all, k.Variables)
	maps.Copy(all, k.Values)
	return all
}

// NamespaceOf is the namespace that a project in a repository gets.
func NamespaceOf(files []File, variables map[string]string, decode func(string, []byte) ([]byte, error)) string {
	name, _ := source.Identify(files, source.Options{Environment: variables, Decode: decode})
	return convert.Name(name)
}

// lend gives the loader the variables.
func (k *Checkout) lend(o *source.Options) {
	if k.Environment() == nil {
		return
	}
	o.Environment, o.Borrowed = k.Environment(), func(string) {}
	o.Instead = func(name string) (text []byte, has bool) {
		for _, variable := range slices.Sorted(maps.Keys(k.Variables)) {
			text = append(text, variable+"\n"...) // a name alone takes its value from the environment
		}
		return text, k.Variables != nil && filepath.Base(name) == ".env"
	}
}

// ApplyCheckout is Apply for a project in a followed repository.
func ApplyCheckout(ctx context.Context, app *client.App, verbs Verbs, checkout Checkout, dryRun bool) error {
	c := newCommands(app, verbs, checkout.Files)
	c.shelf = &shelf{} // the repository has all files, and the cluster keeps none
	c.origin = origin{
		load: func(ctx context.Context, o source.Options) (*types.Project, error) {
			checkout.lend(&o)
			return source.Load(ctx, checkout.Files, o)
		},
		keep:  func(context.Context, *proposal) error { return nil },
		place: c.origin.place, admit: checkout.adjust, prunable: checkout.prunable,
		node: checkout.Node, source: checkout.Source, confined: true, revertible: true,
	}
	_, err := c.up(ctx, &upOptions{dryRun: dryRun, timeout: checkoutWait}, nil)
	return err
}

// adjust fits an up to a checkout. Removed services go first if they may go at all, because a new one may need their ports.
func (k *Checkout) adjust(u *proposal) error {
	p, s, o := u.project, u.sight, &u.flags
	if k.Admit != nil {
		if err := k.Admit(u.cluster.Namespace, p.Name, s.Cluster.Live); err != nil {
			return err
		}
	}
	orphans := s.Cluster.Live.Orphans(p.Project)
	s.Node.Remote, o.removeOrphans = true, len(k.prunable(orphans)) == len(orphans)
	var errs []error
	for _, name := range p.selected {
		if builder := convert.Builder(p.Project, name); builder != "" {
			errs = append(errs, fmt.Errorf("%s: services.%s.build: nodes do not build images; name one that a registry has",
				source.Locate(p.files, []string{"services", builder, "build"}, ""), builder))
		}
	}
	return errors.Join(errs...)
}

// prunable selects what may be deleted.
func (k *Checkout) prunable(objects convert.Live) convert.Live {
	return slices.DeleteFunc(slices.Clone(objects), func(o *unstructured.Unstructured) bool { return !k.Prunes(o) })
}
