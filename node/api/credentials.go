package api

import (
	"cmp"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/rbac"
)

// credentialHandlers issue credentials and console links, keep the list of what was issued, and revoke the
// credentials of a member that is evicted.
type credentialHandlers struct {
	backend interface {
		Members
		Writer
	}
	cache  *cache.Cache
	log    *slog.Logger
	ca     *access.CA // nil: this node cannot sign
	access *access.Access
	issuer *access.Issuer
}

// createCredential issues a credential to whoever may do everything: with one he makes
// himself anybody.
func (h *credentialHandlers) createCredential(w http.ResponseWriter, r *http.Request) error {
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	var ask access.CredentialRequest
	if err := json.Unmarshal(body, &ask); err != nil {
		return apierrors.NewBadRequest("the body cannot be read as a request for a credential: " + err.Error())
	}
	if err := ask.Check(); err != nil {
		return err
	}
	if u := access.UserOf(r.Context()); !slices.Contains(u.Groups, rbac.MastersGroup) {
		return access.Forbidden(u.Name, intentIn(r.Context()).right)
	}
	if h.ca == nil {
		return apierrors.NewServiceUnavailable("this node has no key to sign credentials with")
	}
	c, err := h.issuer.Credential(ask)
	if err == nil {
		err = h.listIssued(r.Context(), c, false)
	}
	switch {
	case errors.Is(err, access.ErrNoTime):
		return apierrors.NewServiceUnavailable(err.Error())
	case err != nil:
		return ofBackend(err, holonResource("credentials"), ask.User)
	}
	h.forgetExpired(r.Context())
	h.log.Info("credential issued", "user", c.User, "groups", c.Groups, "serial", c.Serial, "expires", c.Expires, "token", ask.Token, "by", access.NameOf(r.Context()))
	writeJSON(w, r, http.StatusCreated, c)
	return nil
}

// LinkRequest asks for a link to the console of a node; without a name, of the one that is asked.
type LinkRequest struct {
	Node       string `json:"node,omitempty"`
	TTLSeconds int32  `json:"ttlSeconds,omitempty"`
}

// Link opens one session in the console, with the rights of the user who asked for it.
type Link struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

func (h *credentialHandlers) createLink(w http.ResponseWriter, r *http.Request) error {
	ask := LinkRequest{TTLSeconds: int32(access.LinkLife / time.Second)}
	if err := readAsk(w, r, &ask); err != nil {
		return err
	}
	status, err := h.backend.Status(r.Context())
	if err != nil {
		return ofBackend(err, holonResource("links"), "")
	}
	user, node := access.UserOf(r.Context()), cmp.Or(ask.Node, status.Node)
	if node != status.Node { // the link tells that node's address
		if err := h.access.Allows(user, rbac.Request{Verb: "get", Group: kinds.HolonGroup, Resource: "status"}); err != nil {
			return err
		}
	}
	server, err := status.ServerOf(node)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	token, expires, err := h.issuer.Link(user, node, time.Duration(ask.TTLSeconds)*time.Second)
	switch {
	case errors.Is(err, ErrInvalid):
		return apierrors.NewBadRequest(strings.TrimPrefix(err.Error(), ErrInvalid.Error()+": "))
	case err != nil:
		return apierrors.NewServiceUnavailable(err.Error())
	}
	h.log.Info("console link issued", "user", user.Name, "for", node, "expires", access.Shown(expires))
	writeJSON(w, r, http.StatusCreated, Link{URL: server + "/#link=" + token, Expires: expires})
	return nil
}
