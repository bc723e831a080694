package step

import (
	"testing"
	"time"

	"holon/node/core/clock"
)

func TestAFailureIsATroubleWhileItLasts(t *testing.T) {
	e := &Env{Now: time.Hour, Clocks: clock.New("n0")}
	after := func(d time.Duration, want int) {
		t.Helper()
		if e.Now += d; len(e.Troubles()) != want {
			t.Fatalf("at %v the troubles are %v, want %d", e.Now, e.Troubles(), want)
		}
	}
	const pause = 30 * time.Second
	e.Failing("", "Once", pause, "")
	after(failurePatience, 0)
	after(pause, 0)
	for _, want := range []int{0, 0, 1} {
		e.Failing("", "Again", pause, "")
		after(pause, want)
	}
	after(failurePatience, 0)
	e.Failing("", "Stays", UntilMended, "")
	after(time.Second, 0)
	after(time.Hour, 1)
	e.Mended("", "Stays")
	after(0, 0)
}
