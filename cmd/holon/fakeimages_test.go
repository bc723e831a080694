package main

import (
	"context"
	"strings"

	"holon/node/api/holonv1"
)

// RemoveImage knows one image, which is in use on n1. n2 fails to remove another.
func (f *fakeNode) RemoveImage(_ context.Context, r holonv1.ImageRemoval) (holonv1.ImageRemoved, error) {
	id, names := strings.Repeat("1b", 32), []string{r.Name}
	switch {
	case r.Name == "stuck:1":
		return holonv1.ImageRemoved{Items: []holonv1.ImageRemovedFrom{{Node: "n1", ID: id, Names: names}, {Node: "n2", ID: id, Error: "it is out of reach"}}}, nil
	case r.Name != "localhost/shop:1":
		return holonv1.ImageRemoved{}, holonv1.ErrNotFound
	case r.Node != "":
		return holonv1.ImageRemoved{Items: []holonv1.ImageRemovedFrom{{Node: r.Node, ID: id, Names: names}}}, nil
	case !r.Force:
		return holonv1.ImageRemoved{Objections: []string{"containers use it on n1"}, Silent: []string{"n3"}}, nil
	}
	return holonv1.ImageRemoved{Silent: []string{"n3"}, Items: []holonv1.ImageRemovedFrom{
		{Node: "n1", ID: id, Names: names, Stays: "containers use it"}, {Node: "n2", ID: id, Names: names}, {Node: "n4", ID: id, Names: names},
	}}, nil
}
