package cli

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

// FollowProgress posts to path and prints what the node says it is doing.
func FollowProgress(ctx context.Context, a *client.App, c *client.Client, path string) error {
	return FollowRequest(ctx, a, c, client.Request{Method: http.MethodPost, Path: path, Body: []byte("{}")})
}

// FollowRequest is FollowProgress for any request.
func FollowRequest(ctx context.Context, a *client.App, c *client.Client, r client.Request) error {
	body, err := c.Open(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()
	decoder := json.NewDecoder(body)
	for {
		var line holonv1.Progress
		if err := decoder.Decode(&line); errors.Is(err, io.EOF) {
			return errors.New("the node stopped before it was done; see its log")
		} else if err != nil {
			return c.Explain(err)
		}
		switch {
		case line.Error != "":
			return errors.New(line.Error)
		case line.Done:
			return nil
		}
		term.Fprintf(a.Err, "%v\n", line.Progress)
	}
}
