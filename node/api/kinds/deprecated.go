package kinds

import "slices"

// All lists the built-in kinds, in the order of discovery.
//
// Deprecated: use [Registry.All].
var All = slices.Collect(builtin.All())

// Of finds a built-in kind by its group, version and plural.
//
// Deprecated: use [Registry.Of].
func Of(group, version, plural string) *Kind { return builtin.Of(group, version, plural) }

// Named finds a built-in kind as people spell it.
//
// Deprecated: use [Registry.Named].
func Named(name string) *Kind { return builtin.Named(name) }
