package api

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/owners"
)

const (
	// showWait is how long a write waits for the cache to show it, so that the
	// client reads its own write and gets its resourceVersion. Later than that the
	// answer goes out without one.
	showWait = time.Second
	// generateTries is how many names generateName tries.
	generateTries = 8
)

// Writer changes what is stored, and what runs.
type Writer interface {
	// Mutate performs one write and returns once it is durable here.
	// It returns the object as stored (metadata.uid and generation filled), also
	// before the Cache shows it.
	Mutate(ctx context.Context, m Mutation) (cache.Object, error)
	// DeletePod gives the slot of a derived pod a new run; a bare pod is deleted
	// through Mutate.
	DeletePod(ctx context.Context, namespace, name string) error
	// DismissPod has a pod not shown here any more that was deleted and has not ended:
	// nobody waits for it. uid says which one of that name is meant.
	DismissPod(ctx context.Context, namespace, name, uid string) error
	// Evict has the slot of a pod run elsewhere, and goes on with the pod until that is
	// ready; a bare pod is deleted. It fails with a BudgetError, ErrStays or ErrTwice.
	Evict(ctx context.Context, namespace, name string, dryRun bool) error
}

// readObject reads the whole object that a create or an update sends.
func readObject(w http.ResponseWriter, r *http.Request, t *target, warn *warnings) (runtime.Object, writeOptions, error) {
	opts, err := writeOptionsOf(r)
	if err != nil {
		return nil, opts, err
	}
	body, err := readBody(w, r)
	if err != nil {
		return nil, opts, err
	}
	obj := t.kind.Make()
	strict, err := decode(r, body, t.kind.GroupVersionKind, obj)
	if err != nil {
		return nil, opts, err
	}
	return obj, opts, opts.unknown(strict, warn)
}

func (s *Server) create(w http.ResponseWriter, r *http.Request, t *target) error {
	warn := warningsTo(w)
	obj, opts, err := readObject(w, r, t, warn)
	if err != nil {
		return err
	}
	stored, err := s.createObject(r.Context(), t, obj, opts, warn)
	if err != nil {
		return err
	}
	return s.respond(w, r, http.StatusCreated, t.kind, stored)
}

func (s *Server) createObject(ctx context.Context, t *target, obj runtime.Object, opts writeOptions, warn *warnings) (cache.Object, error) {
	m, err := meta.Accessor(obj)
	if err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	if err := s.placeNew(t, m); err != nil {
		return cache.Object{}, err
	}
	generated := m.GetName() == "" && m.GetGenerateName() != ""
	opts.unconditional = generated
	for try := 1; ; try++ {
		if generated {
			m.SetName(generateName(m.GetGenerateName()))
		}
		stored, err := s.createNamed(ctx, t, obj, opts, warn)
		if !generated || try == generateTries || !apierrors.IsAlreadyExists(err) {
			return stored, err
		}
	}
}

// placeNew checks what the URL says about a new object against what it says itself.
func (s *Server) placeNew(t *target, m metav1.Object) error {
	if m.GetResourceVersion() != "" {
		return apierrors.NewBadRequest("resourceVersion should not be set on objects to be created")
	}
	if err := placeIn(t, m); err != nil {
		return err
	}
	if !t.kind.Namespaced {
		return nil
	}
	return s.namespaceTakes(t.namespace)
}

// placeIn fills in the namespace of the URL, which the body may omit.
func placeIn(t *target, m metav1.Object) error {
	if m.GetNamespace() == "" {
		m.SetNamespace(t.namespace)
	}
	if m.GetNamespace() != t.namespace {
		return apierrors.NewBadRequest(fmt.Sprintf(
			"the namespace of the provided object does not match the namespace sent on the request (%q and %q)",
			m.GetNamespace(), t.namespace))
	}
	return nil
}

