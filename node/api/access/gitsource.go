package access

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/rbac"
)

// mayFollow refuses a GitSource to whoever could not act as its account, or read its Secret or its values, without it:
// the repository decides what the account does, and the URL where the Secret goes.
func (a *Access) mayFollow(u User, namespace string, spec *state.GitSourceSpec) error {
	err := a.Allows(u, rbac.Request{Verb: "impersonate", Resource: state.ServiceAccounts, Namespace: namespace, Name: spec.ServiceAccountName})
	if err == nil && spec.ValuesFrom != "" {
		err = a.Allows(u, rbac.Request{Verb: "get", Resource: state.ConfigMaps, Namespace: namespace, Name: spec.ValuesFrom})
	}
	if err != nil || spec.SecretName == "" {
		return err
	}
	return a.Allows(u, rbac.Request{Verb: "get", Resource: state.Secrets, Namespace: namespace, Name: spec.SecretName})
}

// mayRelease refuses a Release to whoever could not read its Secret, which the URL could send anywhere.
func (a *Access) mayRelease(u User, spec *state.ReleaseSpec) error {
	if spec.SecretName == "" {
		return nil
	}
	return a.Allows(u, rbac.Request{Verb: "get", Resource: state.Secrets, Namespace: metav1.NamespaceSystem, Name: spec.SecretName})
}

// changesGitSource reports whether an update gives a GitSource another spec, or a Release another repository or Secret.
func changesGitSource(obj, old runtime.Object) bool {
	if next, is := obj.(*state.Release); is {
		before, was := old.(*state.Release)
		return !was || next.Spec.Digest() != before.Spec.Digest()
	}
	next, is := obj.(*state.GitSource)
	before, was := old.(*state.GitSource)
	return is && (!was || !next.Spec.Equal(&before.Spec))
}
