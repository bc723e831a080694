package node

import (
	"context"

	"holon/crdt"
	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// templates implements api.TemplateKeeper: the core says which templates wait for webhooks, and the API asks those.
type templates struct {
	ask     func(context.Context, core.Op) (core.Ack, error)
	waiting chan []holonv1.Unadmitted // holds the newest list until it is taken
}

// offer is called by the committer alone.
func (t templates) offer(list []core.Unadmitted) {
	if list == nil {
		return
	}
	var next []holonv1.Unadmitted
	for _, u := range list {
		next = append(next, holonv1.Unadmitted{Key: object.APIKey(u.Key), UID: u.UID.String(), Of: u.Of, Template: u.Template})
	}
	select {
	case <-t.waiting:
	default:
	}
	t.waiting <- next
}

func (t templates) Unadmitted() <-chan []holonv1.Unadmitted { return t.waiting }

func (t templates) AdmitTemplate(ctx context.Context, v holonv1.TemplateVerdict) error {
	uid, err := crdt.ParseUID(v.UID)
	if err != nil {
		return err
	}
	about := core.Unadmitted{Key: state.MakeKey(v.Resource, v.Namespace, v.Name), UID: uid, Of: v.Of}
	_, err = t.ask(ctx, core.AdmitTemplate{Unadmitted: about, Refusal: v.Refusal, Admitted: v.Admitted, Skipped: v.Skipped})
	return err
}
