package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/putback"
	"holon/cmd/holon/term"
	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// selection is what of a snapshot shall come back.
type selection struct {
	targets   []client.Target
	namespace string // empty: any
	labels    labels.Selector
	found     []client.Item
	named     map[string]bool // KIND/NAME that was asked for -> in the snapshot
	data      claimData
	// open gives an object in the clear; nil if it is left out.
	open func(state.Key, state.Object) (map[string]any, error)
}

// selectObjects understands --objects, -l and -A as `get` does.
func selectObjects(ctx context.Context, c *client.Client, o restoreOptions) (*selection, error) {
	keys, err := o.keys()
	if err != nil {
		return nil, err
	}
	s := &selection{namespace: c.Namespace, named: map[string]bool{}, data: claimData{uids: map[string]string{}}}
	s.open = func(key state.Key, object state.Object) (map[string]any, error) { return o.open(keys, key, object) }
	for _, word := range o.objects {
		targets, err := c.FindTargets(ctx, []string{word})
		if err != nil {
			return nil, err
		}
		s.targets = append(s.targets, targets...)
	}
	if err := client.CheckSelection(s.targets, o.selector, o.allNamespaces); err != nil {
		return nil, err
	}
	for _, t := range s.targets {
		if t.Plural == "snapshots" {
			return nil, term.Usagef("Snapshots cannot be restored; create a new one with 'holon snapshot create'")
		}
		if t.Plural == "nodes" {
			return nil, term.Usagef("nodes cannot be restored; use 'holon label', or join the machine again")
		}
		for _, name := range t.Names {
			s.named[t.Name(name)] = false
		}
	}
	if o.allNamespaces {
		s.namespace = ""
	}
	if s.labels, err = labels.Parse(o.selector); err != nil {
		return nil, term.Usagef("-l %q: %v", o.selector, err)
	}
	return s, nil
}

// visit takes an object of the snapshot, if it is selected.
func (s *selection) visit(key state.Key, rec *crdt.Record) error {
	resource, namespace, name := key.Split()
	i := slices.IndexFunc(s.targets, func(t client.Target) bool {
		return t.GroupResource() == resource && (len(t.Names) == 0 || slices.Contains(t.Names, name)) &&
			(!t.Namespaced || s.namespace == "" || namespace == s.namespace)
	})
	if i < 0 || rec.Live() == nil {
		return nil
	}
	object, _, err := state.DecodeObject(rec)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	t := s.targets[i]
	value, err := s.open(key, object)
	if err != nil || value == nil {
		return err
	}
	value, version, err := state.AsWritten(key, value)
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	t.Version = cmp.Or(version, t.Version)
	state.ShowClass(rec.Live(), value)
	u := &unstructured.Unstructured{Object: value}
	if !s.labels.Matches(labels.Set(u.GetLabels())) {
		return nil
	}
	u.SetAPIVersion(t.APIVersion())
	u.SetKind(t.Kind)
	u.SetName(name)
	u.SetNamespace(namespace)
	for _, path := range [][]string{
		{"metadata", "uid"}, {"metadata", "creationTimestamp"}, {"metadata", "deletionTimestamp"}, {"metadata", "generation"},
		{"metadata", "ownerReferences"}, {"metadata", "managedFields"}, {"status"},
		{"spec", "claimRef", "uid"}, // of a PersistentVolume: a claim that is made anew gets it by name
	} {
		unstructured.RemoveNestedField(u.Object, path...)
	}
	if _, asked := s.named[t.Name(name)]; asked {
		s.named[t.Name(name)] = true
	}
	s.data.note(key, rec.Live())
	s.found = append(s.found, client.Item{Resource: t.Resource, Object: u})
	return nil
}

