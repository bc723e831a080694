package route

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/node/api/holonv1"
)

// None is the request of a route that reads no body, or the answer of one that only says that it has succeeded.
type None struct{}

// JSON makes a Handler of a function from a request to an answer.
func JSON[Q, A any](serve func(*Call, Q) (A, error)) Handler { return JSONOver(*new(Q), serve) }

// JSONOver is JSON for a request whose fields have defaults. They are copied for each call, so they must not hold maps or slices.
func JSONOver[Q, A any](defaults Q, serve func(*Call, Q) (A, error)) Handler {
	return func(c *Call) error {
		request := defaults
		if err := c.Decode(&request); err != nil {
			return err
		}
		answer, err := serve(c, request)
		if err != nil {
			return err
		}
		var body any = answer
		if _, nothing := body.(None); nothing {
			body = Success()
		}
		WriteJSON(c.Writer, c.Request, cmp.Or(c.row.Code, http.StatusOK), body)
		return nil
	}
}

// Work is something long that says how it goes. It may call progress from several goroutines.
type Work = func(ctx context.Context, progress func(string)) error

// Progress makes a Handler that answers in lines of holonv1.Progress. An error of begin refuses the request; one of the work
// is the last line.
func Progress[Q any](begin func(*Call, Q) (Work, error)) Handler {
	return func(c *Call) error {
		var request Q
		if err := c.Decode(&request); err != nil {
			return err
		}
		work, err := begin(c, request)
		if err != nil {
			return err
		}
		lines := c.Lines(0)
		if err := work(c.Context(), func(text string) { lines.Send(holonv1.Progress{Progress: text}) }); err != nil {
			lines.Send(holonv1.Progress{Error: err.Error()})
		} else {
			lines.Send(holonv1.Progress{Done: true})
		}
		return nil
	}
}

// Decode reads the body into a request.
func (c *Call) Decode(request any) error {
	if _, nothing := request.(*None); nothing {
		return nil
	}
	body, err := ReadBody(c.Writer, c.Request)
	if err != nil || len(body) == 0 && c.row.MayBeEmpty {
		return err
	}
	switch err := json.Unmarshal(body, request); {
	case err == nil:
		return nil
	case c.row.Unreadable != nil:
		return apierrors.NewBadRequest(c.row.Unreadable(c, err))
	default:
		return apierrors.NewBadRequest("the body cannot be read: " + err.Error())
	}
}

// NotA is a Row.Unreadable that names the request.
func NotA(request string) func(*Call, error) string {
	return func(_ *Call, err error) string { return "the body cannot be read as " + request + ": " + err.Error() }
}

// Says is a Row.Unreadable with fixed words.
func Says(words string) func(*Call, error) string { return func(*Call, error) string { return words } }

// Discreetly is the Row.Unreadable of a request that holds secrets, which the decoder's error could quote.
func Discreetly(c *Call, _ error) string {
	return "the body is not the JSON object that " + c.URL.Path + " takes"
}
