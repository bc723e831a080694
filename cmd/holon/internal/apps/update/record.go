package update

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/internal/typed"
	"holon/crdt/state/defaults"
	"holon/internal/intent"
	"holon/node/api/holonv1"
)

// knownMax bounds the IDs that a pin remembers. Those that it forgets are the oldest, which would not end it anyway.
const knownMax = 32

var configMaps = client.MustResource("configmaps")

func encode(value any) string {
	text, _ := json.Marshal(value) // only plain types are passed
	return string(text)
}

// configMap is empty if there is none of that name.
func (s *session) configMap(ctx context.Context, name string) (*unstructured.Unstructured, error) {
	o, err := typed.Object(ctx, s.client, configMaps.Path(s.app.Namespace, name))
	if apierrors.IsNotFound(err) {
		return &unstructured.Unstructured{}, nil
	}
	return o, err
}

// operate calls do with the application's turn, provided that the way back and the images are still those of the plan.
func (s *session) operate(ctx context.Context, verb intent.Verb, steps []*step, do func(context.Context, *operation.Operation) error) error {
	return operation.Run(ctx, s.App, s.client, s.app.Name, verb, func(ctx context.Context, turn *operation.Operation) error {
		if _, err := s.knownRecord(ctx); err != nil {
			return err
		}
		now, err := apps.Find(ctx, s.client, s.app.Namespace+"/"+s.app.Name, false)
		if err != nil {
			return err
		}
		if !slices.Equal(now.Claims, s.app.Claims) || !slices.Equal(now.Workloads, s.app.Workloads) {
			return fmt.Errorf("%s has got other workloads or claims since this command made its plan, so nothing was changed; run it again", s.app.Name)
		}
		if err := s.vet(ctx, steps); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		return do(ctx, turn)
	})
}

// knownRecord fails unless the way back is still the one that this command knows.
func (s *session) knownRecord(ctx context.Context) (*unstructured.Unstructured, error) {
	o, err := s.configMap(ctx, holonv1.UpdateRecordOf(s.app.Name))
	if err == nil && encode(holonv1.ReadUpdateRecord(o.Object).Rollback) != encode(s.app.Rollback) {
		err = fmt.Errorf("another command has updated %s or rolled it back meanwhile; see 'holon apps %s'", s.app.Name, s.name)
	}
	return o, err
}

// replaceRollback stores or removes the way back, provided that it is still the one that this command knows.
func (s *session) replaceRollback(ctx context.Context, next *holonv1.Rollback) error {
	data := typed.Fields{holonv1.UpdateKeyApp: s.app.Name, holonv1.UpdateKeyRollback: nil}
	if next != nil {
		data[holonv1.UpdateKeyRollback] = encode(next)
	}
	err := typed.AgainOnConflict(ctx, func() error { // a check for new images writes there too
		o, err := s.knownRecord(ctx)
		if err != nil {
			return err
		}
		change := &unstructured.Unstructured{Object: typed.Fields{"data": data}}
		change.SetResourceVersion(o.GetResourceVersion())
		return typed.Upsert(ctx, s.client, configMaps, s.app.Namespace, holonv1.UpdateRecordOf(s.app.Name), change.Object)
	})
	if err != nil {
		return err
	}
	s.app.Rollback = next
	return nil
}

// advance stores another state of the same way back.
func (s *session) advance(ctx context.Context, state holonv1.RollbackState, stopped map[string]int64) error {
	next := *s.app.Rollback
	next.State, next.Stopped = state, stopped
	return s.replaceRollback(ctx, &next)
}

// pin tells the next `compose up` to leave the images as they are about to be.
func (s *session) pin(ctx context.Context, steps []*step, back bool) error {
	steps = slices.DeleteFunc(slices.Clone(steps), func(t *step) bool { return t.project() == "" })
	if len(steps) == 0 {
		return nil
	}
	name := defaults.ProjectRecord(steps[0].project())
	record, err := s.configMap(ctx, name)
	if err != nil {
		return err
	}
	pins := convert.PinsOf(record.GetAnnotations())
	for _, t := range steps {
		pins[t.Container] = nextPin(pins[t.Container], t, back)
	}
	change := typed.Fields{"metadata": typed.Fields{"annotations": typed.Fields{convert.PinsAnnotation: pins.String()}}}
	return typed.Upsert(ctx, s.client, configMaps, s.app.Namespace, name, change)
}

// nextPin takes what the file has from the earlier pin. Without one, that is what the workload has.
func nextPin(pin convert.Pin, t *step, back bool) convert.Pin {
	pin.Written, pin.Image, pin.RolledBack = cmp.Or(pin.Written, t.Image), t.target, back
	for _, id := range slices.Concat(t.Tagged, t.fetched.IDs) {
		if !slices.Contains(pin.Known, id) {
			pin.Known = append(pin.Known, id)
		}
	}
	pin.Known = pin.Known[max(len(pin.Known)-knownMax, 0):]
	return pin
}
