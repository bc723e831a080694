package api

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"holon/crdt/state"
	"holon/node/api/access"
	"holon/node/api/rbac"
)

// fillToken puts a token into a Secret of that type, if it is new or has none. The token ends only with the Secret or its ServiceAccount.
// Unlike on Kubernetes the writer needs the right to tokens, or the right to Secrets would be the right to every account.
func (s *Server) fillToken(ctx context.Context, secret *corev1.Secret, uid types.UID, isNew bool, warn *warnings) error {
	account := secret.Annotations[corev1.ServiceAccountNameKey]
	if secret.Type != corev1.SecretTypeServiceAccountToken || account == "" || s.config.CA == nil || !isNew && len(secret.Data[corev1.ServiceAccountTokenKey]) > 0 {
		return nil
	}
	right := rbac.Request{Verb: "create", Resource: state.ServiceAccounts, Subresource: "token", Namespace: secret.Namespace, Name: account}
	if denied := s.access.Allows(access.UserOf(ctx), right); denied != nil {
		warn.add("no token is put into it: %v", denied)
		return nil
	}
	token, accountUID, err := s.issuer.SecretToken(secret.Namespace, account, access.BoundName{Name: secret.Name, UID: string(uid)})
	if errors.Is(err, access.ErrNotFound) {
		warn.add("no token is put into it, since there is no ServiceAccount %s; create that first, and then this Secret again", account)
		return nil
	} else if err != nil {
		return err
	}
	if secret.Data == nil {
		secret.Data = map[string][]byte{}
	}
	secret.Data[corev1.ServiceAccountTokenKey], secret.Data[corev1.ServiceAccountNamespaceKey] = []byte(token), []byte(secret.Namespace)
	secret.Data[corev1.ServiceAccountRootCAKey], secret.Annotations[corev1.ServiceAccountUIDKey] = s.config.CA.CertPEM(), accountUID
	return nil
}
