package api

import (
	"context"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
)

// evictMember takes another node out of the cluster, and revokes the kubeconfig in its data directory.
func (h *credentialHandlers) evictMember(c *route.Call, e holonv1.MemberEviction) (done holonv1.MemberEvicted, err error) {
	name := c.Name()
	status, err := h.backend.Status(c.Context())
	if err == nil {
		err = h.backend.EvictMember(c.Context(), name, e)
	}
	if err != nil {
		return done, route.ErrorFor(err, route.Resource("members"), name)
	}
	// A client that hangs up now must not leave the job half done.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Context()), answerTimeout)
	defer cancel()
	ended, err := h.endCredentials(ctx, &status, status.Member(name))
	if err != nil {
		return done, apierrors.NewServiceUnavailable(fmt.Sprintf("%s is evicted, but its kubeconfig could not be revoked: %v; evict it again", name, err))
	}
	return holonv1.MemberEvicted{Status: route.Success(), Credentials: ended}, nil
}

func (h *credentialHandlers) endCredentials(ctx context.Context, status *holonv1.ClusterStatus, m holonv1.MemberInfo) (*holonv1.EvictedCredentials, error) {
	ledger := h.access.Ledger()
	ended := &holonv1.EvictedCredentials{Unknown: !ledger.Knows(m.Peer), NotUpdated: status.NotUpdated(ledger, m.Peer)}
	revocations := h.access.OwnerRevocations(m.Peer, fmt.Sprintf("its node %s was evicted; get a new one with 'holon kubeconfig' on another node", m.Name))
	if ended.Unknown && len(ended.NotUpdated) == 0 {
		revocations = append(revocations, ledger.Unlisted())
	}
	for _, r := range revocations {
		if err := h.ensure(ctx, cache.Key{Resource: state.Revocations, Name: r.Name}, r); err != nil {
			return nil, err
		}
	}
	_, ended.Unlisted = h.cache.Get(cache.Key{Resource: state.Revocations, Name: access.UnlistedName})
	ended.Own, ended.Earlier = h.access.RevokedNow(access.UserOf(ctx)), ended.Unknown
	for _, c := range ledger {
		switch {
		case c.Spec.Peer != m.Peer:
		case c.Spec.Owner:
			ended.Earlier = ended.Earlier || access.IsEarlier(c.Name)
		case !h.access.Revoked(&c) && !h.access.Expired(&c):
			ended.Issued = append(ended.Issued, c)
		}
	}
	return ended, nil
}
