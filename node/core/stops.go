package core

import "holon/node/core/internal/volume/replicated"

// The requests around a planned stop.
type (
	// StepDown has this node, whose pods are ending, hand its replicated volumes to copies that are in step. Repeat it to learn
	// what still keeps it from stopping; the Ack has that.
	StepDown struct{}
	// AcceptMove says that this node's data directory was moved, and neither restored nor cloned.
	AcceptMove struct{ DryRun bool }
)

func (StepDown) op()   {}
func (AcceptMove) op() {}

// Their answers.
type (
	Duties = replicated.Duties
	Moved  = replicated.Moved
)
