package manifests

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/holonv1"
)

const checkoutObjectsMax = 2000

// checkoutRun applies one commit.
type checkoutRun struct {
	app     *client.App
	node    string
	order   *holonv1.GitOrder
	earlier map[string]*holonv1.GitObject // by their marks
	present map[string]bool               // the marks of what the commit has
	outcome holonv1.GitOutcome

	variables map[string]string // of the Compose files; nil: the source has none
	filler    filler
}

// ApplyCheckout applies the manifests and Compose projects of a followed repository, and prunes what they no longer have.
// Nothing is written unless all of them can be read, and nothing is pruned unless all of them were applied.
func ApplyCheckout(ctx context.Context, a *client.App, node string, order *holonv1.GitOrder) (holonv1.GitOutcome, error) {
	run := &checkoutRun{app: a, node: node, order: order, earlier: map[string]*holonv1.GitObject{}, present: map[string]bool{}}
	run.filler = filler{values: order.Values, unset: map[string]bool{}}
	for i := range order.Applied {
		o := &order.Applied[i]
		run.earlier[state.GitMark(order.SourceUID, o.Resource, o.Namespace, o.Name)] = o
	}
	err := run.all(ctx)
	return run.outcome, err
}

func (run *checkoutRun) all(ctx context.Context) error {
	files, err := readCheckout(filepath.Join(run.order.Root, run.order.Path), run.order.Beside)
	if err != nil {
		return err
	}
	c, err := run.app.Connect()
	if err != nil {
		return err
	}
	if err := run.readVariables(ctx, c); err != nil {
		return err
	}
	docs, resources, err := run.parse(ctx, c, files)
	if err != nil {
		return err
	}
	if err := run.admitManifests(ctx, c, docs, resources); err != nil {
		return err
	}
	if err := run.projects(ctx, files.projects, true); err != nil {
		return err
	}
	switch {
	case len(run.present) == 0:
		return fmt.Errorf("there is no manifest or Compose file in %s", cmp.Or(run.order.Path, "the repository"))
	case len(run.present) > checkoutObjectsMax:
		return fmt.Errorf("there are more than %d objects; follow their directories one by one", checkoutObjectsMax)
	case run.order.Check:
		run.outcome.Marks = slices.Sorted(maps.Keys(run.present))
		return nil
	}
	clear(run.present) // a dry run knows no images, so it may name a project's objects differently
	if doubt := run.filler.doubt(); doubt != "" {
		run.app.Warn(doubt)
	}
	var failed error
	o := &Options{DryRun: "none", Validate: "strict"}
	for i, d := range docs {
		if _, _, err := run.write(ctx, c, o, resources[i], d.object); err != nil {
			run.app.PrintError(d.source + ": " + client.ErrorText(err))
			failed = term.ErrPrinted
		}
	}
	if err := cmp.Or(run.projects(ctx, files.projects, false), failed); err != nil {
		return err
	}
	for _, note := range files.notes { // last, since only the first few warnings are kept
		run.app.Warn(note)
	}
	run.outcome.Objects = int32(len(run.present))
	return run.prune(ctx, c)
}

// rankOf puts first what other objects need, because a repository's files are in no order.
func rankOf(d document) int {
	first := []string{"Role", "ClusterRole", "ServiceAccount", "ConfigMap", "Secret", "Namespace", definitionKind}
	return -slices.Index(first, d.object.GetKind())
}

// readVariables reads those of the source's Secret, as its account.
func (run *checkoutRun) readVariables(ctx context.Context, c *client.Client) error {
	namespace, name, named := strings.Cut(run.order.EnvSecret, "/")
	if !named {
		return nil
	}
	var secret corev1.Secret
	if err := c.Get(ctx, client.MustResource("secrets").Path(namespace, name), nil, &secret); err != nil {
		return fmt.Errorf("cannot read the variables: %s", client.ErrorText(err))
	}
	run.variables = map[string]string{}
	for variable, value := range secret.Data {
		run.variables[variable] = string(value)
	}
	return nil
}

// settle puts the manifests beside a Compose file into its project's namespace, unless they name one. It returns that namespace if it is needed.
func (run *checkoutRun) settle(ctx context.Context, c *client.Client, docs []document, project []compose.File) (needed []document) {
	if project == nil || run.order.Namespace != "" {
		return nil
	}
	namespace := compose.NamespaceOf(project, (&compose.Checkout{Variables: run.variables, Values: run.order.Values}).Environment(), ReadText)
	for _, d := range docs {
		if r, err := c.ResourceOf(ctx, d.object.GetAPIVersion(), d.object.GetKind()); err == nil && r.Namespaced && d.object.GetNamespace() == "" {
			d.object.SetNamespace(namespace)
			o := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": namespace}}}
			needed = []document{{source: d.source, object: o}}
		}
	}
	return needed
}

