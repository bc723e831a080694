package kinds

import (
	"cmp"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/fields"
)

// eventKind and eventsKind are the two faces of Events: core/v1's, as which they are kept, and
// that of events.k8s.io/v1.
var (
	eventKind = served(state.Events, Kind{
		Verbs: allVerbs, Asked: true,
		Make:     func() runtime.Object { return &corev1.Event{} },
		Fields:   fields.Event,
		Validate: on(eventErrors),
		Selectable: []string{
			"involvedObject.kind", "involvedObject.namespace", "involvedObject.name", "involvedObject.uid",
			"involvedObject.apiVersion", "involvedObject.resourceVersion", "involvedObject.fieldPath",
			"reason", "reportingComponent", "source", "type",
		},
		columns: eventColumns, row: row(eventRow),
	})
	eventsKind = &Kind{
		GroupVersionKind: schema.GroupVersionKind{Group: eventsv1.GroupName, Version: "v1", Kind: "Event"},
		Plural:           "events", Singular: "event", Short: []string{"ev"},
		Namespaced: true, Verbs: allVerbs, Asked: true,
		Stored:         eventKind.Stored,
		Face:           &face{show: asNewEvent, Store: asCoreEvent},
		Make:           func() runtime.Object { return &eventsv1.Event{} },
		Fields:         fields.NewEvent,
		Validate:       on(func(e *eventsv1.Event) field.ErrorList { return eventErrors(coreEvent(e)) }),
		ValidateCreate: on(newEventErrors), ValidateUpdate: onUpdate(newEventUpdate),
		Selectable: []string{
			"regarding.kind", "regarding.namespace", "regarding.name", "regarding.uid", "regarding.apiVersion",
			"regarding.resourceVersion", "regarding.fieldPath", "reason", "reportingController", "source", "type",
		},
		columns: eventColumns, row: row(func(e *eventsv1.Event) []any { return eventRow(coreEvent(e)) }),
	}
)

// face shows objects of another kind as ones of this, and takes them back.
type face struct {
	show  func(map[string]any) map[string]any
	Store func(map[string]any) (map[string]any, error)
}

// Shown is a stored object as one of this kind.
func (k *Kind) Shown(o cache.Object) cache.Object {
	if k.Face != nil && o.Source != nil {
		o.Source = faced{o.Source, k.Face.show}
	}
	return o
}

type faced struct {
	cache.Source
	show func(map[string]any) map[string]any
}

// Value implements Source.
func (f faced) Value(k cache.Key) map[string]any { return f.show(f.Source.Value(k)) }

// renamed are the fields of an Event that events.k8s.io calls otherwise than core.
var renamed = map[string]string{
	"involvedObject": "regarding", "message": "note", "reportingComponent": "reportingController", "source": "deprecatedSource",
	"firstTimestamp": "deprecatedFirstTimestamp", "lastTimestamp": "deprecatedLastTimestamp", "count": "deprecatedCount",
}

// asNewEvent shows an Event of core as one of events.k8s.io. That one always has an eventTime,
// which clients insist on; an older one began when it was first seen.
func asNewEvent(value map[string]any) map[string]any {
	out := maps.Clone(value)
	for from, to := range renamed {
		if v, there := out[from]; there {
			out[to] = v
			delete(out, from)
		}
	}
	out["apiVersion"] = eventsv1.SchemeGroupVersion.String()
	if out["eventTime"] == nil {
		first, _ := value["firstTimestamp"].(string)
		if t, err := time.Parse(time.RFC3339, cmp.Or(first, cache.MetaString(value, "creationTimestamp"))); err == nil {
			out["eventTime"] = t.UTC().Format(metav1.RFC3339Micro)
		}
	}
	return out
}

func asCoreEvent(value map[string]any) (map[string]any, error) {
	e := &eventsv1.Event{}
	if err := IntoGo(value, e); err != nil {
		return nil, err
	}
	return ToMap(coreEvent(e))
}

func coreEvent(e *eventsv1.Event) *corev1.Event {
	out := &corev1.Event{
		TypeMeta: e.TypeMeta, ObjectMeta: e.ObjectMeta, InvolvedObject: e.Regarding, Reason: e.Reason, Message: e.Note, Source: e.DeprecatedSource,
		FirstTimestamp: e.DeprecatedFirstTimestamp, LastTimestamp: e.DeprecatedLastTimestamp, Count: e.DeprecatedCount, Type: e.Type,
		EventTime: e.EventTime, Action: e.Action, Related: e.Related, ReportingController: e.ReportingController, ReportingInstance: e.ReportingInstance,
	}
	if e.EventTime.Time.Equal(e.DeprecatedFirstTimestamp.Time) { // see asNewEvent
		out.EventTime = metav1.MicroTime{}
	}
	if e.Series != nil {
		out.Series = &corev1.EventSeries{Count: e.Series.Count, LastObservedTime: e.Series.LastObservedTime}
	}
	return out
}
