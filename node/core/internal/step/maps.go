package step

import (
	"maps"
	"slices"
	"strings"

	"holon/crdt"
)

// SortedKeys lists the keys of a map in order, for loops whose order shows in the output.
func SortedKeys[M ~map[K]V, K ~string, V any](m M) []K {
	keys := make([]K, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, func(a, b K) int { return strings.Compare(string(a), string(b)) })
	return keys
}

// SortedUIDs is SortedKeys for UIDs.
func SortedUIDs[V any](m map[crdt.UID]V) []crdt.UID {
	return slices.SortedFunc(maps.Keys(m), crdt.UID.Compare)
}

// SetIn sets m[a][b], and makes the inner map if it is missing.
func SetIn[A, B comparable, V any](m map[A]map[B]V, a A, b B, v V) {
	if m[a] == nil {
		m[a] = map[B]V{}
	}
	m[a][b] = v
}

// DeleteIn deletes m[a][b], and the inner map if that leaves it empty.
func DeleteIn[A, B comparable, V any](m map[A]map[B]V, a A, b B) {
	delete(m[a], b)
	if len(m[a]) == 0 {
		delete(m, a)
	}
}

// Count is 1 for true and 0 for false.
func Count(is bool) int {
	if is {
		return 1
	}
	return 0
}
