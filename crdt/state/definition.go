package state

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	runtimeschema "k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt"
	"holon/crdt/state/schema"
)

// Definition is what every node needs to know of a CustomResourceDefinition. Its schemas are for the API alone.
type Definition struct {
	Resource string // as in Key, which is also its name
	Born     crdt.Stamp
	Group    string
	Names    Naming
	Cluster  bool
	Storage  string // the version in which objects are stored
	Status   bool   // that version has the status subresource
}

// Naming is spec.names.
type Naming struct {
	Plural     string   `json:"plural"`
	Singular   string   `json:"singular"`
	ShortNames []string `json:"shortNames"`
	Kind       string   `json:"kind"`
	ListKind   string   `json:"listKind"`
}

// DefinitionKey is the key of the CustomResourceDefinition of a resource.
func DefinitionKey(resource string) Key { return MakeKey(Definitions, "", resource) }

// definitionSchema merges spec.conversion by field, since a CA injector writes there.
var definitionSchema = func() *schema.Type {
	type fields = map[string]*schema.Type
	one, names := &schema.Type{}, schema.NewStruct(nil).Opened()
	names.Whole = true
	client := schema.NewStruct(fields{"url": one, "service": one, "caBundle": one})
	webhook := schema.NewStruct(fields{"clientConfig": client, "conversionReviewVersions": one})
	return schema.NewResource(fields{"spec": schema.NewStruct(fields{
		"group": one, "names": names, "scope": one, "versions": one, "preserveUnknownFields": one,
		"conversion": schema.NewStruct(fields{"strategy": one, "webhook": webhook}),
	})})
}()

// DecodeDefinition reads a CustomResourceDefinition from its record; nil if it is gone.
func DecodeDefinition(key Key, rec *crdt.Record) (*Definition, error) {
	live := rec.Live()
	if live == nil {
		return nil, nil
	}
	_, _, name := key.Split()
	d := &Definition{Resource: name, Born: live.Birth.Stamp}
	var scope string
	var versions []struct {
		Name         string
		Storage      bool
		Subresources struct{ Status *struct{} }
	}
	into := map[string]any{"/spec/group": &d.Group, "/spec/names": &d.Names, "/spec/scope": &scope, "/spec/versions": &versions}
	if err := DecodeRegisters(key, live, into); err != nil {
		return nil, err
	}
	for _, v := range versions {
		if v.Storage {
			d.Storage, d.Status = v.Name, v.Subresources.Status != nil
		}
	}
	if d.Cluster = scope == "Cluster"; d.Storage == "" || d.Names.Kind == "" || name != d.Names.Plural+"."+d.Group || BuiltinGroup(d.Group) {
		return nil, fmt.Errorf("%s defines no kind that can be served", key)
	}
	return d, nil
}

// BuiltinGroup reports whether holon has kinds of its own in an API group.
func BuiltinGroup(group string) bool {
	return strings.HasSuffix(group, ".holon.dev") || slices.ContainsFunc(builtin.rows, func(k *Kind) bool {
		return runtimeschema.ParseGroupResource(k.Resource).Group == group
	})
}

// Kind is the row of the defined kind. It knows how metadata merges, and nothing of the rest.
func (d *Definition) Kind() *Kind {
	k := *anyCustom
	k.Resource, k.APIVersion, k.Kind, k.Cluster, k.Status = d.Resource, d.Group+"/"+d.Storage, d.Names.Kind, d.Cluster, d.Status
	return &k
}

// Holds reports whether a key has the kind's scope. One of the other scope is left from a Definition that has lost its name.
func (k *Kind) Holds(key Key) bool {
	_, namespace, _ := key.Split()
	return !k.Custom || k.Cluster == (namespace == "")
}

// Accepted sorts Definitions by age, and returns those whose names no older one of their group has. taken says, by resource, which
// name each of the others cannot have.
func Accepted(all []*Definition) (accepted []*Definition, taken map[string]string) {
	slices.SortFunc(all, func(a, b *Definition) int { return cmp.Or(a.Born.Compare(b.Born), cmp.Compare(a.Resource, b.Resource)) })
	taken = map[string]string{}
	type name struct{ group, word string }
	used := map[name]bool{}
	for _, d := range all {
		words := append([]string{d.Names.Plural, d.Names.Singular, d.Names.Kind, d.Names.ListKind}, d.Names.ShortNames...)
		if at := slices.IndexFunc(words, func(w string) bool { return w != "" && used[name{d.Group, w}] }); at >= 0 {
			taken[d.Resource] = words[at]
			continue
		}
		for _, w := range words {
			used[name{d.Group, w}] = true
		}
		accepted = append(accepted, d)
	}
	return accepted, taken
}

// WithDefinitions is the built-in set with the kinds of those Definitions that are Accepted.
func WithDefinitions(all []*Definition) (*Registry, error) {
	rows := slices.Clone(builtin.rows)
	accepted, _ := Accepted(all)
	for _, d := range accepted {
		rows = append(rows, d.Kind())
	}
	return NewRegistry(rows...)
}

// SeenPath is the hidden register of a Definition that is being deleted: the latest birth, by replica, among the objects that its
// deleter had. Only those go with it. Others were made on another side of a split, by somebody who still wanted them.
const SeenPath = "#seen"

// Seen is the value of SeenPath, by the hexadecimal IDs of replicas.
type Seen map[string]uint64

// SeenBy is what all who deleted a Definition had; nil if nobody has.
func SeenBy(definition *crdt.Object) (seen Seen) {
	g := definition.Registers[SeenPath]
	for _, w := range append([]crdt.Sibling{{Value: g.Value}}, g.Siblings...) {
		var one Seen
		if json.Unmarshal(w.Value, &one) != nil {
			continue
		}
		if seen == nil {
			seen = Seen{}
		}
		for replica, counter := range one {
			seen[replica] = max(seen[replica], counter)
		}
	}
	return seen
}

// Add notes an object.
func (s Seen) Add(o *crdt.Object) {
	replica := hex.EncodeToString(o.Birth.Dot.Replica[:])
	s[replica] = max(s[replica], o.Birth.Dot.Counter)
}

// Has reports whether an object is no younger than one that was noted.
func (s Seen) Has(o *crdt.Object) bool {
	return o.Birth.Dot.Counter <= s[hex.EncodeToString(o.Birth.Dot.Replica[:])]
}