func (s *Server) createNamed(ctx context.Context, t *target, obj runtime.Object, opts writeOptions, warn *warnings) (cache.Object, error) {
	asSent, err := kinds.ToMap(obj)
	if err != nil {
		return cache.Object{}, err
	}
	value, err := s.prepare(t.kind, asSent, obj, nil, nil, warn)
	if err != nil {
		return cache.Object{}, err
	}
	if err := s.access.MayGrant(access.UserOf(ctx), t.kind.GroupResource(), t.key(), obj); err != nil {
		return cache.Object{}, err
	}
	if err := s.mayRestoreInto(ctx, obj); err != nil {
		return cache.Object{}, err
	}
	entries := owners.Of(value)
	value["metadata"] = clientMetadata(value, nil)
	if opts.applies {
		owners.Set(value, entries)
	}
	delete(value, "status")
	named := *t
	named.name = cache.MetaString(value, "name")
	if there, taken, err := s.taken(ctx, &named); err != nil {
		return cache.Object{}, err
	} else if taken {
		err := apierrors.NewAlreadyExists(t.kind.GroupResource(), named.name)
		if cache.MetaString(there.Value(), "deletionTimestamp") != "" {
			err.ErrStatus.Message = "object is being deleted: " + err.ErrStatus.Message
		} else if kinds.ServiceOf(there) != "" {
			err.ErrStatus.Message += ": " + s.whyBehind(there)
		}
		return cache.Object{}, err
	}
	release, err := s.reserve(ctx, t, obj, nil)
	if err != nil {
		return cache.Object{}, err
	}
	defer release()
	if opts.dryRun {
		m := value["metadata"].(map[string]any)
		m["uid"], m["creationTimestamp"] = randomUID(), time.Now().UTC().Format(time.RFC3339)
		return cache.Object{Key: named.key(), Source: untried{value}}, nil
	}
	stored, err := s.mutate(ctx, &named, Mutation{Key: named.key(), New: value, Conditional: !opts.unconditional, Warn: warn.say})
	if err == nil {
		warnPending(stored, warn)
	}
	return stored, err
}

// prepare reviews an object as the client sent it, completes it, checks it and
// returns its canonical form. Old is what it replaces, if anything, and oldValue its
// form; a write that leaves the spec alone is not warned about it again.
func (s *Server) prepare(
	k *kinds.Kind, asSent map[string]any, obj, old runtime.Object, oldValue map[string]any, warn *warnings,
) (map[string]any, error) {
	advice := &warnings{header: http.Header{}}
	var errs field.ErrorList
	if k.Fields != nil {
		errs = k.Fields.Review(asSent, advice.add)
	}
	if len(errs) == 0 {
		errs = complete(k, obj, old)
	}
	var ofClasses []string
	if len(errs) == 0 {
		errs, ofClasses = s.reviewClasses(asSent, obj, old)
	}
	if len(errs) > 0 {
		return nil, apierrors.NewInvalid(k.GroupKind(), cache.MetaString(asSent, "name"), errs)
	}
	value := asSent
	if k.Defaults != nil { // which may have changed it
		var err error
		if value, err = kinds.ToMap(obj); err != nil {
			return nil, err
		}
	}
	for _, text := range ofClasses {
		warn.add("%s", text)
	}
	if k.AdviseCreate != "" && old == nil {
		warn.add("%s", k.AdviseCreate)
	}
	if k.Advise != nil {
		for _, text := range k.Advise(obj) {
			advice.add("%s", text)
		}
	}
	for _, text := range slices.Concat(kinds.AdvisePriority(obj, s.hasPriorityClass), adviseSlice(s.config.Cache, obj), kinds.AdvisePodSpec(obj), valid.Warnings(obj)) {
		advice.add("%s", text)
	}
	if s.config.Review != nil {
		for _, text := range s.config.Review(k.Key(), value) {
			advice.add("%s", text)
		}
	}
	if notes := annotations(value); old == nil || !maps.Equal(notes, annotations(oldValue)) {
		for _, text := range valid.AdviseAnnotations(k.Kind, notes) {
			warn.add("%s", text)
		}
	}
	s.adviseAtMostOnce(k, value, oldValue, warn)
	if old != nil && reflect.DeepEqual(value["spec"], oldValue["spec"]) {
		return value, nil
	}
	for _, text := range advice.said {
		warn.add("%s", text)
	}
	return value, nil
}

