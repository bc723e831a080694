package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
)

// MemberEvicted is the answer to a MemberEviction.
type MemberEvicted struct {
	metav1.Status `json:",inline"`
	// Credentials is missing in the answers of earlier versions, which revoke nothing.
	Credentials *EvictedCredentials `json:"credentials,omitempty"`
}

// EvictedCredentials says what became of the credentials of an evicted member.
type EvictedCredentials struct {
	// Own: the eviction was asked for with a credential that it has revoked.
	Own bool `json:"own,omitempty"`
	// Unknown: the member never listed its kubeconfig, so that ends only with all Unlisted ones.
	Unknown bool `json:"unknown,omitempty"`
	// Earlier: it has run an earlier version, and may have issued credentials that are in no list.
	Earlier bool `json:"earlier,omitempty"`
	// Unlisted: all owners' kubeconfigs from earlier versions that are in no list are revoked.
	Unlisted bool `json:"unlisted,omitempty"`
	// NotUpdated are the remaining members whose own kubeconfigs are in no list.
	NotUpdated []string `json:"notUpdated,omitempty"`
	// Issued are the credentials that it issued to others. They stay valid.
	Issued access.Ledger `json:"issued,omitempty"`
}

// Member finds a member by its name or peer ID. A peer ID that is not listed is that of a machine whose
// name another has taken, if it is a member's at all.
func (s *ClusterStatus) Member(nameOrPeer string) MemberInfo {
	for _, m := range s.Members {
		if m.Name == nameOrPeer || m.Peer == nameOrPeer {
			return m
		}
	}
	return MemberInfo{Name: nameOrPeer, Peer: nameOrPeer}
}

// NotUpdated names the members, but for one peer, that have not listed their kubeconfigs.
func (s *ClusterStatus) NotUpdated(ledger access.Ledger, but string) (names []string) {
	for _, m := range s.Members {
		if m.State != "left" && m.Peer != but && !ledger.Knows(m.Peer) {
			names = append(names, m.Name)
		}
	}
	return names
}

// evictMember takes another node out of the cluster, and revokes the kubeconfig in its data directory.
func (h *credentialHandlers) evictMember(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var e MemberEviction
	if len(body) > 0 {
		if err := json.Unmarshal(body, &e); err != nil {
			return apierrors.NewBadRequest("the body cannot be read as an eviction: " + err.Error())
		}
	}
	name := r.PathValue("name")
	status, err := h.backend.Status(r.Context())
	if err == nil {
		err = h.backend.EvictMember(r.Context(), name, e)
	}
	if err != nil {
		return ofBackend(err, holonResource("members"), name)
	}
	// A client that hangs up now must not leave the job half done.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), answerTimeout)
	defer cancel()
	ended, err := h.endCredentials(ctx, &status, status.Member(name))
	if err != nil {
		return apierrors.NewServiceUnavailable(fmt.Sprintf("%s is evicted, but its kubeconfig could not be revoked: %v; evict it again", name, err))
	}
	writeJSON(w, r, http.StatusOK, MemberEvicted{Status: successStatus(), Credentials: ended})
	return nil
}

func (h *credentialHandlers) endCredentials(ctx context.Context, status *ClusterStatus, m MemberInfo) (*EvictedCredentials, error) {
	ledger := h.access.Ledger()
	ended := &EvictedCredentials{Unknown: !ledger.Knows(m.Peer), NotUpdated: status.NotUpdated(ledger, m.Peer)}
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
