// Package released has the rows of the features' routes that release 0.3.0 served through interfaces of package api. Programs
// with their own api.Backend implement those interfaces, so the server must be able to build these rows too, and it may not
// import a feature. A new route needs no interface: its row goes into the folder of its feature.
package released

import (
	"slices"

	"holon/node/internal/kube/route"
)

// Of lists the rows for the interfaces that a backend implements.
func Of(backend any) []route.Row {
	return slices.Concat(
		ifIt(backend, Volumes), ifIt(backend, Undeletion), ifIt(backend, Archives), ifIt(backend, Moves), ifIt(backend, Promotion),
		ifIt(backend, Conversions), ifIt(backend, Snapshot), ifIt(backend, Backups), ifIt(backend, Restores), ifIt(backend, Images),
		ifIt(backend, ImageFinding), ifIt(backend, ImageRemoval), ifIt(backend, DataKeys), ifIt(backend, Rotation),
		ifIt(backend, Usage), ifIt(backend, Receivers), ifIt(backend, Quorum),
	)
}

func ifIt[I any](backend any, rows func(I) []route.Row) []route.Row {
	if it, implements := backend.(I); implements {
		return rows(it)
	}
	return nil
}

const (
	ofClaim = "/{namespace}/{name}"
	typeTar = "application/x-tar"
)
