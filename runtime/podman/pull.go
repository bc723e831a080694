//go:build remote

package podman

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/containers/podman/v5/pkg/auth"
	"github.com/containers/podman/v5/pkg/bindings"
	"github.com/containers/podman/v5/pkg/bindings/images"
	"holon/runtime"
)

// unpackPace is the least speed, in compressed bytes a second, at which Podman is expected to unpack layers. It reports
// nothing meanwhile, so a large image may be silent for longer.
const unpackPace = 1 << 20

// pull downloads an image for as long as that makes progress.
func (r *Runtime) pull(ctx context.Context, op, ref string, login runtime.Auth) error {
	return r.link.follow(ctx, r.cfg.PullTimeout, op, func(ctx context.Context, idle *time.Timer) error {
		err := pullWithProgress(ctx, ref, login, func(size int64) {
			idle.Reset(r.cfg.PullTimeout + time.Duration(size/unpackPace)*time.Second)
		})
		if bare, ok := errors.AsType[bareError](err); ok && !bare.explains() {
			idle.Reset(r.cfg.PullTimeout)
			err = pullQuietly(ctx, ref, login)
		}
		if err != nil && errors.Is(context.Cause(ctx), errIdle) { // a registry that hangs is no reason to drop the connection to Podman
			return failed(op, fmt.Errorf("the pull made no progress for %v", r.cfg.PullTimeout))
		}
		return err
	})
}

// bareError is how Podman 5 refuses a pull with progress before the first layer: with only the innermost cause, which leaves out
// who was asked and what the mirrors said.
type bareError string

func (e bareError) Error() string { return string(e) }

// explains reports whether the cause is enough. Asking again would then only double a wait, or a failed login.
func (e bareError) explains() bool {
	return silence.MatchString(string(e)) || trouble.MatchString(string(e)) || refusal.MatchString(string(e))
}

// pullReport is a line of the answer to a pull with progress.
type pullReport struct {
	ID             string // of a layer
	ProgressDetail struct{ Total int64 }
	Error, Message string
}

// pullWithProgress uses Podman's Docker API, since its own reports no bytes. progress is called about once a second while some
// arrive, with the size of the layers so far.
func pullWithProgress(ctx context.Context, ref string, login runtime.Auth, progress func(size int64)) error {
	conn, err := bindings.GetClient(ctx)
	if err != nil {
		return err
	}
	base := "http://d"
	if conn.URI.Scheme == "tcp" {
		base = "http://" + conn.URI.Host + conn.URI.Path
	}
	// The node tries again by itself, and has other nodes to ask meanwhile.
	query := url.Values{"fromImage": {ref}, "retry": {"0"}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/v1.40/images/create?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	header, err := auth.MakeXRegistryAuthHeader(nil, login.User, login.Password)
	if err != nil {
		return err
	}
	if header != nil {
		req.Header = header
	}
	resp, err := conn.Client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	sizes, size := map[string]int64{}, int64(0)
	for lines := json.NewDecoder(resp.Body); ; {
		var report pullReport
		switch err := lines.Decode(&report); {
		case errors.Is(err, io.EOF) && resp.StatusCode == http.StatusOK:
			return nil
		case err != nil:
			return fmt.Errorf("unable to process API response %q: %w", resp.Status, err)
		case report.Error != "":
			return errors.New(report.Error)
		case report.Message != "":
			return bareError(report.Message)
		}
		if more := report.ProgressDetail.Total - sizes[report.ID]; more > 0 {
			sizes[report.ID], size = report.ProgressDetail.Total, size+more
		}
		progress(size)
	}
}

// pullQuietly uses Podman's own API, whose errors are complete.
func pullQuietly(ctx context.Context, ref string, login runtime.Auth) error {
	options := &images.PullOptions{Quiet: ptr(true), Retry: ptr(uint(0))}
	if login != (runtime.Auth{}) {
		options.Username, options.Password = &login.User, &login.Password
	}
	_, err := images.Pull(ctx, ref, options)
	return err
}
