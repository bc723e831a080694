package audit

import (
	"path/filepath"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
	"holon/node/internal/shell/feature"
	"holon/node/internal/shell/peers"
)

const (
	dir      = "audit"
	protocol = "/holon/audit/1"
	// askTimeout leaves a small machine the time to read its whole record.
	askTimeout = 20 * time.Second
	// limitDefault is how many entries a query gets that does not say.
	limitDefault = 100
)

// Files names what the feature keeps in the data directory.
var Files = []string{dir}

// Parts are those of the feature.
type Parts struct {
	feature.Feature
	Log *Log
}

// Build makes them.
func Build(n *feature.Node) *Parts {
	now := func() time.Time {
		if t, known := n.ClusterTime(); known {
			return t
		}
		return time.Now()
	}
	l := newLog(filepath.Join(n.DataDir, dir), n.Name, now, n.Log)
	call := peers.Call[holonv1.AuditQuery, []holonv1.AuditEntry]{Protocol: protocol, Here: l.find, Timeout: askTimeout}
	call.Serve(n.Peers)
	list := func(c *route.Call, _ route.None) (all holonv1.AuditList, err error) {
		q, err := queryOf(c)
		if err != nil {
			return all, err
		}
		if all.Items, err = l.find(c.Context(), q); err != nil {
			return all, err
		}
		theirs, missing := call.AskOthers(c.Context(), n.Peers, q)
		return holonv1.AuditList{Items: newest(slices.Concat(append(theirs, all.Items)...), q.Limit), Missing: missing}, nil
	}
	return &Parts{Log: l, Feature: feature.Feature{
		Routes: []route.Row{{Method: "GET", Path: holonv1.AuditPath, Serve: route.JSON(list)}},
		Loops:  []feature.Loop{l.run},
	}}
}

func queryOf(c *route.Call) (q holonv1.AuditQuery, err error) {
	q = holonv1.AuditQuery{
		User: c.Query("user"), Resource: c.Query("resource"), Namespace: c.Query("namespace"), Name: c.Query("name"), Refused: c.Flag("refused"),
		Limit: limitDefault,
	}
	if text := c.Query("since"); text != "" {
		if q.Since, err = time.ParseDuration(text); err != nil || q.Since < 0 {
			return q, apierrors.NewBadRequest("since must be a duration such as 2h")
		}
	}
	if text := c.Query("limit"); text != "" {
		if q.Limit, err = strconv.Atoi(text); err != nil || q.Limit < 1 || q.Limit > holonv1.AuditLimitMax {
			return q, apierrors.NewBadRequest("the limit must be a number from 1 to " + strconv.Itoa(holonv1.AuditLimitMax))
		}
	}
	return q, nil
}
