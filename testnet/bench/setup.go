package main

import (
	"context"
	"time"
)

// Sizes of values: small ones where the row is about time, one of a usual
// ConfigMap where it is about bytes.
const (
	smallValue = 256
	largeValue = 1000
)

// drain is how long writes may take to become visible once the last was sent.
const drain = time.Minute

// withHolon runs body on a testnet of n nodes, with a client whose values have a size.
func (b *bench) withHolon(ctx context.Context, n, size int, body func(t *testnet, a *httpAPI) error) error {
	return b.withTestnet(ctx, n, func(t *testnet) error {
		a, err := newAPI(t, size)
		if err != nil {
			return err
		}
		defer a.close()
		return body(t, a)
	})
}
