// Package reserve says how much of a disk holon leaves free. All that writes bulk data goes by it, so that a volume, a move or a
// backup cannot bring its own node under pressure. Sizes are bytes, and total is that of the whole file system.
//
//	free space  ->  Lasting  ->  Tight  ->  Passing  ->  Pressure  ->  none
package reserve

const (
	// The kubelet's figures. The smaller one counts, or a large disk would be full with much room left.
	pressureMax   = 1 << 30
	pressureShare = 20
	// A writer stops a part of Pressure before a line. That is for those who write at the same moment, and for the node's logs.
	slackShare = 8
)

// Pressure is the free space below which a node has DiskPressure.
func Pressure(total int64) int64 { return min(pressureMax, total/pressureShare) }

// Tight is the free space below which a node warns, and removes deleted volumes before their time.
func Tight(total int64) int64 { return 2 * Pressure(total) }

// Lasting is what stays free of data that is meant to stay: volumes, their copies, and backups.
func Lasting(total int64) int64 { return Tight(total) + Pressure(total)/slackShare }

// Passing is what stays free of the spool of a backup. That is gone in minutes, and a tight disk needs its backup most.
func Passing(total int64) int64 { return Pressure(total) + Pressure(total)/slackShare }

// Spendable is how much lasting data may still be written.
func Spendable(free, total int64) int64 { return max(free-Lasting(total), 0) }
