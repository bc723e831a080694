package shim

import "errors"

// Kind classifies a failed start. Its values are those of runtime.Kind.
type Kind string

// The kinds that a shim reports.
const (
	BadCommand  Kind = "BadCommand"
	BadSpec     Kind = "BadSpec"
	Failed      Kind = "Failed"
	NoAddress   Kind = "NoAddress"
	OutOfMemory Kind = "OutOfMemory"
	PortTaken   Kind = "PortTaken"
)

// Error is a failure whose kind is known.
type Error struct {
	Kind Kind
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }

func (e *Error) Unwrap() error { return e.Err }

// KindOf returns the kind of err, or Failed if err is not an *Error.
func KindOf(err error) Kind {
	var e *Error
	if errors.As(err, &e) {
		return e.Kind
	}
	return Failed
}
