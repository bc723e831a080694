package api

import (
	"fmt"
	"mime"
	"net/http"
	"reflect"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	kjson "sigs.k8s.io/json"

	"holon/node/api/encoding"
	"holon/node/api/kinds"
)

const (
	typeJSON     = "application/json"
	typeYAML     = "application/yaml"
	typeProtobuf = "application/vnd.kubernetes.protobuf"
)

// decoders by content type. JSON and YAML are strict: the object is decoded all
// the same, and what was unknown or doubled comes back as a strict error.
var decoders = map[string]runtime.Decoder{
	typeJSON:     json.NewSerializerWithOptions(json.DefaultMetaFactory, kinds.Scheme, kinds.Scheme, json.SerializerOptions{Strict: true}),
	typeYAML:     json.NewSerializerWithOptions(json.DefaultMetaFactory, kinds.Scheme, kinds.Scheme, json.SerializerOptions{Strict: true, Yaml: true}),
	typeProtobuf: protobuf.NewSerializer(kinds.Scheme, kinds.Scheme),
}

// mediaType is a request's content type without parameters; JSON if it says nothing.
func mediaType(r *http.Request) (string, error) {
	value := r.Header.Get("Content-Type")
	if value == "" || value == typeJSON {
		return typeJSON, nil
	}
	media, _, err := mime.ParseMediaType(value)
	if err != nil {
		return "", apierrors.NewBadRequest(fmt.Sprintf("Content-Type %q: %v", value, err))
	}
	return media, nil
}

// decode reads one object of a known kind into obj and lists what strict
// decoding found: unknown and doubled fields with their paths.
func decode(r *http.Request, body []byte, gvk schema.GroupVersionKind, obj runtime.Object) (strict []string, err error) {
	media, err := mediaType(r)
	if err != nil {
		return nil, err
	}
	if media == typeJSON && decodeFlawless(body, gvk, obj) {
		return nil, nil
	}
	decoder, ok := decoders[media]
	if !ok {
		return nil, unsupportedMedia(media, typeJSON, typeYAML, typeProtobuf)
	}
	if _, untyped := obj.(runtime.Unstructured); untyped && media == typeProtobuf {
		return nil, unsupportedMedia(media, typeJSON, typeYAML)
	}
	_, actual, err := decoder.Decode(body, &gvk, obj)
	if strictErr, ok := runtime.AsStrictDecodingError(err); ok {
		for _, e := range strictErr.Errors() {
			strict = append(strict, e.Error())
		}
		err = nil
	}
	if err != nil {
		return nil, apierrors.NewBadRequest(fmt.Sprintf(
			"the body cannot be read as a %s of %s: %v", gvk.Kind, gvk.GroupVersion(), err))
	}
	if actual != nil && *actual != gvk {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the body is a %s of %s, but this path is for a %s of %s",
			actual.Kind, actual.GroupVersion(), gvk.Kind, gvk.GroupVersion()))
	}
	if media == typeProtobuf {
		if err := encoding.Object(obj); err != nil {
			return nil, err
		}
	}
	obj.GetObjectKind().SetGroupVersionKind(gvk)
	return strict, nil
}

// decodeFlawless reads JSON in one pass, where the serializer takes another to find the kind. If there is anything to
// say about the body, it leaves obj empty and the words to the serializer.
func decodeFlawless(body []byte, gvk schema.GroupVersionKind, obj runtime.Object) bool {
	strict, err := kjson.UnmarshalStrict(body, obj)
	if err != nil || len(strict) > 0 || obj.GetObjectKind().GroupVersionKind() != gvk {
		reflect.ValueOf(obj).Elem().SetZero()
		return false
	}
	obj.GetObjectKind().SetGroupVersionKind(gvk) // "/v1" is "v1"
	return true
}

func unsupportedMedia(got string, supported ...string) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: http.StatusUnsupportedMediaType, Reason: metav1.StatusReasonUnsupportedMediaType,
		Message: fmt.Sprintf("the body of the request was in an unknown format - accepted media types include: %s (got %q)",
			strings.Join(supported, ", "), got),
	}}
}
