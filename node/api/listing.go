package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	goruntime "runtime"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/route"
)

const (
	// partBytes is how much of a list is encoded in one go, and held until it is written.
	partBytes = 4 << 20
	// pieceBytes is how much of it is written before somebody else may have the processor.
	pieceBytes = 64 << 10
)

// form is what the answer to a list depends on besides what it lists.
type form struct {
	format
	include metav1.IncludeObjectPolicy
	pretty  bool
}

func formOf(r *http.Request, k *kinds.Kind) (form, error) {
	f, err := negotiate(r, inProtobuf(k.Make()))
	return form{format: f, include: includeObject(r), pretty: route.IsTrue(r, "pretty")}, err
}

// listing is a collection to answer with.
type listing struct {
	kind    *kinds.Kind
	form    form
	objects []cache.Object
	meta    metav1.ListMeta
}

// part encodes what comes from an object on, and says with which the next part begins; 0:
// this is the last one. Plain JSON, which is what large lists are asked for in, comes in
// many parts, so that such a list is never in memory a second time.
func (l *listing) part(from int) (data []byte, next int, err error) {
	item, listKind, apiVersion := cache.Object.WithVersion, l.kind.ListKind(), l.kind.GroupVersion().String()
	if l.form.shape == asMetadata {
		item, listKind, apiVersion = kinds.Partial, "PartialObjectMetadataList", metav1.SchemeGroupVersion.String()
	}
	switch {
	case l.form.shape == asTable:
		table, err := kinds.Table(l.kind, l.objects, l.meta, l.form.include, true)
		if err != nil {
			return nil, 0, err
		}
		data, err = l.form.marshal(l.form.pretty, table)
		return data, 0, err
	case l.form.protobuf:
		list, err := goList(l.kind, l.objects, l.meta, l.form.format)
		if err != nil {
			return nil, 0, err
		}
		data, err = encodeProtobuf(list)
		return data, 0, err
	case l.form.yaml, l.form.pretty:
		items := make([]any, len(l.objects))
		for i, o := range l.objects {
			items[i] = item(o)
		}
		data, err = l.form.marshal(l.form.pretty, map[string]any{
			"kind": listKind, "apiVersion": apiVersion, "metadata": l.meta, "items": items,
		})
		return data, 0, err
	}
	var out bytes.Buffer
	if from == 0 {
		head, err := json.Marshal(l.meta)
		if err != nil {
			return nil, 0, err
		}
		fmt.Fprintf(&out, `{"kind":%q,"apiVersion":%q,"metadata":%s,"items":[`, listKind, apiVersion, head)
	}
	for i, o := range l.objects[from:] {
		if out.Len() >= partBytes {
			return out.Bytes(), from + i, nil
		}
		if from+i > 0 {
			out.WriteByte(',')
		}
		if l.form.format == plainJSON {
			data, err = o.AppendJSON(data[:0])
		} else {
			data, err = json.Marshal(item(o))
		}
		if err != nil {
			return nil, 0, err
		}
		out.Write(data)
	}
	out.WriteString("]}\n")
	return out.Bytes(), 0, nil
}

// send answers with a list whose parts are made by part.
func (f form) send(w http.ResponseWriter, part func(from int) (data []byte, next int, err error)) error {
	data, next, err := part(0)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", f.contentType())
	w.WriteHeader(http.StatusOK)
	for writeFairly(w, data) && next != 0 {
		if data, next, err = part(next); err != nil {
			panic(http.ErrAbortHandler) // half a list must not look like a whole one
		}
	}
	return nil
}

// writeFairly reports whether the client is still there. To encrypt for a hundred fast
// clients keeps all cores busy, too, and who waits for one waits for a piece of each of
// them: so the pieces are small.
func writeFairly(w http.ResponseWriter, data []byte) bool {
	for piece := range slices.Chunk(data, pieceBytes) {
		if _, err := w.Write(piece); err != nil {
			return false
		}
		goruntime.Gosched()
	}
	return true
}