func (run *checkoutRun) parse(ctx context.Context, c *client.Client, files *checkoutFiles) (docs []document, resources []client.Resource, err error) {
	var namespaces []document
	for _, f := range files.manifests {
		more, err := parseManifest(f.name, f.data)
		if err != nil {
			return nil, nil, err
		}
		for _, d := range more {
			if err := run.filler.fill(d.object); err != nil {
				return nil, nil, fmt.Errorf("%s: %w", d.source, err)
			}
		}
		docs, namespaces = append(docs, more...), append(namespaces, run.settle(ctx, c, more, files.beside[f.name])...)
	}
	for _, n := range namespaces {
		if !slices.ContainsFunc(docs, func(d document) bool {
			return d.object.GetKind() == "Namespace" && d.object.GetName() == n.object.GetName()
		}) {
			docs = append(docs, n)
		}
	}
	slices.SortStableFunc(docs, func(a, b document) int { return rankOf(a) - rankOf(b) })
	if resources, err = resolve(ctx, c, docs); err != nil {
		return nil, nil, err
	}
	for i, d := range docs {
		mark := run.mark(resources[i], d.object)
		switch err := run.offLimits(d.object.GetAPIVersion(), d.object.GetKind(), d.object.GetNamespace(), d.object.GetName()); {
		case err != nil:
			return nil, nil, fmt.Errorf("%s: %w", d.source, err)
		case d.object.GetName() == "":
			return nil, nil, fmt.Errorf("%s: apply needs metadata.name", d.source)
		case run.present[mark]:
			return nil, nil, fmt.Errorf("%s: %s is in the repository twice", d.source, resources[i].Name(d.object.GetName()))
		}
		run.present[mark] = true
		run.noteImages(resources[i], d.object)
	}
	return docs, resources, validateStrict(docs, resources)
}

func (run *checkoutRun) mark(r client.Resource, o *unstructured.Unstructured) string {
	return state.GitMark(run.order.SourceUID, r.GroupResource(), o.GetNamespace(), o.GetName())
}

// marked notes that the commit has an object, and returns it with its mark.
func (run *checkoutRun) marked(r client.Resource, o *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	mark := run.mark(r, o)
	run.present[mark], o = true, o.DeepCopy()
	if metadata := fieldsOf(o.Object, "metadata"); metadata != nil && metadata["labels"] == nil {
		delete(metadata, "labels") // which charts leave as null
	}
	return o, unstructured.SetNestedField(o.Object, mark, "metadata", "labels", state.GitLabel)
}

// write applies one object. Apply only removes fields that the last-applied annotation lists. If two nodes applied different
// commits during a split, the merged object has fields from both but only one annotation, so we apply again against each
// earlier manifest to remove its leftover fields too.
func (run *checkoutRun) write(
	ctx context.Context, c *client.Client, o *Options, r client.Resource, obj *unstructured.Unstructured,
) (*unstructured.Unstructured, string, error) {
	obj, err := run.marked(r, obj)
	if err != nil {
		return nil, "", err
	}
	apply := clientSideApply(run.app)
	result, verb, err := apply(ctx, c, o, r, obj)
	earlier := run.earlier[run.mark(r, obj)]
	for i := 0; err == nil && earlier != nil && i < len(earlier.Lost); i++ {
		patch, _ := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": map[string]string{corev1.LastAppliedConfigAnnotation: earlier.Lost[i]}}})
		_, err = c.Do(ctx, client.Request{
			Method: http.MethodPatch, Path: r.Path(obj.GetNamespace(), obj.GetName()), Query: o.query(), ContentType: string(types.MergePatchType), Body: patch,
		})
		if err == nil {
			result, verb, err = apply(ctx, c, o, r, obj)
		}
	}
	return result, verb, err
}

