package api

import (
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/crdt/state"
	operations "holon/internal/intent"
	"holon/node/api/cache"
)

// checkTurn refuses the write of a command that has lost its turn, as one on a laptop that has slept. The answer is no conflict,
// since a client would try that again.
func (s *Server) checkTurn(r *http.Request) error {
	header := r.Header.Get(operations.Header)
	if header == "" || r.Method == http.MethodGet {
		return nil
	}
	turn := operations.ParseTurn(header)
	if o, there := s.config.Cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: turn.Namespace, Name: turn.Record}); there {
		if record := operations.Read(o.Name, o.Value); record != nil && turn.Holder != "" && record.Holder.ID == turn.Holder {
			return nil
		}
	}
	return apierrors.NewResourceExpired(operations.ErrOvertaken.Error())
}
