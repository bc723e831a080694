package shim

import "time"

// Bounds of everything that could grow.
const (
	DrainTimeout       = 2 * time.Second  // for output that a lost descendant holds open
	quickExit          = 10 * time.Second // an exit this soon may be a taken port
	forwardConnsMax    = 1024             // per forwarded TCP port
	forwardSessionsMax = 256              // per forwarded UDP port
	forwardPatience    = time.Second      // of idleness, after which a connection makes room for one of its own client
	forwardSessionIdle = time.Minute
	gcPercent          = 25
	garbageBytesMax    = 1 << 20 // left uncollected after the start
	StateFileBytesMax  = 4 << 10
	StartFileBytesMax  = 8 << 20 // environment and arguments, as JSON
)
