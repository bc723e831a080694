package testenv

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

const (
	// Patience is how long Eventually waits. It is far more than any wait takes, so that a busy machine fails no test.
	Patience = time.Minute

	pauseMin = 5 * time.Millisecond
	pauseMax = time.Second
)

// Eventually looks until look returns nil. After [Patience] it fails the test with what it saw last.
func Eventually(t testing.TB, what string, look func() error) {
	t.Helper()
	Within(t, Patience, what, look)
}

// Within is [Eventually] with another limit.
func Within(t testing.TB, limit time.Duration, what string, look func() error) {
	t.Helper()
	if err := Poll(context.Background(), limit, look); err != nil { // not t.Context, which has ended in a cleanup
		t.Fatalf("%s: %v", what, err)
	}
}

// Poll is [Within] for a caller that must not end the test. Its error wraps the last one of look.
func Poll(ctx context.Context, limit time.Duration, look func() error) error {
	began := time.Now()
	for {
		looked := time.Now()
		err := look()
		if err == nil {
			return nil
		}
		if looked.Sub(began) >= limit {
			return fmt.Errorf("not within %v; last seen: %w", limit, err)
		}
		// Many looks start programs, and would take a core from what they wait for. So a pause is twice as long as the look,
		// and it grows with the wait.
		select {
		case <-time.After(min(max(2*time.Since(looked), time.Since(began)/20, pauseMin), pauseMax)):
		case <-ctx.Done():
			return fmt.Errorf("%w; last seen: %w", context.Cause(ctx), err)
		}
	}
}

// Unless makes the result of a look from a condition: nil if it holds, and otherwise an error that shows what was seen.
func Unless(holds bool, seen ...any) error {
	if holds {
		return nil
	}
	if len(seen) == 0 {
		return errors.New("it is not so")
	}
	return fmt.Errorf("%+v", seen)
}
