package api

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
	"holon/node/internal/kube/route"
)

// StaleRV is the resourceVersion of an answer that is not what the cache shows. No node issues it, so a write that names it conflicts.
const StaleRV = 1

// Agreer is a Backend that can ask other nodes before it answers a read.
type Agreer interface {
	// ReadLease asks the voters for a Lease or another lock, and has the cache show it. voted is false if it is no lock, and they were not asked.
	ReadLease(ctx context.Context, k cache.Key) (o cache.Object, voted bool, err error)
	// CatchUp returns once the cache shows what the members in reach had.
	CatchUp(ctx context.Context) error
}

// Starter is a Backend that may be behind when it has just started.
type Starter interface {
	// CaughtUp is closed once it has what the members in reach had, or has waited long enough.
	CaughtUp() <-chan struct{}
}

func (s *Server) awaitStart(ctx context.Context) {
	if starter, ok := s.config.Backend.(Starter); ok {
		select {
		case <-starter.CaughtUp():
		case <-ctx.Done():
		}
	}
}

// mayBeLock reports whether the core has to be asked about an object before it is read.
func (s *Server) mayBeLock(k cache.Key) bool {
	if k.Resource == state.Leases || !state.MayLock(k.Resource) {
		return k.Resource == state.Leases
	}
	o, _ := s.config.Cache.Get(k)
	has := o.Annotated()
	return has(valid.LeaseAnnotation) || valid.IsKnownLock(has)
}

// find is t.find, but by the voters for a lock.
func (s *Server) find(ctx context.Context, t *target) (cache.Object, error) {
	if agreer, ok := s.config.Backend.(Agreer); ok && s.mayBeLock(t.key()) {
		if o, voted, err := agreer.ReadLease(ctx, t.key()); err != nil || voted {
			return o, route.ErrorFor(err, t.kind.GroupResource(), t.name)
		}
	}
	return t.find(s.config.Cache)
}

// reachLockOf fails a pod's read of a custom object where the Lease of that object cannot be read. CloudNativePG's primary does not
// stop when it cannot renew its Lease, but when it cannot read its Cluster, as on a cut-off node of Kubernetes.
func (s *Server) reachLockOf(ctx context.Context, o cache.Object) error {
	lock := &target{kind: kinds.Builtin().Named(state.Leases), namespace: o.Namespace, name: o.Name}
	lease, there := s.config.Cache.Get(lock.key())
	if !there || !strings.HasPrefix(access.UserOf(ctx).Name, rbac.AccountPrefix) {
		return nil
	}
	uid := types.UID(cache.UIDOf(o.Value()))
	if !slices.ContainsFunc((&unstructured.Unstructured{Object: lease.Value()}).GetOwnerReferences(), func(r metav1.OwnerReference) bool { return r.UID == uid }) {
		return nil
	}
	if _, err := s.find(ctx, lock); !apierrors.IsNotFound(err) {
		return err
	}
	return nil
}

// taken finds the object that has the name of a new one. A lock may have been deleted through another node a moment ago.
func (s *Server) taken(ctx context.Context, t *target) (o cache.Object, there bool, err error) {
	if o, there = s.config.Cache.Get(t.key()); !there || !s.mayBeLock(t.key()) {
		return o, there, nil
	}
	if o, err = s.find(ctx, t); apierrors.IsNotFound(err) {
		return o, false, nil
	}
	return o, err == nil, err
}

// catchUp keeps a client that comes from another node from going back in time: its resourceVersion means nothing here, but
// whatever it has seen, some member has. If that member is out of reach, StalenessHeader says so.
func (s *Server) catchUp(w http.ResponseWriter, r *http.Request) {
	agreer, ok := s.config.Backend.(Agreer)
	if !ok || r.Method != http.MethodGet || r.URL.RawQuery == "" {
		return
	}
	rv, err := parseRV(r.URL.Query().Get("resourceVersion"))
	if err != nil || rv == 0 || s.config.Cache.Issued(rv) {
		return
	}
	if agreer.CatchUp(r.Context()) != nil || len(s.config.Backend.Unheard()) > 0 {
		warningsTo(w).add("the resourceVersion is from another node or an earlier start, and this node has not heard from all members: " +
			"its answer may be older than what you have seen")
	}
}

// adviseAtMostOnce says what a cluster with only one voter can do for a workload that runs at most once. Unlike other
// advice, it is also given when only the annotation is new. oldValue is nil for a new object.
func (s *Server) adviseAtMostOnce(k *kinds.Kind, value, oldValue map[string]any, warn *warnings) {
	keeper, ok := s.config.Backend.(QuorumKeeper)
	if resource := k.Key(); !ok || resource == state.DaemonSets || resource != state.CronJobs && !state.IsWorkload(resource) {
		return
	}
	term := kinds.LeaseTerm(value)
	if term == 0 || term == kinds.LeaseTerm(oldValue) && reflect.DeepEqual(value["spec"], oldValue["spec"]) {
		return
	}
	q, voter := keeper.Quorum(), "the one voter"
	if len(q.Voters) == 1 {
		voter = q.Voters[0].Name + ", the one voter,"
	}
	const more = "add a third node, or a witness with 'holon up --witness --join TOKEN'"
	switch q.Members {
	case 1:
		warn.add("its pods never run twice, but with one member they have nowhere to fail over; for that, add a second node, and then %s", more)
	case 2:
		warn.add("its pods never run twice, but with two members they run only where %s can be reached, so they fail over "+
			"only when the other node is lost; to survive the loss of either, %s", voter, more)
	}
}
