package git

import (
	"context"
	"fmt"
	"io"
	"time"
)

// traces make git copy what it sends and receives to the descriptor 3: packets and packs over any transport, and over HTTP also
// what git buffers before it parses it. git has no timeout of its own that would cover SSH and git://.
var traces = []string{"GIT_TRACE_PACKET=3", "GIT_TRACE_PACKFILE=3", "GIT_TRACE_CURL=3"}

// watch discards a trace until it ends, and cancels if nothing comes for as long as patience.
func watch(trace io.Reader, patience time.Duration, cancel context.CancelCauseFunc) {
	stalled := time.AfterFunc(patience, func() { cancel(fmt.Errorf("the server did not answer, or git made no progress, for %v", patience)) })
	defer stalled.Stop()
	for buffer := make([]byte, 32<<10); ; stalled.Reset(patience) {
		if _, err := trace.Read(buffer); err != nil {
			return
		}
	}
}
