package api

import (
	"context"
	"crypto/rand"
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
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/api/owners"
	"holon/node/internal/kube/admission"
	"holon/node/internal/kube/audit"
	"holon/node/internal/kube/route"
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
	Mutate(ctx context.Context, m holonv1.Mutation) (cache.Object, error)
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
	body, err := route.ReadBody(w, r)
	if err != nil {
		return nil, opts, err
	}
	obj := t.kind.Make()
	strict, err := decode(r, body, t.kind.GroupVersionKind, obj)
	if err != nil {
		return nil, opts, err
	}
	pruned, err := coerce(t.kind, obj)
	if err != nil {
		return nil, opts, err
	}
	return obj, opts, opts.unknown(append(strict, pruned...), warn)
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
	if err := s.placeNew(ctx, t, m); err != nil {
		return cache.Object{}, err
	}
	var entries []any
	if err := owners.Take(m, &entries); err != nil {
		return cache.Object{}, apierrors.NewInternalError(err)
	}
	generated := m.GetName() == "" && m.GetGenerateName() != ""
	opts.unconditional = generated
	for try := 1; ; try++ {
		if generated {
			m.SetName(generateName(m.GetGenerateName()))
		}
		stored, err := s.createNamed(ctx, t, obj, entries, opts, warn)
		if !generated || try == generateTries || !apierrors.IsAlreadyExists(err) {
			return stored, err
		}
	}
}

// placeNew checks what the URL says about a new object against what it says itself.
func (s *Server) placeNew(ctx context.Context, t *target, m metav1.Object) error {
	if m.GetResourceVersion() != "" {
		return apierrors.NewBadRequest("resourceVersion should not be set on objects to be created")
	}
	if err := placeIn(t, m); err != nil {
		return err
	}
	if !t.kind.Namespaced {
		return nil
	}
	return s.namespaceTakes(ctx, t.namespace)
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

// compose takes a new object through admission and validation. It returns the object that comes out, and the value to store.
// entries are the managedFields that it came with.
func (s *Server) compose(
	ctx context.Context, t *target, obj runtime.Object, entries []any, opts writeOptions, warn *warnings,
) (_ runtime.Object, value map[string]any, err error) {
	named := *t
	named.name = obj.(metav1.Object).GetName()
	audit.About(ctx, named.name)
	admit := s.admitWrite(ctx, &named, nil, opts, warn)
	if obj, err = admit.mutate(ctx, obj); err != nil {
		return nil, nil, err
	}
	obj.(metav1.Object).SetUID(types.UID(opts.uid)) // a Secret's token is bound to it
	if err := s.furnish(ctx, &named, obj, nil, warn); err != nil {
		return nil, nil, err
	}
	if value, err = s.prepare(t.kind, obj, nil, nil, warn); err != nil {
		return nil, nil, err
	}
	if err := s.access.MayGrant(access.UserOf(ctx), t.kind.GroupResource(), t.key(), obj); err != nil {
		return nil, nil, err
	}
	if err := s.judgePods(ctx, t, obj, nil, warn); err != nil {
		return nil, nil, err
	}
	if err := s.mayRestoreInto(ctx, obj); err != nil {
		return nil, nil, err
	}
	if value["metadata"] = clientMetadata(value, nil); !t.kind.WritesStatus() {
		delete(value, "status")
	}
	if err := s.judgeBySchema(ctx, t.kind, value, nil, warn); err != nil {
		return nil, nil, err
	}
	if opts.applies {
		owners.Set(value, entries)
	} else if t.kind.Custom != nil {
		if err := owners.Update(t.kind, nil, value, opts.manager); err != nil {
			return nil, nil, apierrors.NewInternalError(err)
		}
	}
	return obj, value, admit.validate(ctx, value)
}

func (s *Server) createNamed(ctx context.Context, t *target, obj runtime.Object, entries []any, opts writeOptions, warn *warnings) (cache.Object, error) {
	opts.uid = randomUID()
	obj, value, err := s.compose(ctx, t, obj, entries, opts, warn)
	if err != nil {
		return cache.Object{}, err
	}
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
		m["uid"], m["creationTimestamp"] = opts.uid, time.Now().UTC().Format(time.RFC3339)
		return cache.Object{Key: named.key(), Source: untried{withGeneration(t.kind, value, nil)}}, nil
	}
	stored, err := s.mutate(ctx, &named, holonv1.Mutation{
		Key: named.key(), NewUID: opts.uid, New: value, Conditional: !opts.unconditional, Warn: warn.say, Unadmitted: s.awaitsWebhooks(obj, nil),
	})
	if err == nil {
		warnPending(stored, warn)
	}
	return stored, err
}

// prepare reviews an object as the client sent it, completes it, checks it and
// returns its canonical form. Old is what it replaces, if anything, and oldValue its
// form; a write that leaves the spec alone is not warned about it again.
func (s *Server) prepare(k *kinds.Kind, obj, old runtime.Object, oldValue map[string]any, warn *warnings) (map[string]any, error) {
	asSent, err := kinds.ToMap(obj)
	if err != nil {
		return nil, err
	}
	advice := &warnings{header: http.Header{}}
	var errs field.ErrorList
	if k.Fields != nil {
		errs = k.Fields.Review(asSent, advice.add)
	}
	if len(errs) == 0 {
		errs = append(complete(k, obj, old), admission.Compile(obj)...)
	}
	var ofClasses []string
	if len(errs) == 0 {
		errs, ofClasses = s.reviewClasses(asSent, obj, old)
	}
	if len(errs) > 0 {
		return nil, apierrors.NewInvalid(k.GroupKind(), cache.MetaString(asSent, "name"), valid.First(errs))
	}
	value := asSent
	if k.Defaults != nil { // which may have changed it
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
	s.adviseAggregation(obj, warn)
	s.advisePreemption(obj, warn)
	s.advisePodRules(obj, advice)
	s.adviseAtMostOnce(k, value, oldValue, warn)
	if old != nil && reflect.DeepEqual(value["spec"], oldValue["spec"]) && reflect.DeepEqual(value["webhooks"], oldValue["webhooks"]) {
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
		if k.Defaults != nil { // an earlier release may have stored it without one of today's, which is no change of an immutable field
			old = old.DeepCopyObject()
			k.Defaults(old)
		}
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

// mutate performs a write and waits until this node's readers can see it.
func (s *Server) mutate(ctx context.Context, t *target, m holonv1.Mutation) (cache.Object, error) {
	m.Kind, m.Actor = t.kind.Stored, access.NameOf(ctx)
	asked := m
	if err := s.forms.store(ctx, t.kind, &m); err != nil {
		return cache.Object{}, err
	}
	stored, err := s.config.Backend.Mutate(ctx, m)
	if err != nil {
		return cache.Object{}, route.ErrorFor(err, t.kind.GroupResource(), m.Name)
	}
	s.noteWrite(ctx, &asked)
	if state.MayLock(m.Resource) && m.New != nil && stored.RV != 0 {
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