func (s *Server) hasPriorityClass(name string) bool {
	_, here := s.config.Cache.Get(cache.Key{Resource: state.PriorityClasses, Name: name})
	return here
}

func annotations(value map[string]any) map[string]string {
	notes, _, _ := unstructured.NestedStringMap(value, "metadata", "annotations")
	return notes
}

// complete fills in defaults and checks the result.
func complete(k *kinds.Kind, obj, old runtime.Object) field.ErrorList {
	if k.Defaults != nil {
		k.Defaults(obj)
	}
	if k.Carry != nil && old != nil {
		k.Carry(obj, old)
	}
	errs := k.Validate(obj)
	switch {
	case old == nil && k.ValidateCreate != nil:
		errs = append(errs, k.ValidateCreate(obj)...)
	case old != nil && k.ValidateUpdate != nil:
		errs = append(errs, k.ValidateUpdate(obj, old)...)
	}
	return append(errs, heldByNew(obj, old)...)
}

// heldByNew refuses finalizers that an object gets while it is being deleted.
func heldByNew(obj, old runtime.Object) field.ErrorList {
	if old == nil {
		return nil
	}
	next, err := meta.Accessor(obj)
	if err != nil {
		return nil
	}
	was, err := meta.Accessor(old)
	if err != nil || was.GetDeletionTimestamp() == nil {
		return nil
	}
	return apivalidation.ValidateNoNewFinalizers(next.GetFinalizers(), was.GetFinalizers(), field.NewPath("metadata", "finalizers"))
}

// clientMetadata is what an object's metadata shall be: what clients decide from
// value, all else as it is in old.
func clientMetadata(value, old map[string]any) map[string]any {
	next, _ := value["metadata"].(map[string]any)
	out := map[string]any{}
	if old != nil {
		was, _ := old["metadata"].(map[string]any)
		out = maps.Clone(was)
	}
	for _, f := range []string{"name", "namespace", "generateName", "labels", "annotations", "ownerReferences", "finalizers"} {
		if v, there := next[f]; there {
			out[f] = v
		} else {
			delete(out, f)
		}
	}
	return out
}

// overwrite writes what a PUT or a PATCH has made over current: all of obj, or its status if that is the target.
func (s *Server) overwrite(
	ctx context.Context, t *target, current cache.Object, obj runtime.Object, opts writeOptions, warn *warnings,
) (cache.Object, error) {
	if t.sub == "status" {
		return s.writeStatus(ctx, t, current, obj, opts, warn)
	}
	return s.replace(ctx, t, current, obj, opts, warn)
}

func (s *Server) update(w http.ResponseWriter, r *http.Request, t *target) error {
	warn := warningsTo(w)
	obj, opts, err := readObject(w, r, t, warn)
	if err != nil {
		return err
	}
	if err := isNamed(t, obj); err != nil {
		return err
	}
	current, err := s.find(r.Context(), t)
	if err != nil {
		return err
	}
	stored, err := s.overwrite(r.Context(), t, current, obj, opts, warn)
	if err != nil {
		return err
	}
	return s.respond(w, r, http.StatusOK, t.kind, stored)
}

// isNamed checks what the URL says about an object that is there against what it says itself.
func isNamed(t *target, obj runtime.Object) error {
	m, err := meta.Accessor(obj)
	if err != nil {
		return apierrors.NewInternalError(err)
	}
	if m.GetName() != t.name {
		return apierrors.NewBadRequest(fmt.Sprintf(
			"the name of the object (%s) does not match the name on the URL (%s)", m.GetName(), t.name))
	}
	return placeIn(t, m)
}

