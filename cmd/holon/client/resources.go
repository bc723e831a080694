package client

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/kinds"
)

// Resource is one kind of object and how its names are spelled.
type Resource struct {
	Group, Version   string
	Plural, Singular string
	Kind             string
	Short            []string
	Namespaced       bool
}

// builtin are the kinds that this holon knows. Others are asked of the server.
var builtin = func() (list []Resource) {
	for k := range state.Builtin().All() {
		if !k.Shown() {
			continue
		}
		gv, err := schema.ParseGroupVersion(k.APIVersion)
		if err != nil {
			panic(err) // a row of the table is wrong
		}
		r := Resource{Group: gv.Group, Version: gv.Version, Plural: k.Plural(), Singular: k.Singular(), Kind: k.Kind, Namespaced: !k.Cluster}
		if k.Short != "" {
			r.Short = []string{k.Short}
		}
		list = append(list, r)
	}
	return list
}()

// allKinds is what `get all` means, as it does to kubectl.
var allKinds = func() (plurals []string) {
	for k := range state.Builtin().All() {
		if k.All {
			plurals = append(plurals, k.Plural())
		}
	}
	return plurals
}()

// NewObject is an object of the kind's Go type; nil if only the server knows the kind: then it is
// merged as plain JSON.
func (r Resource) NewObject() runtime.Object {
	return kinds.NewObject(schema.GroupVersionKind{Group: r.Group, Version: r.Version, Kind: r.Kind})
}

// GroupResource is the plural with its group: "deployments.apps", "pods".
func (r Resource) GroupResource() string { return withGroup(r.Plural, r.Group) }

// Name is how an object is named in output: "deployment.apps/web".
func (r Resource) Name(object string) string { return withGroup(r.Singular, r.Group) + "/" + object }

func withGroup(s, group string) string {
	if group == "" {
		return s
	}
	return s + "." + group
}

func (r Resource) APIVersion() string {
	return schema.GroupVersion{Group: r.Group, Version: r.Version}.String()
}

// Path is the URL path of an object, or of the collection if name is empty, or
// of all namespaces if namespace is empty as well.
func (r Resource) Path(namespace, name string) string {
	p := "/apis/" + r.Group + "/" + r.Version
	if r.Group == "" {
		p = "/api/" + r.Version
	}
	if r.Namespaced && namespace != "" {
		p += "/namespaces/" + url.PathEscape(namespace)
	}
	p += "/" + r.Plural
	if name != "" {
		p += "/" + url.PathEscape(name)
	}
	return p
}

// matches says whether word names the resource: "po", "Pod", "deployments.apps",
// "deployment.v1.apps".
func (r Resource) matches(word string) bool {
	head, group, dotted := strings.Cut(strings.ToLower(word), ".")
	if head != r.Plural && head != r.Singular && head != strings.ToLower(r.Kind) && !slices.Contains(r.Short, head) {
		return false
	}
	return !dotted || group == r.Group || group == r.Version+"."+r.Group || (r.Group == "" && group == r.Version)
}

func builtinResource(word string) (Resource, bool) {
	for _, r := range builtin {
		if r.matches(word) {
			return r, true
		}
	}
	return Resource{}, false
}

// MustResource is for the kinds that this program itself names.
func MustResource(word string) Resource {
	r, ok := builtinResource(word)
	if !ok {
		panic("not a builtin kind: " + word)
	}
	return r
}

// findResource resolves a word that the user typed.
func (c *Client) findResource(ctx context.Context, word string) (Resource, error) {
	if r, ok := builtinResource(word); ok {
		return r, nil
	}
	served, err := c.discover(ctx)
	if err != nil {
		return Resource{}, err
	}
	var known []string
	for _, r := range served {
		if r.matches(word) {
			return r.Resource, nil
		}
		known = append(known, append(r.Short, r.Plural, r.Singular)...)
	}
	for _, r := range builtin {
		known = append(known, append(r.Short, r.Plural, r.Singular)...)
	}
	return Resource{}, term.Usagef("unknown kind %q%s", word, term.Suggest(strings.ToLower(word), known))
}

// ResourceOf resolves the apiVersion and kind of a manifest.
func (c *Client) ResourceOf(ctx context.Context, apiVersion, kind string) (Resource, error) {
	match := func(r Resource) bool { return r.APIVersion() == apiVersion && r.Kind == kind }
	if i := slices.IndexFunc(builtin, match); i >= 0 {
		return builtin[i], nil
	}
	gv, err := schema.ParseGroupVersion(apiVersion)
	if err != nil {
		return Resource{}, fmt.Errorf("apiVersion %q is not GROUP/VERSION", apiVersion)
	}
	served, err := c.discoverVersion(ctx, gv)
	if err != nil && !apierrors.IsNotFound(err) {
		return Resource{}, err
	}
	if i := slices.IndexFunc(served, func(r discovered) bool { return match(r.Resource) }); i >= 0 {
		r := served[i]
		if r.refused { // said before anything is sent
			return r.Resource, c.Get(ctx, r.Path(metav1.NamespaceDefault, "-"), nil, &metav1.PartialObjectMetadata{})
		}
		return r.Resource, nil
	}
	for _, r := range builtin {
		if strings.EqualFold(r.Kind, kind) {
			return Resource{}, fmt.Errorf("kind %q in apiVersion %q is unknown, did you mean %s of %s?", kind, apiVersion, r.Kind, r.APIVersion())
		}
	}
	return Resource{}, fmt.Errorf("kind %q in apiVersion %q is not served by %s; if it is an operator's, apply its CustomResourceDefinition first", kind, apiVersion, c.Server)
}

// discovered is a kind that the server knows; a refused one by name only, and who asks
// for it is told in words why there is none.
type discovered struct {
	Resource
	refused bool
}

// discover asks the server for every kind it knows.
func (c *Client) discover(ctx context.Context) ([]discovered, error) {
	var groups metav1.APIGroupList
	if err := c.Get(ctx, "/apis", nil, &groups); err != nil {
		return nil, err
	}
	versions := []schema.GroupVersion{{Version: "v1"}}
	for _, g := range groups.Groups {
		for _, v := range g.Versions { // the preferred one is the first
			versions = append(versions, schema.GroupVersion{Group: g.Name, Version: v.Version})
		}
	}
	var all []discovered
	for _, gv := range versions {
		some, err := c.discoverVersion(ctx, gv)
		if err != nil && !apierrors.IsNotFound(err) { // its last kind has just been deleted
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func (c *Client) discoverVersion(ctx context.Context, gv schema.GroupVersion) (all []discovered, err error) {
	if gv.Version == "" {
		return nil, nil
	}
	var list metav1.APIResourceList
	if err := c.Get(ctx, strings.TrimSuffix(Resource{Group: gv.Group, Version: gv.Version}.Path("", ""), "/"), nil, &list); err != nil {
		return nil, err
	}
	for _, r := range list.APIResources {
		if strings.Contains(r.Name, "/") {
			continue // a subresource
		}
		all = append(all, discovered{Resource{
			Group: gv.Group, Version: gv.Version, Plural: r.Name, Singular: cmp.Or(r.SingularName, strings.ToLower(r.Kind)),
			Kind: r.Kind, Short: r.ShortNames, Namespaced: r.Namespaced,
		}, len(r.Verbs) == 0})
	}
	return all, nil
}
