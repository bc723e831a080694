package client

import (
	"context"
	"encoding/json"
	"net/http"

	"holon/node/api/holonv1"
)

// Volumes lists the volumes of all nodes.
func (c *Client) Volumes(ctx context.Context) (list holonv1.VolumeList, err error) {
	err = c.Get(ctx, holonv1.VolumesPath, nil, &list)
	return list, err
}

// UndeleteVolume binds a claim to a volume that is deleted or unused, and creates the claim if it is missing.
func (c *Client) UndeleteVolume(ctx context.Context, u holonv1.VolumeUndeletion) (done holonv1.VolumeUndeleted, err error) {
	body, err := json.Marshal(u)
	if err == nil {
		body, err = c.Do(ctx, Request{Method: http.MethodPost, Path: holonv1.UndeletePath, Body: body})
	}
	if err == nil {
		err = json.Unmarshal(body, &done)
	}
	return done, err
}
