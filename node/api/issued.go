package api

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
)

// forgetMax is how many expired credentials are taken off the list with each new one. More than one,
// so that the list shrinks; few, so that nobody waits for it.
const forgetMax = 8

// OwnerCredential issues the credential for the kubeconfig of this node, whose peer ID is given. Former is the
// kubeconfig that it replaces, if any. Once the node is a member, the caller runs list.
func (s *Server) OwnerCredential(peer string, former []byte) (c access.Credential, list func(context.Context) error, err error) {
	c, earlier, err := s.config.CA.OwnerCredential(s.access.OwnerSerial(peer), former)
	return c, func(ctx context.Context) error {
		if earlier != "" { // first: a member that has listed anything counts as having listed this
			if err := s.credentials.listIssued(ctx, access.Credential{User: c.User, Groups: c.Groups, Serial: earlier}, true); err != nil {
				return err
			}
		}
		return s.credentials.listIssued(ctx, c, true)
	}, err
}

// listIssued notes that this node has issued a credential.
func (h *credentialHandlers) listIssued(ctx context.Context, c access.Credential, owner bool) error {
	status, err := h.backend.Status(ctx)
	if err != nil {
		return err
	}
	entry := &access.IssuedCredential{Spec: access.IssuedSpec{
		User: c.User, Groups: c.Groups, Expires: c.Expires, Node: status.Node, Peer: status.Peer, Owner: owner,
	}}
	entry.Name = c.Serial
	kind := state.Builtin().Look(state.IssuedCredentials)
	entry.APIVersion, entry.Kind = kind.APIVersion, kind.Kind
	return h.ensure(ctx, cache.Key{Resource: state.IssuedCredentials, Name: entry.Name}, entry)
}

// forgetExpired takes some expired credentials off the list. What fails is tried again with the next one.
func (h *credentialHandlers) forgetExpired(ctx context.Context) {
	left := forgetMax
	for _, c := range h.access.Ledger() {
		if left > 0 && h.access.Expired(&c) {
			left--
			m := holonv1.Mutation{Key: cache.Key{Resource: state.IssuedCredentials, Name: c.Name}, UID: string(c.UID), Actor: access.NameOf(ctx)}
			if _, err := h.backend.Mutate(ctx, m); err != nil {
				h.log.Debug("an expired credential stays on the list", "serial", c.Name, "error", err)
			}
		}
	}
}

// ensure stores an object of the server's own making, unless there is one of its name.
func (h *credentialHandlers) ensure(ctx context.Context, key cache.Key, obj runtime.Object) error {
	value, err := kinds.ToMap(obj)
	if err != nil {
		return err
	}
	value["metadata"] = clientMetadata(value, nil)
	_, err = h.backend.Mutate(ctx, holonv1.Mutation{Key: key, New: value, Actor: access.NameOf(ctx)})
	if err != nil && !errors.Is(err, holonv1.ErrExists) {
		return err
	}
	awaitShown(ctx, h.cache, key, func(_ cache.Object, there bool) bool { return there })
	return nil
}
