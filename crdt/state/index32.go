//go:build 386 || arm || mips || mipsle

package state

// SlotIndex numbers the slots of a workload. A DaemonSet's has 48 bits, more than an int has here.
type SlotIndex = int64
