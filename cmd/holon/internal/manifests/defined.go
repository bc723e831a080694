package manifests

import (
	"cmp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/cmd/holon/client"
	"holon/crdt/state"
)

const definitionKind = "CustomResourceDefinition"

// definitionsFirst lets one apply bring both a kind and its objects, in any order. A node serves the kind when it has answered.
func definitionsFirst(docs []document) {
	rank := func(d document) int { return -slices.Index([]string{definitionKind}, d.object.GetKind()) }
	slices.SortStableFunc(docs, func(a, b document) int { return rank(a) - rank(b) })
}

// definedBy has the kinds that some documents define, which no node may know yet.
func definedBy(docs []document) map[schema.GroupVersionKind]client.Resource {
	defined := map[schema.GroupVersionKind]client.Resource{}
	for _, d := range docs {
		var spec apiextensionsv1.CustomResourceDefinitionSpec
		if d.object.GetKind() != definitionKind || state.Convert(d.object.Object["spec"], &spec) != nil { // the node says what is wrong with it
			continue
		}
		for i := range spec.Versions {
			names, version := &spec.Names, spec.Versions[i].Name
			defined[schema.GroupVersionKind{Group: spec.Group, Version: version, Kind: names.Kind}] = client.Resource{
				Group: spec.Group, Version: version, Kind: names.Kind, Plural: names.Plural, Singular: cmp.Or(names.Singular, strings.ToLower(names.Kind)),
				Namespaced: spec.Scope == apiextensionsv1.NamespaceScoped,
			}
		}
	}
	return defined
}
