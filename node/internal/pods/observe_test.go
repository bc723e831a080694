package pods

import (
	"sync"
	"testing"
	"testing/synctest"
)

// Orders that end during a listing share the next one, and never the one that had begun before.
func TestLooksAreShared(t *testing.T) {
	for name, c := range map[string]struct {
		succeeds bool
		want     int
	}{"a good look serves all who waited": {true, 2}, "a failed one serves nobody": {false, 6}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, made, slow := newLooks(), 0, make(chan struct{})
				var callers sync.WaitGroup
				for range 6 {
					callers.Go(func() {
						l.take(func() bool {
							made++
							<-slow
							return c.succeeds
						})
					})
					synctest.Wait()
				}
				close(slow)
				callers.Wait()
				if made != c.want {
					t.Errorf("6 callers made %d looks, want %d", made, c.want)
				}
			})
		})
	}
}
