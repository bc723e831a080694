package api

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/node/api/access"
	"holon/node/api/cache"
)

// find returns an object from the cache or a 404.
func (t *target) find(c *cache.Cache) (cache.Object, error) {
	o, ok := c.Get(t.key())
	if !ok {
		return cache.Object{}, apierrors.NewNotFound(t.kind.GroupResource(), t.name)
	}
	return t.kind.Shown(o).Decoded(), nil
}

func (s *Server) get(w http.ResponseWriter, r *http.Request, t *target) error {
	o, err := s.look(w, r, t)
	if err != nil {
		return err
	}
	return s.respond(w, r, http.StatusOK, t.kind, o)
}

// look finds one object wherever those of its kind are.
func (s *Server) look(w http.ResponseWriter, r *http.Request, t *target) (cache.Object, error) {
	if t.kind.Asked {
		s.events.askEvents(w, r)
	}
	if t.kind.Mirrored {
		if err := s.conflicts.mirrorConflicts(r.Context()); err != nil {
			return cache.Object{}, err
		}
	}
	if t.kind.Measured {
		return s.gatherOne(w, r, t)
	}
	o, err := s.find(r.Context(), t)
	if lease, ok := s.nodeLease(t.key()); ok && apierrors.IsNotFound(err) {
		o, err = lease, nil
	}
	if err == nil && t.kind.Custom != nil {
		err = s.reachLockOf(r.Context(), o)
	}
	return o, err
}

func (s *Server) list(w http.ResponseWriter, r *http.Request, t *target) error {
	if t.kind.Measured {
		return s.listGathered(w, r, t)
	}
	if t.kind.Asked && r.URL.Query().Get("continue") == "" {
		s.events.askEvents(w, r)
	}
	if t.kind.Mirrored {
		if err := s.conflicts.mirrorConflicts(r.Context()); err != nil {
			return err
		}
	}
	a, err := askOf(r, t)
	if err != nil {
		return err
	}
	f, err := formOf(r, t.kind)
	if err != nil {
		return err
	}
	lists := s.small
	if (a.Match != nil || a.Limit == 0 || a.Limit > smallMax) && s.config.Cache.Exceeds(a.Resource, a.Namespace, smallMax) {
		lists = s.large
		u := access.UserOf(r.Context())
		if err := s.seats.take(u); err != nil {
			return err
		}
		defer s.seats.release(u)
	}
	wish := wish{
		kind: t.kind, namespace: t.namespace, labels: a.sel.labels.String(), fields: a.sel.fields.String(),
		at: a.At, after: a.After, limit: a.Limit, form: f,
	}
	c, err := lists.get(r.Context(), wish, func() (*listing, error) {
		p, meta, err := s.read(t.kind, &a)
		if err != nil {
			return nil, err
		}
		return s.listing(t.kind, f, p.Objects, meta)
	})
	if err != nil {
		return err
	}
	defer lists.leave(wish, c)
	return f.send(w, c.part)
}

// versionOf reads which state a list is asked for, 0 for the present one. "At least
// this version" is always served with the present state: answering that the version
// is yet to come makes clients wait for something that may never arrive here.
func versionOf(query url.Values) (uint64, error) {
	match := metav1.ResourceVersionMatch(query.Get("resourceVersionMatch"))
	rv, err := parseRV(query.Get("resourceVersion"))
	if err != nil {
		return 0, err
	}
	switch match {
	case "", metav1.ResourceVersionMatchNotOlderThan:
		return 0, nil
	case metav1.ResourceVersionMatchExact:
		if rv != 0 {
			return rv, nil
		}
		return 0, apierrors.NewBadRequest("resourceVersionMatch Exact needs the resourceVersion of a state")
	}
	return 0, apierrors.NewInvalid(metav1.SchemeGroupVersion.WithKind("ListOptions").GroupKind(), "", field.ErrorList{
		field.NotSupported(field.NewPath("resourceVersionMatch"), match,
			[]metav1.ResourceVersionMatch{metav1.ResourceVersionMatchExact, metav1.ResourceVersionMatchNotOlderThan}),
	})
}

// parseRV reads a resourceVersion of a request; empty is 0.
func parseRV(text string) (uint64, error) {
	if text == "" {
		return 0, nil
	}
	rv, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, apierrors.NewBadRequest(fmt.Sprintf("resourceVersion %q is not a number", text))
	}
	return rv, nil
}

// expired is the answer for a resourceVersion from which this node cannot go on.
func expired(err error) error {
	if errors.Is(err, cache.ErrGone) || errors.Is(err, cache.ErrSlow) {
		return apierrors.NewResourceExpired(err.Error() + ": list again")
	}
	return err
}