// projects goes on after a project that fails.
func (run *checkoutRun) projects(ctx context.Context, projects [][]compose.File, dryRun bool) (failed error) {
	verbs := composeVerbs(run.app, &Options{DryRun: "none", Validate: "strict"}, run.write)
	apply, remove := verbs.Apply, verbs.Delete
	var file string             // of the project at hand
	from := map[string]string{} // the file of each project and of each object
	once := func(key, what string) error {
		if first := cmp.Or(from[key], file); first != file {
			return fmt.Errorf("%s: %s is in the repository twice, also in %s; give one project another name, or follow it into another namespace",
				file, what, first)
		}
		from[key] = file
		return nil
	}
	verbs.Apply = func(ctx context.Context, c *client.Client, item client.Item) (err error) {
		if err := run.offLimits(item.APIVersion(), item.Kind, item.Object.GetNamespace(), item.Object.GetName()); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		// Only a project's first up writes its record, so the next commit would seem to have removed it.
		if item.Kind != "ConfigMap" || !strings.HasPrefix(item.Object.GetName(), defaults.ProjectRecord("")) {
			item.Object, err = run.marked(item.Resource, item.Object)
		}
		if err == nil && item.Kind != "Namespace" {
			err = once(run.mark(item.Resource, item.Object), item.Name(item.Object.GetName()))
		}
		if err != nil {
			return err
		}
		if dryRun {
			run.noteImages(item.Resource, item.Object)
			return nil
		}
		return apply(ctx, c, item)
	}
	verbs.Delete = func(ctx context.Context, c *client.Client, item client.Item) error { // also what is replaced, not only what is pruned
		if o := run.earlier[run.mark(item.Resource, item.Object)]; o != nil && o.Owns != "" {
			return fmt.Errorf("%s is not replaced, because %s would go with it; delete it yourself", item.Name(o.Name), o.Owns)
		}
		return remove(ctx, c, item)
	}
	admit := func(namespace, project string, live []*unstructured.Unstructured) error {
		err := once(namespace+"/"+project, "the project "+project)
		for _, o := range live {
			err = cmp.Or(err, run.admit(file, client.MustResource(o.GetKind()), o))
		}
		return err
	}
	prunes := func(o *unstructured.Unstructured) bool {
		earlier := run.earlier[run.mark(client.MustResource(o.GetKind()), o)]
		return run.order.Prune && earlier != nil && earlier.Owns == ""
	}
	for _, files := range projects {
		file = files[0].Name
		checkout := compose.Checkout{
			Source: run.order.Source, Files: files, Node: run.node, Prunes: prunes, Admit: admit, Variables: run.variables, Values: run.order.Values,
		}
		err := compose.ApplyCheckout(ctx, run.app, verbs, checkout, dryRun)
		if err != nil && !errors.Is(err, term.ErrPrinted) {
			run.app.PrintError(client.ErrorText(err))
		}
		if err != nil {
			failed = term.ErrPrinted
		}
	}
	return failed
}

func (run *checkoutRun) prune(ctx context.Context, c *client.Client) (failed error) {
	for _, o := range run.order.Applied {
		mark := state.GitMark(run.order.SourceUID, o.Resource, o.Namespace, o.Name)
		if run.present[mark] || o.Lasts || run.offLimits(o.APIVersion, o.Kind, o.Namespace, o.Name) != nil {
			continue
		}
		if err := run.pruneOne(ctx, c, &o, mark); err != nil {
			run.app.PrintError(fmt.Sprintf("cannot prune %s %s: %s", o.Kind, o.Name, client.ErrorText(err)))
			failed = term.ErrPrinted
		}
	}
	return failed
}

func (run *checkoutRun) pruneOne(ctx context.Context, c *client.Client, o *holonv1.GitObject, mark string) error {
	r, err := c.ResourceOf(ctx, o.APIVersion, o.Kind)
	if err != nil {
		return err
	}
	name := strings.TrimPrefix(o.Namespace+"/"+r.Name(o.Name), "/")
	live, err := typed.Object(ctx, c, r.Path(o.Namespace, o.Name))
	if apierrors.IsNotFound(err) { // Compose has removed it
		run.outcome.Pruned = append(run.outcome.Pruned, name)
		return nil
	}
	if err != nil || live.GetLabels()[state.GitLabel] != mark || live.GetDeletionTimestamp() != nil {
		return err
	}
	switch policy, _, _ := unstructured.NestedString(live.Object, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted"); {
	case o.Owns != "":
		run.app.Warn(name + " is not pruned, because " + o.Owns + " would go with it; delete it yourself")
	case policy == "Delete":
		run.app.Warn(name + " is not pruned, because its claims would go with it; delete it yourself")
	case !run.order.Prune:
		run.outcome.Unpruned++
	default:
		if err := deleteObject(ctx, c, deleteOptions{grace: -1}, client.Item{Resource: r, Object: live}); err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		run.outcome.Pruned = append(run.outcome.Pruned, name)
	}
	return nil
}
