package intent

import (
	"context"
	"errors"
	"strings"
)

// Header names, on each write of an operation, the Turn under which it was planned.
const Header = "Holon-Operation"

// ErrOvertaken is what a command gets that has lost its turn.
var ErrOvertaken = errors.New("this command was out of reach for too long, and a node or another command has taken its place; " +
	"see 'holon status', and run it again if you still want it")

// A Turn is one holder's time with one record.
type Turn struct{ Namespace, Record, Holder string }

func (t Turn) String() string { return t.Namespace + "/" + t.Record + "/" + t.Holder }

// ParseTurn reads the Header.
func ParseTurn(text string) (t Turn) {
	t.Namespace, text, _ = strings.Cut(text, "/")
	t.Record, t.Holder, _ = strings.Cut(text, "/")
	return t
}

type turnKey struct{}

// WithTurn marks the requests of a context.
func WithTurn(ctx context.Context, t Turn) context.Context {
	return context.WithValue(ctx, turnKey{}, t)
}

// TurnOf reads that mark.
func TurnOf(ctx context.Context) (t Turn, ok bool) {
	t, ok = ctx.Value(turnKey{}).(Turn)
	return t, ok
}
