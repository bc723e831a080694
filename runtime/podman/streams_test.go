//go:build remote

package podman

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holon/runtime"
)

func TestTheLastSizeIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		large, right := runtime.Size{Width: 121, Height: 41}, runtime.Size{Width: 120, Height: 40}
		sizes := make(chan runtime.Size, 2)
		sizes <- large
		sizes <- right
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var sent []runtime.Size
		passSizes(ctx, sizes, func(_ context.Context, size runtime.Size) error {
			sent = append(sent, size)
			return nil
		})
		if want := slices.Repeat([]runtime.Size{right}, resizeSends); !slices.Equal(sent, want) {
			t.Errorf("sent %v, want %v", sent, want)
		}
	})
}