// replace writes obj over current. If obj names a resourceVersion it must be
// current's, and then the store too must still be where current was.
func (s *Server) replace(
	ctx context.Context, t *target, current cache.Object, obj runtime.Object, opts writeOptions, warn *warnings,
) (cache.Object, error) {
	m, err := meta.Accessor(obj)
	if err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	if err := s.sameObject(t, current, m.GetUID(), m.GetResourceVersion()); err != nil {
		return cache.Object{}, err
	}
	if err := s.refuseDerived(t, current, "change"); err != nil {
		return cache.Object{}, err
	}
	opened, err := s.open(t.kind, current)
	if err != nil {
		return cache.Object{}, err // what cannot be read is not overwritten
	}
	old := t.kind.Make()
	if err := kinds.IntoGo(opened.Value(), old); err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	oldValue, err := kinds.ToMap(old)
	if err != nil {
		return cache.Object{}, err
	}
	s.keepReplicas(t, obj, old)
	asSent, err := kinds.ToMap(obj)
	if err != nil {
		return cache.Object{}, err
	}
	value, err := s.prepare(t.kind, asSent, obj, old, oldValue, warn)
	if err != nil {
		return cache.Object{}, err
	}
	if err := s.access.MayChange(access.UserOf(ctx), t.kind.GroupResource(), t.key(), obj, old); err != nil {
		return cache.Object{}, err
	}
	entries := owners.Of(value)
	value["metadata"] = clientMetadata(value, oldValue)
	keepStatus(value, oldValue)
	if opts.applies {
		owners.Set(value, entries)
	} else if err := owners.Update(t.kind, oldValue, value, opts.manager); err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	if reflect.DeepEqual(value, oldValue) {
		return current, nil
	}
	release, err := s.reserve(ctx, t, obj, old)
	if err != nil {
		return cache.Object{}, err
	}
	defer release()
	if opts.dryRun {
		return cache.Object{Key: current.Key, RV: current.RV, Source: untried{value}}, nil
	}
	if current.IsGiven() || access.IsSystemRole(current) { // whoever changes it makes it his own
		value["metadata"] = clientMetadata(value, nil)
		delete(value, "status")
		stored, err := s.mutate(ctx, t, Mutation{Key: current.Key, New: value, Conditional: true, Warn: warn.say})
		if apierrors.IsAlreadyExists(err) {
			err = apierrors.NewConflict(t.kind.GroupResource(), t.name, ErrConflict)
		}
		return stored, err
	}
	mutation := Mutation{Key: current.Key, UID: cache.UIDOf(current.Value()), Old: oldValue, New: value}
	if m.GetResourceVersion() != "" {
		mutation.Token, mutation.Conditional, mutation.Warn = current.Token, !opts.unconditional, warn.say
	}
	stored, err := s.mutate(ctx, t, mutation)
	if err == nil {
		warnPending(stored, warn)
	}
	if apierrors.IsNotFound(err) && cache.MetaString(oldValue, "deletionTimestamp") != "" {
		// A pod is shown until its program has ended; by then there is nothing to write.
		err = apierrors.NewConflict(t.kind.GroupResource(), t.name, errors.New("it is being deleted and has not ended: write it again when it is gone"))
	}
	return stored, err
}

func keepStatus(value, old map[string]any) {
	if status, there := old["status"]; there {
		value["status"] = status
	} else {
		delete(value, "status")
	}
}

// sameObject refuses a write that was meant for another object or another state
// than current; empty arguments mean any. A resourceVersion of another node, or of
// this node before its last start, is never current.
func (s *Server) sameObject(t *target, current cache.Object, uid types.UID, version string) error {
	if have := cache.UIDOf(current.Value()); uid != "" && string(uid) != have {
		return apierrors.NewConflict(t.kind.GroupResource(), t.name,
			fmt.Errorf("precondition failed: UID in precondition: %s, UID in object meta: %s", uid, have))
	}
	if version == "" || version == "0" {
		return nil
	}
	rv, err := parseRV(version)
	switch {
	case err != nil:
		return err
	case rv == current.RV:
		return nil
	case !s.config.Cache.Issued(rv):
		return apierrors.NewConflict(t.kind.GroupResource(), t.name, fmt.Errorf(
			"resourceVersion %s was not issued by this node; please read the object here and apply your changes again", version))
	}
	return apierrors.NewConflict(t.kind.GroupResource(), t.name, fmt.Errorf(
		"the object has been modified; please apply your changes to the latest version and try again"))
}

