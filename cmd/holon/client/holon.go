package client

import (
	"context"
	"time"

	"holon/node/api"
)

// Paths of holon's own API group.
const (
	GroupPath  = "/apis/holon.dev/v1"
	StatusPath = GroupPath + "/status"
	TokensPath = GroupPath + "/tokens"
)

func (c *Client) CreateToken(ctx context.Context, uses int, ttl time.Duration) (api.TokenCreated, error) {
	var answer api.TokenCreated
	err := c.Post(ctx, TokensPath, api.TokenRequest{Uses: uses, TTLSeconds: int64(ttl / time.Second)}, &answer)
	return answer, err
}
