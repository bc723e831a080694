package api

import (
	"context"

	"holon/node/api/cache"
	"holon/node/api/holonv1"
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
	DataKeys(ctx context.Context) ([]holonv1.DataKeyInfo, error)
}
