// Package typed gives commands the verbs of the API, with Go values in and out, and one way to wait. It lies above package client,
// whose names are released.
package typed

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
)

// Fields are a part of an object, as in a merge patch, where nil removes a key.
type Fields = map[string]any

// An Option changes how a write is made.
type Option func(*client.Request)

// DryRun has the node only judge the write, if on is set.
func DryRun(on bool) Option {
	return func(r *client.Request) {
		if on {
			r.Query = url.Values{"dryRun": {metav1.DryRunAll}}
		}
	}
}

// As is for a patch that is no merge patch.
func As(kind types.PatchType) Option {
	return func(r *client.Request) { r.ContentType = string(kind) }
}

// Get reads what is at a path.
func Get[T any](ctx context.Context, c *client.Client, path string) (*T, error) {
	value := new(T)
	if err := c.Get(ctx, path, nil, value); err != nil {
		return nil, err
	}
	return value, nil
}

// Find is Get that returns nil if there is nothing.
func Find[T any](ctx context.Context, c *client.Client, path string) (*T, error) {
	value, err := Get[T](ctx, c, path)
	return value, unlessAbsent(err)
}

// Object reads one of any kind.
func Object(ctx context.Context, c *client.Client, path string) (*unstructured.Unstructured, error) {
	return c.DoObject(ctx, client.Request{Path: path})
}

// Create adds an object to the collection at a path.
func Create(ctx context.Context, c *client.Client, path string, object any, options ...Option) error {
	return send(ctx, c, client.Request{Method: http.MethodPost, Path: path}, object, options)
}

// Replace writes the whole object at a path.
func Replace(ctx context.Context, c *client.Client, path string, object any) error {
	return send(ctx, c, client.Request{Method: http.MethodPut, Path: path}, object, nil)
}

// Patch merges a change into the object at a path.
func Patch(ctx context.Context, c *client.Client, path string, change any, options ...Option) error {
	return send(ctx, c, client.Request{Method: http.MethodPatch, Path: path, ContentType: string(types.MergePatchType)}, change, options)
}

// Resize sets the request of storage of the claim at a path.
func Resize(ctx context.Context, c *client.Client, path, size string, options ...Option) error {
	return Patch(ctx, c, path, Fields{"spec": Fields{"resources": Fields{"requests": Fields{"storage": size}}}}, options...)
}

// Annotate changes annotations of the object at a path. An empty value removes one.
func Annotate(ctx context.Context, c *client.Client, path string, annotations map[string]string) error {
	return Patch(ctx, c, path, Fields{"metadata": Fields{"annotations": Nullable(annotations)}})
}

// Nullable turns empty values into nil.
func Nullable(texts map[string]string) Fields {
	values := Fields{}
	for key, text := range texts {
		values[key] = text
		if text == "" {
			values[key] = nil
		}
	}
	return values
}

// Upsert merges a change into an object, or creates that from it. Unlike apply, it keeps no copy in an annotation.
func Upsert(ctx context.Context, c *client.Client, r client.Resource, namespace, name string, change Fields) error {
	if err := Patch(ctx, c, r.Path(namespace, name), change); !apierrors.IsNotFound(err) {
		return err
	}
	object := &unstructured.Unstructured{Object: withoutNil(change)}
	object.SetAPIVersion(r.APIVersion())
	object.SetKind(r.Kind)
	object.SetName(name)
	return Create(ctx, c, r.Path(namespace, ""), object)
}

func withoutNil(change Fields) Fields {
	kept := Fields{}
	for key, value := range change {
		if inner, nests := value.(Fields); nests {
			kept[key] = withoutNil(inner)
		} else if value != nil {
			kept[key] = value
		}
	}
	return kept
}

// Delete deletes what is at a path.
func Delete(ctx context.Context, c *client.Client, path string) error {
	_, err := c.Do(ctx, client.Request{Method: http.MethodDelete, Path: path})
	return err
}

// DeleteIfThere is Delete for something that may be gone already.
func DeleteIfThere(ctx context.Context, c *client.Client, path string) error {
	return unlessAbsent(Delete(ctx, c, path))
}

// DeleteUnchanged fails with a conflict unless the object is still as it was read.
func DeleteUnchanged(ctx context.Context, c *client.Client, path string, read metav1.Object) error {
	options := metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: new(read.GetUID()), ResourceVersion: new(read.GetResourceVersion())}}
	return c.Send(ctx, client.Request{Method: http.MethodDelete, Path: path}, options)
}

// TooOld is the error for a node that lacks a route. The words follow "a version of holon".
func TooOld(c *client.Client, words string) error {
	return fmt.Errorf("%s runs a version of holon %s; update it", c.Server, words)
}

func send(ctx context.Context, c *client.Client, r client.Request, body any, options []Option) error {
	for _, option := range options {
		option(&r)
	}
	return c.Send(ctx, r, body)
}

func unlessAbsent(err error) error {
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
