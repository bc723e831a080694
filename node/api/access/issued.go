package access

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/rbac"
)

// IssuedCredential says that a node has issued a credential, and is named by its serial. It holds no
// secret, and a credential is valid without it.
type IssuedCredential struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              IssuedSpec `json:"spec"`
}

// IssuedSpec says to whom a credential was issued, and by whom.
type IssuedSpec struct {
	User    string   `json:"user"`
	Groups  []string `json:"groups,omitempty"`
	Expires string   `json:"expires,omitempty"` // RFC 3339; empty: never
	Node    string   `json:"node"`
	Peer    string   `json:"peer"`
	Owner   bool     `json:"owner,omitempty"` // it is that of the kubeconfig in the node's data directory
}

// DeepCopyObject implements runtime.Object.
func (c *IssuedCredential) DeepCopyObject() runtime.Object {
	out := *c
	c.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Spec.Groups = slices.Clone(c.Spec.Groups)
	return &out
}

// Ledger is a list of issued credentials.
type Ledger []IssuedCredential

// Ledger lists what the members have issued, as far as this node has heard.
func (a *Access) Ledger() (all Ledger) {
	for _, o := range a.cache.Now().List(state.IssuedCredentials, "") {
		var c IssuedCredential
		if runtime.DefaultUnstructuredConverter.FromUnstructured(o.Value(), &c) == nil {
			all = append(all, c)
		}
	}
	return all
}

// Knows reports whether a member has listed its kubeconfig, as all do that have been updated.
func (l Ledger) Knows(peer string) bool {
	return slices.ContainsFunc(l, func(c IssuedCredential) bool { return c.Spec.Owner && c.Spec.Peer == peer })
}

// Unlisted is the Revocation of all owners' kubeconfigs from earlier versions that are not in the list.
// It would hit the present kubeconfig of any member that the list does not know.
func (l Ledger) Unlisted() *Revocation {
	spec := RevocationSpec{Unlisted: &Unlisted{}, Reason: "it is a kubeconfig from an earlier version; get a new one with 'holon kubeconfig' on a node"}
	for _, c := range l {
		if c.Spec.Owner && IsEarlier(c.Name) {
			spec.Unlisted.Except = append(spec.Unlisted.Except, c.Name)
		}
	}
	return NewRevocation(spec)
}

// Expired reports whether no node can accept a credential any more, even one whose clock is a little behind.
func (a *Access) Expired(c *IssuedCredential) bool {
	now, known := a.time()
	end, err := time.Parse(time.RFC3339, c.Spec.Expires)
	return known && err == nil && now.Sub(end) > clockGrace
}

// Revoked reports whether a Revocation covers a credential.
func (a *Access) Revoked(c *IssuedCredential) bool {
	return a.RevokedNow(User{User: rbac.User{Name: c.Spec.User}, serial: c.Name})
}

// RevokedNow reports whether a Revocation covers somebody who was let in before.
func (a *Access) RevokedNow(u User) bool {
	_, revoked := a.current()
	return revocationOf(revoked, u) != nil
}

// OwnerRevocations end the kubeconfigs of an evicted member: the one that it must have, and any others that it has listed.
func (a *Access) OwnerRevocations(peer, reason string) []*Revocation {
	own := NewRevocation(RevocationSpec{Serial: a.OwnerSerial(peer), Reason: reason})
	own.Name = evictionName(peer)
	all := []*Revocation{own}
	for _, c := range a.Ledger() {
		if c.Spec.Owner && c.Spec.Peer == peer && c.Name != own.Spec.Serial {
			all = append(all, NewRevocation(RevocationSpec{Serial: c.Name, Reason: reason}))
		}
	}
	return all
}
