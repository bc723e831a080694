package api

import (
	"context"

	"holon/node/api/cache"
)

// Keys opens what is sealed.
type Keys interface {
	// Open makes the values of a sealed object readable. It fails with ErrSealed,
	// and then names the key that is missing and what to do.
	Open(o cache.Object) (cache.Object, error)
	// RotateDataKey makes a new data key for what is sealed from now on and returns
	// its ID.
	RotateDataKey(ctx context.Context) (string, error)
	// DataKeys lists the data keys that the cluster knows.
	DataKeys(ctx context.Context) ([]DataKeyInfo, error)
}

// DataKeyInfo describes a data key without the key.
type DataKeyInfo struct {
	ID string `json:"id"`
	// Newest: what is written from now on is sealed with this one.
	Newest bool `json:"newest,omitempty"`
	Here   bool `json:"here"` // this node has it
	// Lacking are the members that it was not wrapped for yet.
	Lacking []string `json:"lacking,omitempty"`
	// Sealed is how many Secrets of this node's store have a value under it.
	Sealed int `json:"sealed"`
}
