package typed

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
)

const pollInterval = 300 * time.Millisecond

// Await calls look until it is done or fails. If ctx ends first, it returns why.
func Await(ctx context.Context, look func() (done bool, err error)) error {
	return AwaitEvery(ctx, pollInterval, look)
}

// AwaitEvery is Await with another pause between the looks.
func AwaitEvery(ctx context.Context, pause time.Duration, look func() (done bool, err error)) error {
	for {
		if done, err := look(); done || err != nil {
			return client.TimeoutCause(ctx, err)
		}
		if err := Pause(ctx, pause); err != nil {
			return err
		}
	}
}

// Until calls look until it finds nothing missing. If ctx ends first, it returns what was missing last, and why.
func Until(ctx context.Context, pause time.Duration, look func() (missing error)) error {
	var missing error
	err := AwaitEvery(ctx, pause, func() (bool, error) {
		missing = look()
		return missing == nil, nil
	})
	return errors.Join(missing, err)
}

// AgainOnConflict repeats a read and a conditional write a few times, while others change the object in between.
func AgainOnConflict(ctx context.Context, change func() error) error {
	retries := 0
	return Await(ctx, func() (bool, error) {
		err := change()
		if (apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err)) && retries < client.MaxConflictRetries {
			retries++
			return false, nil
		}
		return true, err
	})
}

// Pause waits. If ctx ends first, it returns why.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
