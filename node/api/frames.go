package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/cache"
	"holon/node/api/kinds"
)

const (
	// startBytes is how much of the state that a watch begins with is encoded in one turn.
	startBytes = 256 << 10
	// burstBytes is how much of a watcher's queue is gathered for one write: the size of a TLS record.
	burstBytes = 16 << 10
)

// look is all that the frame of a change depends on besides the change, for objects that
// are the same to everybody.
type look struct {
	kind    *kinds.Kind
	event   cache.ChangeType
	format  format
	include metav1.IncludeObjectPolicy
	header  bool
}

// frameWriter writes the events of one watch.
type frameWriter struct {
	s       *Server
	out     frameSink
	r       *http.Request
	kind    *kinds.Kind
	format  format
	include metav1.IncludeObjectPolicy
	rows    int // sent; only the first of a table comes with column headers
}

// changes sends what a change and those queued behind it mean to this watcher. Their frames are written together,
// because each write costs a deadline, a TLS record and a system call.
func (f *frameWriter) changes(sel *selector, first *cache.Change, queue <-chan *cache.Change) error {
	frame, failed := f.of(sel, *first)
	burst, size := [][]byte{frame}, len(frame)
	for waiting := len(queue); waiting > 0 && failed == nil && size < burstBytes; waiting-- {
		frame, failed = f.of(sel, *<-queue)
		burst, size = append(burst, frame), size+len(frame)
	}
	if len(burst) > 1 {
		frame = bytes.Join(burst, nil)
	}
	if size > 0 {
		if _, err := f.out.Write(frame); err != nil {
			return err
		}
	}
	if failed != nil {
		return f.fail(failed)
	}
	return nil
}

// fail tells the client why, so that it lists again.
func (f *frameWriter) fail(err error) error {
	return errors.Join(err, f.send("ERROR", statusOf(err)), f.out.Flush())
}

// start sends the changes that a watch begins with, which are all objects if it names no
// version: as much work as a list, so it waits for its turn as lists do.
func (f *frameWriter) start(sel *selector, changes []cache.Change) error {
	lists := f.s.small
	if len(changes) > smallMax {
		lists = f.s.large
	}
	for len(changes) > 0 {
		var data []byte
		var failed error
		if err := lists.turn(f.r.Context(), func() { data, changes, failed = f.some(sel, changes) }); err != nil {
			return err
		}
		if _, err := f.out.Write(data); err != nil {
			return err
		}
		if failed != nil {
			return f.fail(failed)
		}
	}
	return nil
}

// some encodes the first changes, and returns the rest of them.
func (f *frameWriter) some(sel *selector, changes []cache.Change) (data []byte, rest []cache.Change, err error) {
	for len(changes) > 0 && len(data) < startBytes {
		frame, err := f.of(sel, changes[0])
		if err != nil {
			return data, nil, err
		}
		data, changes = append(data, frame...), changes[1:]
	}
	return data, changes, nil
}

// of is the frame of a change: an object that begins to match is an addition for this
// watcher, one that ceases to match a deletion; nil: the change is nothing to it.
func (f *frameWriter) of(sel *selector, c cache.Change) ([]byte, error) {
	if f.kind.Face != nil {
		c.Object = f.kind.Shown(c.Object)
		if c.Prev != nil {
			prev := f.kind.Shown(*c.Prev)
			c.Prev = &prev
		}
	}
	matches, err := sel.judge(c.Object)
	matched := false
	if c.Prev != nil && err == nil {
		matched, err = sel.judge(*c.Prev)
	}
	if err != nil {
		return nil, err
	}
	kind, object := c.Type, c.Object
	switch {
	case c.Type == cache.Deleted && !matched, c.Type != cache.Deleted && !matches && !matched:
		return nil, nil
	case c.Type == cache.Modified && matches && !matched:
		kind = cache.Added
	case c.Type == cache.Modified && !matches:
		kind, object = cache.Deleted, *c.Prev
		object.RV = c.Object.RV
	}
	look := look{kind: f.kind, event: kind, format: f.format, include: f.include, header: f.rows == 0}
	var data []byte
	if f.kind.Sealed || f.kind.Custom != nil { // a conversion that has failed once must not fail for all who come later
		data, err = f.encode(look, object)
	} else {
		data, err = c.Frame(look, func() ([]byte, error) { return f.encode(look, object) })
	}
	if err != nil {
		return nil, err
	}
	f.rows++
	return data, nil
}

func (f *frameWriter) encode(l look, o cache.Object) ([]byte, error) {
	one := []cache.Object{o}
	if err := f.s.forms.reveal(f.kind, one, l.format, l.include); err != nil {
		return nil, err
	}
	o = one[0]
	if l.format == plainJSON {
		data, err := o.AppendJSON([]byte(`{"type":"` + l.event + `","object":`))
		return append(data, "}\n"...), err
	}
	body, err := shaped(f.kind, o, l.format, l.include, l.header)
	if err != nil {
		return nil, err
	}
	return f.frame(string(l.event), body)
}

// bookmark says where a watcher may resume; initial, that it has now seen the
// whole state that was there when it began.
func (f *frameWriter) bookmark(rv uint64, initial bool) error {
	meta := map[string]any{"resourceVersion": cache.FormatRV(rv), "creationTimestamp": nil}
	if initial {
		meta["annotations"] = map[string]any{metav1.InitialEventsAnnotationKey: "true"}
	}
	body := map[string]any{"kind": f.kind.Kind, "apiVersion": f.kind.GroupVersion().String(), "metadata": meta}
	switch f.format.shape {
	case asTable:
		body["kind"], body["apiVersion"] = "Table", metav1.SchemeGroupVersion.String()
		body["rows"], body["columnDefinitions"] = []any{}, []any{}
		if initial { // kubectl looks for the annotation in a row's object
			row := map[string]any{"kind": "PartialObjectMetadata", "apiVersion": metav1.SchemeGroupVersion.String(), "metadata": meta}
			body["rows"] = []any{map[string]any{"cells": []any{}, "object": row}}
		}
	case asMetadata:
		body["kind"], body["apiVersion"] = "PartialObjectMetadata", metav1.SchemeGroupVersion.String()
	}
	if err := f.send("BOOKMARK", body); err != nil {
		return err
	}
	return f.out.Flush()
}

func (f *frameWriter) send(kind string, object any) error {
	data, err := f.frame(kind, object)
	if err != nil {
		return err
	}
	_, err = f.out.Write(data)
	return err
}

func (f *frameWriter) frame(event string, object any) ([]byte, error) {
	if !f.format.protobuf {
		data, err := json.Marshal(struct {
			Type   string `json:"type"`
			Object any    `json:"object"`
		}{event, object})
		return append(data, '\n'), err
	}
	if status, ok := object.(metav1.Status); ok {
		return protobufFrame(event, &status)
	}
	obj, err := goObject(f.kind, object.(map[string]any), f.format)
	if err != nil {
		return nil, err
	}
	return protobufFrame(event, obj)
}
