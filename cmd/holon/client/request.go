package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"

	"holon/internal/intent"
)

const (
	AcceptJSON  = "application/json"
	AcceptTable = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json"

	// maxResponseBytes bounds an answer that is read as a whole.
	maxResponseBytes = 256 << 20
	// maxQueryBytes leaves room for other headers in the 64 KiB that a node reads. Beyond
	// those HTTP/2 drops the connection, which would look like a node that is down.
	maxQueryBytes = 63 << 10
)

// Request is one call of the API.
type Request struct {
	Method      string // empty: GET
	Path        string
	Query       url.Values
	Accept      string // empty: JSON
	ContentType string // empty: JSON
	Body        []byte
	// Stream is a body of any length; trailer, if any, is complete once it was read.
	Stream  io.Reader
	Trailer http.Header
	// Answered gets a good answer before its body is read, for its headers and trailers.
	Answered func(*http.Response)
}

// Do sends a request and returns the body of a good answer. A bad one is an
// *apierrors.StatusError.
func (c *Client) Do(ctx context.Context, r Request) ([]byte, error) {
	if c.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.Timeout)
		defer cancel()
	}
	body, err := c.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxResponseBytes))
	if err != nil {
		return nil, c.Explain(err)
	}
	return data, nil
}

// Send is Do for a request whose body is a value in JSON, and whose answer is of no interest.
func (c *Client) Send(ctx context.Context, r Request, body any) error {
	return c.Exchange(ctx, r, body, nil)
}

// Exchange is Send that decodes the answer, unless answer is nil.
func (c *Client) Exchange(ctx context.Context, r Request, body, answer any) (err error) {
	if r.Body, err = json.Marshal(body); err != nil {
		return err
	}
	data, err := c.Do(ctx, r)
	if err != nil || answer == nil {
		return err
	}
	return c.Decode(data, answer)
}

// Open sends a request and returns the body of a good answer as a stream.
func (c *Client) Open(ctx context.Context, r Request) (io.ReadCloser, error) {
	if err := c.choose(ctx); err != nil {
		return nil, err
	}
	u := c.base.JoinPath(r.Path)
	u.RawQuery = r.Query.Encode()
	var body io.Reader = bytes.NewReader(r.Body)
	if r.Stream != nil {
		body = r.Stream
	}
	req, err := http.NewRequestWithContext(ctx, cmp.Or(r.Method, http.MethodGet), u.String(), body)
	if err != nil {
		return nil, err
	}
	req.Trailer = r.Trailer
	req.Header.Set("Accept", cmp.Or(r.Accept, AcceptJSON))
	if turn, has := intent.TurnOf(ctx); has {
		req.Header.Set(intent.Header, turn.String())
	}
	if r.Body != nil {
		req.Header.Set("Content-Type", cmp.Or(r.ContentType, "application/json"))
	}
	if len(u.RawQuery) > maxQueryBytes {
		return nil, fmt.Errorf("the selector or other options are too long (%d KiB, at most %d); use fewer terms",
			len(u.RawQuery)>>10, maxQueryBytes>>10)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, c.Explain(err)
	}
	warnings, _ := utilnet.ParseWarningHeaders(resp.Header.Values("Warning"))
	for _, w := range warnings {
		c.warn(w.Text)
	}
	if resp.StatusCode >= 300 {
		defer resp.Body.Close()
		return nil, statusError(resp, c.Server)
	}
	if r.Answered != nil {
		r.Answered(resp)
	}
	return resp.Body, nil
}

// Get reads path into out.
func (c *Client) Get(ctx context.Context, path string, query url.Values, out any) error {
	data, err := c.Do(ctx, Request{Path: path, Query: query})
	if err != nil {
		return err
	}
	return c.Decode(data, out)
}

// Post sends request to path as JSON, and reads the answer into out.
func (c *Client) Post(ctx context.Context, path string, request, out any) error {
	return c.Exchange(ctx, Request{Method: http.MethodPost, Path: path}, request, out)
}

func (c *Client) Decode(data []byte, out any) error {
	if err := json.Unmarshal(data, out); err != nil {
		return fmt.Errorf("%s sent an unexpected answer (%w); is it a holon node of the same version?", c.Server, err)
	}
	return nil
}

// maxErrorBytes bounds the body of a refusal.
const maxErrorBytes = 1 << 20

// statusError reads what the API says about a request it refused.
func statusError(resp *http.Response, where string) error {
	data, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	var status metav1.Status
	if json.Unmarshal(data, &status) == nil && status.Kind == "Status" {
		if status.Code == 0 {
			status.Code = int32(resp.StatusCode)
		}
		return &apierrors.StatusError{ErrStatus: status}
	}
	text := strings.TrimSpace(string(data))
	if text == "" {
		text = http.StatusText(resp.StatusCode)
	}
	return &apierrors.StatusError{ErrStatus: metav1.Status{
		Status: metav1.StatusFailure, Code: int32(resp.StatusCode),
		Message: fmt.Sprintf("%s answered %d: %s", where, resp.StatusCode, text),
	}}
}

// Explain turns a failure to reach the node into a sentence with a next step.
func (c *Client) Explain(err error) error {
	const local = "is the node up? see 'holon up', or 'holon testnet status' for a test node"
	var unknownCA x509.UnknownAuthorityError
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%s refused the connection; %s: %w", c.Server, local, ErrUnreachable)
	case c.socket != "" && errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s does not exist; %s: %w", c.Server, local, ErrUnreachable)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%s belongs to another user; run this as that user, or use a kubeconfig: %w", c.Server, ErrUnreachable)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s did not answer within %v; is the node paused or cut off? try another node (--context) or a longer timeout "+
			"(--request-timeout): %w", c.Server, c.Timeout, ErrUnreachable)
	case errors.As(err, &unknownCA):
		return fmt.Errorf("%s belongs to another cluster than the kubeconfig; make a new one with 'holon kubeconfig': %w",
			c.Server, ErrUnreachable)
	}
	var u *url.Error
	if errors.As(err, &u) {
		err = u.Err
	}
	return fmt.Errorf("cannot connect to %s: %w; %s: %w", c.Server, err, local, ErrUnreachable)
}

// ErrUnreachable marks failures to reach the node at all. Its text never shows.
var ErrUnreachable = errors.New("unreachable")

// ErrorText is the text of an error for the user.
func ErrorText(err error) string {
	if errors.Is(err, ErrUnreachable) {
		return strings.TrimSuffix(err.Error(), ": "+ErrUnreachable.Error())
	}
	return err.Error()
}
