package access

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/crdt/state"
	"holon/node/api/rbac"
)

// Actor is a user as one node tells another of him, and of his credential.
type Actor struct {
	User   string   `json:"user"`
	Groups []string `json:"groups,omitempty"`
	Serial string   `json:"serial,omitempty"`
	By     string   `json:"by,omitempty"` // who acts as him
	// From and Until are when the credential is good, in seconds since 1970 of cluster time;
	// Until 0: for ever.
	From  int64  `json:"from,omitempty"`
	Until int64  `json:"until,omitempty"`
	Bound *Bound `json:"bound,omitempty"` // of a ServiceAccount's token
}

// Owner is who runs a node.
var Owner = Actor{User: AdminUser, Groups: []string{AdminGroup}}

// ActorOf is the user of a request as others are told of him.
func ActorOf(ctx context.Context) Actor {
	u := UserOf(ctx)
	from, until := u.life.seconds()
	return Actor{User: u.Name, Groups: u.Groups, Serial: u.serial, By: u.by, From: from, Until: until, Bound: u.bound}
}

func (who Actor) acting() User {
	return User{User: rbac.User{Name: who.User, Groups: who.Groups}, serial: who.Serial, by: who.By, life: lifeOf(who.From, who.Until), bound: who.Bound}
}

// Use lets somebody exec, attach, portforward or log what a pod of this node says and does,
// as long as he may: then the context ends, see Over. The node that was asked judges him by
// what it has; who runs the pod judges by what it has itself, so on either side of a split
// whoever has taken away the right is heard.
func (a *Access) Use(ctx context.Context, who Actor, namespace, pod, subresource string) (_ context.Context, over func(), err error) {
	ask := rbac.Request{Verb: "create", Resource: state.Pods, Subresource: subresource, Namespace: namespace, Name: pod}
	if subresource == "log" {
		ask.Verb = "get"
	}
	u := who.acting()
	return a.Hold(ctx, u, func() error { return a.Allows(u, ask) })
}

// Read is Use of the copy that this node keeps for a Snapshot.
func (a *Access) Read(ctx context.Context, who Actor, snapshot string) (_ context.Context, over func(), err error) {
	u, of := who.acting(), schema.ParseGroupResource(state.Snapshots)
	ask := rbac.Request{Verb: "get", Group: of.Group, Resource: of.Resource, Subresource: "data", Name: snapshot}
	return a.Hold(ctx, u, func() error { return a.Allows(u, ask) })
}

// ExecIn is the right to run commands in every pod of a namespace.
func ExecIn(namespace string) rbac.Request {
	return rbac.Request{Verb: "create", Resource: state.Pods, Subresource: "exec", Namespace: namespace}
}

// Files is Use of the files of a claim. They are open to whoever may exec in the pods that mount it,
// so that right is needed, besides the right to get the claim, or to update it for replacing them.
func (a *Access) Files(ctx context.Context, who Actor, namespace, claim string, replace bool) (_ context.Context, over func(), err error) {
	u, ask := who.acting(), rbac.Request{Verb: "get", Resource: state.Claims, Namespace: namespace, Name: claim}
	if replace {
		ask.Verb = "update"
	}
	return a.Hold(ctx, u, func() error { return cmp.Or(a.Allows(u, ExecIn(namespace)), a.Allows(u, ask)) })
}

// What a request says whose rights it is to be judged by.
const (
	impersonatePrefix = "Impersonate-"
	impersonateUser   = impersonatePrefix + "User"
	impersonateUID    = impersonatePrefix + "Uid"
	impersonateGroup  = impersonatePrefix + "Group"
	// anonymousUser is nobody: without a credential nothing is answered.
	anonymousUser = "system:anonymous"
)

// ActsAs is the user that a request shall be judged as: u, or whom it says that u acts as,
// by Kubernetes' rules (verb impersonate of users, groups and serviceaccounts).
func (a *Access) ActsAs(u User, h http.Header) (User, error) {
	name, groups := h.Get(impersonateUser), h[impersonateGroup]
	for header := range h {
		if strings.HasPrefix(header, impersonatePrefix) && header != impersonateUser && header != impersonateGroup && (header != impersonateUID || name == "") {
			return User{}, apierrors.NewBadRequest(header + ": holon's users only have a name and groups")
		}
	}
	switch {
	case name == "" && len(groups) == 0:
		return u, nil
	case name == "" || len(h[impersonateUser]) != 1 || len(name) > userNameMax:
		return User{}, apierrors.NewBadRequest("to act as somebody else, name one user and optionally their groups")
	case name == anonymousUser:
		return User{}, apierrors.NewBadRequest("anonymous access is not possible: use a credential")
	case len(groups) > groupsMax || slices.ContainsFunc(groups, func(g string) bool { return g == "" || len(g) > userNameMax }):
		return User{}, apierrors.NewBadRequest("these are not groups that a user can have")
	}
	ask := rbac.Request{Verb: "impersonate", Resource: "users", Name: name}
	as := User{User: rbac.User{Name: name, Groups: groups}, serial: u.serial, life: u.life, bound: u.bound, by: u.Name}
	if namespace, account, is := rbac.AccountOf(name); is {
		ask.Resource, ask.Namespace, ask.Name = state.ServiceAccounts, namespace, account
		if len(groups) == 0 {
			as.Groups = accountGroups(ask.Namespace)
		}
	}
	if err := a.Allows(u, ask); err != nil {
		return User{}, err
	}
	if uid := h.Get(impersonateUID); uid != "" { // no right depends on it, but naming one needs a right of its own
		if err := a.Allows(u, rbac.Request{Verb: "impersonate", Group: "authentication.k8s.io", Resource: "uids", Name: uid}); err != nil {
			return User{}, err
		}
	}
	for _, g := range groups {
		if err := a.Allows(u, rbac.Request{Verb: "impersonate", Resource: "groups", Name: g}); err != nil {
			return User{}, err
		}
		if g == rbac.MastersGroup && !slices.Contains(u.Groups, g) {
			return User{}, denied("only members of the group %s can act as one, regardless of roles", g)
		}
	}
	return as.authenticated(), nil
}
