package cli

import (
	"context"
	"errors"
	"net/url"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
)

// WaitObject watches one object until fn says that it is as wanted. fn gets the
// object as it is first ("" as event, nil if there is none) and then each change.
func WaitObject(
	ctx context.Context, c *client.Client, r client.Resource, namespace, name string, fn func(event string, o *Object) (bool, error),
) error {
	q := url.Values{"fieldSelector": {"metadata.name=" + name}}
	path := r.Path(namespace, "")
	for {
		data, err := c.Do(ctx, client.Request{Path: path, Query: q})
		if err != nil {
			return err
		}
		version, err := c.ListVersion(data)
		if err != nil {
			return err
		}
		objects, err := c.DecodeObjects(data)
		if err != nil {
			return err
		}
		var current *Object
		for _, o := range objects {
			if o.GetName() == name {
				current = &Object{o}
			}
		}
		if done, err := fn("", current); done || err != nil {
			return err
		}
		err = watchObject(ctx, c, path, version, q, name, fn)
		switch {
		case errors.Is(err, client.ErrStopWatch):
			return nil
		case err != nil && !apierrors.IsResourceExpired(err) && !apierrors.IsGone(err):
			return err
		}
	}
}

// watchObject returns client.ErrStopWatch when fn is content.
func watchObject(
	ctx context.Context, c *client.Client, path, version string, q url.Values, name string, fn func(string, *Object) (bool, error),
) error {
	content := false
	err := c.Watch(ctx, path, client.AcceptJSON, version, q, func(ev client.Event) error {
		if ev.Type == "BOOKMARK" {
			return nil
		}
		objects, err := c.DecodeObjects(ev.Object)
		if err != nil || objects[0].GetName() != name {
			return err
		}
		done, err := fn(ev.Type, &Object{objects[0]})
		if done && err == nil {
			content = true
			return client.ErrStopWatch
		}
		return err
	})
	if err == nil && content {
		return client.ErrStopWatch
	}
	return err
}
