package replica

import "holon/node/core/internal/frame"

// The first bytes of the frames that are not the replica's. They stay for programs written against 0.2.0.
const (
	KindSwim      = frame.Swim
	KindStatus    = frame.Status
	KindStatusAsk = frame.StatusAsk
)