// check refuses a selection that does not name what is there.
func (s *selection) check(file string) error {
	for _, name := range slices.Sorted(maps.Keys(s.named)) {
		if !s.named[name] {
			return fmt.Errorf("%s is not in %s; nothing was changed. 'holon snapshot inspect' shows what it holds", name, file)
		}
	}
	if len(s.found) == 0 {
		return fmt.Errorf("nothing in %s matches; nothing was changed. Is the namespace right (-n, -A)?", file)
	}
	order := func(p client.Item) int {
		return slices.Index([]string{"Namespace", "CustomResourceDefinition", "PriorityClass", "ConfigMap", "Secret", "StorageClass", "PersistentVolume", "PersistentVolumeClaim"}, p.Kind)
	}
	slices.SortStableFunc(s.found, func(a, b client.Item) int {
		switch x, y := order(a), order(b); { // what others need comes first, all else (-1) last
		case x == y:
			return 0
		case x < 0 || y >= 0 && y < x:
			return 1
		}
		return -1
	})
	return nil
}

// change is what a restore does to one object.
type change struct {
	*putback.Change
	volume *holonv1.VolumeInfo // for a claim about to be created: the volume with its old data
}

// restoreObjects brings selected objects of a snapshot back by ordinary writes.
func (a *app) restoreObjects(ctx context.Context, file string, o restoreOptions) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	selected, err := selectObjects(ctx, c, o)
	if err != nil {
		return err
	}
	wait := a.StartProgress("reading %s", file)
	defer wait.Stop()
	info, err := a.readSnapshotFile(ctx, file, selected.visit, wait)
	if err != nil {
		return err
	}
	a.warnUnreadable(info)
	if err := selected.check(file); err != nil {
		return err
	}
	wait.Update("comparing %s with the cluster", term.Plural(len(selected.found), "object"))
	changes := make([]*change, len(selected.found))
	for i, p := range selected.found {
		changes[i] = &change{}
		if changes[i].Change, err = putback.Compare(ctx, c, p); err != nil {
			return err
		}
	}
	warnings, err := selected.data.assign(ctx, c, changes)
	if err != nil {
		return err
	}
	wait.Stop()
	for _, warning := range warnings {
		a.Warn(warning)
	}
	if o.dryRun {
		for _, i := range changes {
			a.printChange(c, i)
		}
		return nil
	}
	if err := a.confirm(ctx, changes, o.yes); err != nil {
		return err
	}
	return a.perform(ctx, c, changes)
}

func (a *app) printChange(c *client.Client, i *change) {
	term.Fprintf(a.Out, "%s %s (dry run)\n", i.FullName(c.Namespace), i.Verb())
	if i.volume != nil {
		term.Fprintf(a.Out, "    with its data on %s\n", i.volume.Node)
	}
	for _, f := range i.Fields {
		term.Fprintf(a.Out, "    %s\n", f.Text(i.Kind != "Secret"))
	}
}

// confirm asks a person at a terminal; a script has said what it wants.
func (a *app) confirm(ctx context.Context, changes []*change, yes bool) error {
	count := map[string]int{}
	for _, i := range changes {
		count[i.Verb()]++
	}
	return cli.Question{
		Text: fmt.Sprintf("%d to create, %d to change, %d unchanged; --dry-run shows each. Continue?", count["create"], count["change"], count["unchanged"]),
		Yes:  yes || count["create"]+count["change"] == 0,
	}.Ask(ctx, a.App)
}

// perform writes what differs. One that fails does not keep the others back.
func (a *app) perform(ctx context.Context, c *client.Client, changes []*change) error {
	var failed error
	for _, i := range changes {
		if i.volume != nil {
			if err := undelete(ctx, c, i); err != nil {
				return err
			}
			term.Fprintf(a.Out, "%s created, with its data on %s\n", i.FullName(c.Namespace), i.volume.Node)
			continue
		}
		verb, err := putback.Write(ctx, c, i.Change)
		if err != nil {
			if errors.Is(err, client.ErrUnreachable) || ctx.Err() != nil {
				return err
			}
			a.PrintError(i.FullName(c.Namespace) + ": " + client.ErrorText(err))
			failed = term.ErrPrinted
			continue
		}
		term.Fprintf(a.Out, "%s %s\n", i.FullName(c.Namespace), verb)
	}
	return failed
}
