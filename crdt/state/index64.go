//go:build !(386 || arm || mips || mipsle)

package state

// SlotIndex numbers the slots of a workload. A DaemonSet's has 48 bits. Where those fit, it is the int that callers were written for.
type SlotIndex = int
