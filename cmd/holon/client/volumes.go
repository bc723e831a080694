package client

import (
	"context"
	"encoding/json"
	"net/http"

	"holon/node/api"
)

// Volumes lists the volumes of all nodes.
func (c *Client) Volumes(ctx context.Context) (list api.VolumeList, err error) {
	err = c.Get(ctx, GroupPath+"/volumes", nil, &list)
	return list, err
}

// UndeleteVolume binds a claim to a volume that is deleted or unused, and creates the claim if it is missing.
func (c *Client) UndeleteVolume(ctx context.Context, u api.VolumeUndeletion) (done api.VolumeUndeleted, err error) {
	body, err := json.Marshal(u)
	if err == nil {
		body, err = c.Do(ctx, Request{Method: http.MethodPost, Path: GroupPath + "/volumes/undelete", Body: body})
	}
	if err == nil {
		err = json.Unmarshal(body, &done)
	}
	return done, err
}
