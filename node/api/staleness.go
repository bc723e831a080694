package api

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"holon/node/api/holonv1"
)

// StalenessHeader says, of an answer to a read, whose writes it may lack: the members
// that are out of reach and for how many seconds, as a list of RFC 9651, such as
// n3;s=12, n4;s=12. Without it everybody is in reach, and what was written elsewhere a
// moment ago is on its way.
const StalenessHeader = "Holon-Staleness"

// unheardMax bounds how many members are named; then how many more there are.
const unheardMax = 32

// Horizon is how far a node sees.
type Horizon interface {
	// ClusterTime is the time of day by the clocks of most members in reach; false: no
	// clock is known that was ever set.
	ClusterTime() (time.Time, bool)
	// Unheard lists the members that are out of reach, by name: what is read here may lack
	// what they have written since.
	Unheard() []holonv1.Unheard
}

func staleness(unheard []holonv1.Unheard) string {
	var list []string
	for _, u := range unheard[:min(len(unheard), unheardMax)] {
		list = append(list, fmt.Sprintf("%s;s=%d", u.Node, int(u.For.Seconds())))
	}
	if more := len(unheard) - len(list); more > 0 {
		list = append(list, fmt.Sprintf("more;n=%d", more))
	}
	return strings.Join(list, ", ")
}

// noteStaleness adds the header to the answer of a read.
func (s *Server) noteStaleness(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet {
		return
	}
	s.catchUp(w, r)
	if text := staleness(s.config.Backend.Unheard()); text != "" {
		w.Header().Set(StalenessHeader, text)
	}
}
