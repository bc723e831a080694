// Package gc is the garbage collector. It deletes objects whose finalizers or owners are gone, empties
// namespaces that are being deleted, and removes what deleted workloads leave behind.
package gc

import (
	"maps"
	"reflect"
	"slices"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/core/internal/catalog"
	"holon/node/core/internal/roster"
	"holon/node/core/internal/step"
)

// collectMax bounds how many objects one plan deletes or releases on account of one
// other. What they leave is planned again.
const collectMax = 256

// Collector knows the objects that are being deleted or have owners, of all kinds. They are few,
// whatever else is stored, so no change needs a scan.
type Collector struct {
	env      *step.Env
	roster   *roster.Roster
	statuses *roster.Statuses
	catalog  *catalog.Catalog

	lives      map[state.Key]life
	keys       map[crdt.UID]state.Key        // by the UID that they are planned under
	dependants map[string]map[state.Key]bool // by the UID of an owner, as it is spelt
	emptied    map[string]state.Key          // namespaces that are being deleted, by name
	kinds      *state.Registry               // by which they were last planned
	graves     graves
	derived    derivedOwners
}

// graves know which custom objects are deleted. Once their definition is gone, a dependant's reference no longer leads to their keys.
type graves struct {
	of   map[state.Key][]string
	dead map[string]bool // by UID; false: a live object has taken its place
}

func (g graves) read(key state.Key, rec *crdt.Record) {
	for _, uid := range g.of[key] {
		delete(g.dead, uid)
	}
	if delete(g.of, key); rec == nil {
		return
	}
	note := func(uid string, dead bool) { g.of[key], g.dead[uid] = append(g.of[key], uid), dead }
	for uid := range rec.Objects {
		if rec.Buried(uid) {
			note(uid.String(), true)
		}
	}
	if live := rec.Live(); live != nil {
		for _, former := range state.Names(live)[1:] {
			note(former, false)
		}
	}
}

// life is one of them.
type life struct {
	state.Life
	planned crdt.UID // under which UID
}

// New makes a collector that knows no objects.
func New(env *step.Env, ro *roster.Roster, cat *catalog.Catalog) *Collector {
	return &Collector{
		env: env, roster: ro, statuses: ro.Statuses, catalog: cat,
		lives: map[state.Key]life{}, keys: map[crdt.UID]state.Key{}, dependants: map[string]map[state.Key]bool{}, emptied: map[string]state.Key{},
		kinds: env.Kinds, graves: graves{map[state.Key][]string{}, map[string]bool{}},
		derived: derivedOwners{keys: map[string]state.Key{}, absent: map[string]step.Instant{}, gone: map[string]bool{}},
	}
}

// Life is the finalizers and owners of an object; zero unless it has owners or is being deleted.
func (c *Collector) Life(key state.Key) state.Life { return c.lives[key].Life }

// Owns reports whether anything names an object as its owner.
func (c *Collector) Owns(key state.Key) bool {
	return len(c.dependantsOf(c.env.Records.Record(key).Live())) > 0
}

// AddUIDs adds the UIDs for which Plan may have something to a set.
func (c *Collector) AddUIDs(set map[crdt.UID]bool) {
	for uid := range c.keys {
		set[uid] = true
	}
}

// Read takes any changed record, after the catalog has. It notes the objects to which the change
// matters: the object itself, its owners, and its namespace if that is being emptied.
func (c *Collector) Read(key state.Key, rec *crdt.Record) {
	if key.Internal() {
		return
	}
	if c.kinds != c.env.Kinds {
		c.kinds = c.env.Kinds
		for _, of := range step.SortedKeys(c.lives) {
			c.noteLife(of)
		}
	}
	if !state.Builtin().Of(key).Shown() {
		c.graves.read(key, rec)
		c.noteLife(state.DefinitionKey(key.Resource()))
	}
	before, was := c.lives[key]
	now := life{Life: state.LifeOf(rec.Live())}
	_, namespace, name := key.Split()
	if ns, ok := c.emptied[namespace]; ok && namespace != "" {
		c.noteLife(ns)
	}
	is := now.Deleting || len(now.Owners) > 0
	if !was && !is {
		return
	}
	c.forgetLife(key, &before)
	if is {
		if now.planned = c.catalog.UID(key); now.planned == (crdt.UID{}) {
			now.planned = now.UID
		}
		c.lives[key], c.keys[now.planned] = now, key
		c.env.Journal.NoteWorkload(step.WorkloadChanged, now.planned)
		for _, o := range now.Owners {
			step.SetIn(c.dependants, o.UID, key, true)
			c.noteOwner(o, namespace)
		}
	}
	if key.Resource() == state.Namespaces && now.Deleting {
		c.emptied[name] = key
	}
	for _, o := range slices.Concat(before.Owners, now.Owners) {
		if owner := c.env.Kinds.OwnerKey(o, namespace); c.lives[owner].Deleting {
			c.noteLife(owner)
		}
	}
}

func (c *Collector) forgetLife(key state.Key, before *life) {
	if c.keys[before.planned] == key {
		delete(c.keys, before.planned)
	}
	for _, o := range before.Owners {
		step.DeleteIn(c.dependants, o.UID, key)
	}
	if _, _, name := key.Split(); c.emptied[name] == key {
		delete(c.emptied, name)
	}
	delete(c.lives, key)
}

func (c *Collector) noteLife(key state.Key) {
	if l, ok := c.lives[key]; ok {
		c.env.Journal.NoteWorkload(step.WorkloadChanged, l.planned)
		c.env.Journal.NoteKey(step.ObjectChanged, key)
	}
}

// NoteDeaths notes the dependants of the objects that a change has deleted, by any of their UIDs.
func (c *Collector) NoteDeaths(before, after *crdt.Record) {
	if len(c.dependants) == 0 || !slices.ContainsFunc(slices.Collect(maps.Values(after.Objects)), func(o *crdt.Object) bool { return o.Dead != nil }) {
		return
	}
	names := map[string]bool{}
	for uid, o := range after.Objects {
		names[uid.String()] = o.Dead != nil
	}
	if before != nil {
		for uid, o := range before.Objects {
			if o.Dead == nil && after.Gone(uid) {
				for _, name := range state.Names(o) {
					names[name] = true
				}
			}
		}
	}
	for name, dead := range names {
		for of := range c.dependants[name] {
			if dead {
				c.noteLife(of)
			}
		}
	}
}

// Audit compares the indexes with the objects that they are made from.
func (c *Collector) Audit(say step.Say) {
	dependants := map[string]map[state.Key]bool{}
	for key, l := range c.lives {
		for _, o := range l.Owners {
			step.SetIn(dependants, o.UID, key, true)
		}
	}
	if !reflect.DeepEqual(dependants, c.dependants) {
		say("dependants are %v, kept is %v", dependants, c.dependants)
	}
	for uid, key := range c.keys {
		if c.lives[key].planned != uid {
			say("%s is listed under %s, and planned under %s", key, uid, c.lives[key].planned)
		}
	}
}
