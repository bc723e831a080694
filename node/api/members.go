package api

import (
	"context"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/holonv1"
	"holon/node/internal/kube/route"
)

// Members joins nodes to the cluster and parts them from it.
type Members interface {
	// Status is this node's view of the cluster.
	Status(ctx context.Context) (holonv1.ClusterStatus, error)
	// CreateToken, Tokens and RevokeToken manage join tokens.
	CreateToken(ctx context.Context, uses int, ttl time.Duration) (token string, info holonv1.TokenInfo, err error)
	Tokens(ctx context.Context) ([]holonv1.TokenInfo, error)
	RevokeToken(ctx context.Context, id string) error
	// Leave removes this node from the cluster for good; Drain stops its pods
	// and moves them away (`holon down` follows it with a signal of its own).
	Leave(ctx context.Context, progress func(string)) error
	Drain(ctx context.Context, progress func(string)) error
	// EvictMember ends the membership of another node for good: by its name, or by its peer
	// ID where several bore one.
	EvictMember(ctx context.Context, member string, e holonv1.MemberEviction) error
	// ConfirmSync lets a sync of this node drop what its peers have deleted, though
	// it is much.
	ConfirmSync(ctx context.Context, progress func(string)) error
}

// memberRoutes serve `holon token`, `down` and `node leave`.
func memberRoutes(b Members) []route.Row {
	list := func(c *route.Call, _ route.None) (holonv1.TokenList, error) {
		tokens, err := b.Tokens(c.Context())
		return holonv1.TokenList{Items: append([]holonv1.TokenInfo{}, tokens...)}, err
	}
	create := func(c *route.Call, ask holonv1.TokenRequest) (made holonv1.TokenCreated, err error) {
		if ask.Uses <= 0 || ask.TTLSeconds <= 0 {
			return made, apierrors.NewBadRequest(fmt.Sprintf("uses (%d) and ttlSeconds (%d) must be greater than 0", ask.Uses, ask.TTLSeconds))
		}
		made.Token, made.Info, err = b.CreateToken(c.Context(), ask.Uses, time.Duration(ask.TTLSeconds)*time.Second)
		return made, err
	}
	revoke := func(c *route.Call, _ route.None) (route.None, error) {
		return route.None{}, route.ErrorFor(b.RevokeToken(c.Context(), c.Name()), route.Resource("tokens"), c.Name())
	}
	doing := func(work route.Work) route.Handler {
		return route.Progress(func(*route.Call, route.None) (route.Work, error) { return work, nil })
	}
	return []route.Row{
		{Method: "GET", Path: holonv1.TokensPath, Serve: route.JSON(list)},
		{
			Method: "POST", Path: holonv1.TokensPath, Code: http.StatusCreated, MayBeEmpty: true, Unreadable: route.NotA("a token request"),
			Serve: route.JSONOver(holonv1.TokenRequest{Uses: 1, TTLSeconds: int64((24 * time.Hour).Seconds())}, create),
		},
		{Method: "DELETE", Path: holonv1.TokensPath + "/{name}", Serve: route.JSON(revoke)},
		{Method: "POST", Path: holonv1.DrainPath, Serve: doing(b.Drain), Lasts: route.Always},
		{Method: "POST", Path: holonv1.LeavePath, Serve: doing(b.Leave), Lasts: route.Always},
		{Method: "POST", Path: holonv1.ConfirmSyncPath, Serve: doing(b.ConfirmSync)},
	}
}
