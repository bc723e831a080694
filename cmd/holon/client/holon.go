package client

import (
	"context"
	"time"

	"holon/node/api/holonv1"
)

// Paths of holon's own API group. Package holonv1 has them all.
const (
	GroupPath  = holonv1.Path
	StatusPath = holonv1.StatusPath
	TokensPath = holonv1.TokensPath
)

func (c *Client) CreateToken(ctx context.Context, uses int, ttl time.Duration) (holonv1.TokenCreated, error) {
	var answer holonv1.TokenCreated
	err := c.Post(ctx, TokensPath, holonv1.TokenRequest{Uses: uses, TTLSeconds: int64(ttl / time.Second)}, &answer)
	return answer, err
}