// mutate performs a write and waits until this node's readers can see it.
func (s *Server) mutate(ctx context.Context, t *target, m Mutation) (cache.Object, error) {
	m.Kind, m.Actor = t.kind.Stored, access.NameOf(ctx)
	if t.kind.Face != nil && m.New != nil {
		var err error
		if m.New, err = t.kind.Face.Store(m.New); err != nil {
			return cache.Object{}, apierrors.NewInternalError(err)
		}
		if m.Old != nil {
			if m.Old, err = t.kind.Face.Store(m.Old); err != nil {
				return cache.Object{}, apierrors.NewInternalError(err)
			}
		}
	}
	stored, err := s.config.Backend.Mutate(ctx, m)
	if err != nil {
		return cache.Object{}, ofBackend(err, t.kind.GroupResource(), m.Name)
	}
	if m.Resource == state.Leases && m.New != nil && stored.RV != 0 {
		return stored, nil // and not the next holder's
	}
	shown, ok := awaitShown(ctx, s.config.Cache, m.Key, func(o cache.Object, there bool) bool {
		if m.New == nil {
			return !there || cache.UIDOf(o.Value()) != m.UID || cache.MetaString(o.Value(), "deletionTimestamp") != ""
		}
		return there && o.Token == stored.Token
	})
	if ok {
		return t.kind.Shown(shown), nil
	}
	return t.kind.Shown(stored), nil
}

// awaitShown waits, at most showWait, until the cache shows what is looked for.
func awaitShown(ctx context.Context, c *cache.Cache, k cache.Key, shown func(cache.Object, bool) bool) (cache.Object, bool) {
	timeout := time.NewTimer(showWait)
	defer timeout.Stop()
	for {
		changed := c.Changed()
		o, there := c.Get(k)
		if shown(o, there) {
			return o, true
		}
		select {
		case <-changed:
		case <-timeout.C:
			return o, false
		case <-ctx.Done():
			return o, false
		}
	}
}

// generateName adds five random characters to a prefix, from Kubernetes'
// alphabet without vowels.
func generateName(prefix string) string {
	const alphabet, suffix, nameMax = "bcdfghjklmnpqrstvwxz2456789", 5, 63
	if len(prefix) > nameMax-suffix {
		prefix = prefix[:nameMax-suffix]
	}
	out := []byte(prefix)
	var random [suffix]byte
	_, _ = rand.Read(random[:]) // never fails, see crypto/rand
	for _, b := range random {
		out = append(out, alphabet[int(b)%len(alphabet)])
	}
	return string(out)
}

// randomUID is a version 4 UUID (RFC 9562 section 5.4).
func randomUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails, see crypto/rand
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Mutation is one write of one object of class A, of a sealed kind in the clear:
// the node seals it before it goes anywhere. The node diffs Old against
// New field by field and writes only what changed, so that two clients that
// change different fields never undo each other.
type Mutation struct {
	cache.Key
	// Kind is the row by which the write was validated; nil: the resource's present row.
	Kind *state.Kind
	// UID of the object that is meant; empty: create it. A create of a name that
	// is taken fails with ErrExists, a UID that is not there with ErrNotFound.
	UID string
	// Token: if not 0, the write fails with ErrConflict unless the stored object is
	// still the one that had this token.
	Token uint64
	// Old and New are the object as the client saw it and as it shall be; New nil
	// deletes, Old nil creates. Status, resourceVersion and uid in them are ignored.
	Old, New map[string]any
	// Status: of the object's status is written what others may keep there (Kind.KeptStatus),
	// and nothing else of the object.
	Status bool
	// Cascade is what becomes of what depends on an object that is deleted. One that has
	// finalizers afterwards is only marked, and there until they are gone.
	Cascade state.Cascade
	// Conditional: the client counts on being the only one whose write succeeds, as it creates a name or has given a
	// precondition. Other nodes are then asked first, as they are for every write of a Lease.
	Conditional bool
	// Warn, unless it is nil, tells the client something.
	Warn func(text string)
	// Actor is the user name, for Events and logs.
	Actor string
}
