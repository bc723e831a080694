package access

import (
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/rbac"
)

// Answer fills in the status of a question of u about rights. The issuer judges tokens.
func (a *Access) Answer(u User, question runtime.Object, issuer *Issuer) {
	switch q := question.(type) {
	case *authorizationv1.SelfSubjectAccessReview:
		q.Status = a.decide(u, q.Spec.ResourceAttributes, q.Spec.NonResourceAttributes)
	case *authorizationv1.SubjectAccessReview:
		q.Status = a.decide(subjectOf(q.Spec), q.Spec.ResourceAttributes, q.Spec.NonResourceAttributes)
	case *authorizationv1.LocalSubjectAccessReview:
		q.Status = a.decideIn(q.Namespace, q.Spec)
	case *authorizationv1.SelfSubjectRulesReview:
		q.Status = a.rulesOf(u, q.Spec.Namespace)
	case *authenticationv1.SelfSubjectReview:
		q.Status.UserInfo = authenticationv1.UserInfo{Username: u.Name, Groups: u.Groups}
	case *authenticationv1.TokenReview:
		token := q.Spec.Token
		q.Spec.Token = "" // it is shown to nobody again
		q.Status = a.whose(token, q.Spec.Audiences, issuer)
	}
}

func (a *Access) decideIn(namespace string, spec authorizationv1.SubjectAccessReviewSpec) authorizationv1.SubjectAccessReviewStatus {
	attributes := spec.ResourceAttributes
	if attributes != nil {
		local := *attributes
		local.Namespace = namespace
		attributes = &local
	}
	return a.decide(subjectOf(spec), attributes, nil)
}

func subjectOf(spec authorizationv1.SubjectAccessReviewSpec) User {
	return User{User: rbac.User{Name: spec.User, Groups: spec.Groups}}
}

func (a *Access) decide(u User, on *authorizationv1.ResourceAttributes, at *authorizationv1.NonResourceAttributes) authorizationv1.SubjectAccessReviewStatus {
	var ask rbac.Request
	switch {
	case on != nil:
		ask = rbac.Request{Verb: on.Verb, Group: on.Group, Resource: on.Resource, Subresource: on.Subresource, Namespace: on.Namespace, Name: on.Name}
	case at != nil:
		ask = rbac.Request{Verb: at.Verb, Path: at.Path}
	default:
		return authorizationv1.SubjectAccessReviewStatus{EvaluationError: "neither resourceAttributes nor nonResourceAttributes are there"}
	}
	if err := a.good(u); err != nil {
		return authorizationv1.SubjectAccessReviewStatus{Denied: true, Reason: err.Error()}
	}
	policy, _ := a.current()
	return authorizationv1.SubjectAccessReviewStatus{Allowed: rbac.Basic(ask) || policy.Allows(u.User, ask)}
}

func (a *Access) rulesOf(u User, namespace string) authorizationv1.SubjectRulesReviewStatus {
	status := authorizationv1.SubjectRulesReviewStatus{ResourceRules: []authorizationv1.ResourceRule{}, NonResourceRules: []authorizationv1.NonResourceRule{}}
	policy, _ := a.current()
	for _, rule := range append(policy.RulesFor(u.User, namespace), rbac.BasicRules...) {
		addRule(&status, rule)
	}
	return status
}

func addRule(s *authorizationv1.SubjectRulesReviewStatus, rule rbacv1.PolicyRule) {
	if len(rule.NonResourceURLs) > 0 {
		s.NonResourceRules = append(s.NonResourceRules, authorizationv1.NonResourceRule{Verbs: rule.Verbs, NonResourceURLs: rule.NonResourceURLs})
		return
	}
	s.ResourceRules = append(s.ResourceRules, authorizationv1.ResourceRule{
		Verbs: rule.Verbs, APIGroups: rule.APIGroups, Resources: rule.Resources, ResourceNames: rule.ResourceNames,
	})
}

// whose answers a program that was shown a token and cannot judge it: whose it is, if
// this node would take it, too, but for its audience.
func (a *Access) whose(token string, audiences []string, issuer *Issuer) authenticationv1.TokenReviewStatus {
	if len(audiences) == 0 {
		audiences = []string{apiAudience}
	}
	u, of, err := issuer.identify(token, audiences)
	if err == nil {
		err = a.good(u)
	}
	if err != nil {
		return authenticationv1.TokenReviewStatus{Error: err.Error()}
	}
	u = u.authenticated()
	return authenticationv1.TokenReviewStatus{Authenticated: true, Audiences: of, User: issuer.describe(u)}
}

// describe says, for a ServiceAccount, also which token it has shown and where its pod runs.
func (i *Issuer) describe(u User) authenticationv1.UserInfo {
	info := authenticationv1.UserInfo{Username: u.Name, Groups: u.Groups}
	if u.bound == nil {
		return info
	}
	info.UID, info.Extra = u.bound.Account.UID, map[string]authenticationv1.ExtraValue{}
	extra := func(name, value string) {
		if value != "" {
			info.Extra["authentication.kubernetes.io/"+name] = authenticationv1.ExtraValue{value}
		}
	}
	if extra("credential-id", "JTI="+u.serial); u.bound.Pod == nil {
		return info
	}
	pod, _ := i.Cache.Get(u.bound.podKey())
	spec, _ := pod.Value()["spec"].(map[string]any)
	name, _ := spec["nodeName"].(string)
	node, _ := i.Cache.Get(cache.Key{Resource: state.Nodes, Name: name})
	extra("pod-name", u.bound.Pod.Name)
	extra("pod-uid", u.bound.Pod.UID)
	extra("node-name", name)
	extra("node-uid", cache.UIDOf(node.Value()))
	return info
}
