package api

import (
	"context"
	"io"
	"net/http"
	"sync"

	"k8s.io/apimachinery/pkg/util/httpstream/wsstream"

	"holon/node/api/holonv1"
)

// logsOverWebSocket sends a log as binary.k8s.io or base64.binary.k8s.io, as browsers ask for it. Those have no way to report
// an error, so a log that fails just ends.
func (h *streamHandlers) logsOverWebSocket(w http.ResponseWriter, r *http.Request, t *target, opts holonv1.LogOptions, limit int64) {
	ctx, cancel := context.WithCancel(r.Context())
	from, to := io.Pipe()
	var own sync.WaitGroup
	defer own.Wait()
	defer from.Close()
	defer cancel()
	own.Go(func() { _ = to.CloseWithError(h.backend.Logs(ctx, t.namespace, t.name, opts, to)) }) // which is always nil
	var log io.Reader = from
	if limit >= 0 {
		log = io.LimitReader(from, limit)
	}
	socket := wsstream.NewReader(log, true, wsstream.NewDefaultReaderProtocols())
	socket.SetIdleTimeout(execIdleMax)
	if err := socket.Copy(w, r); err != nil {
		h.log.Debug("log ended early", "pod", t.name, "err", err)
	}
}
