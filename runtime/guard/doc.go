// Package guard ends a pod before its lease ends, without the daemon.
//
// The daemon keeps one small file for each lease, and moves the deadline in it with every renewal (Dir). Whatever supervises a
// container asks that file before it starts the program, and kills the program when the deadline passes (Watch). A daemon that is
// stopped, killed or starved moves no deadline, so its pods end in time.
//
// In the same way, pods that the daemon freezes are thawed without it (Thaw).
//
// The shim imports this package, so it uses nothing but the standard library and x/sys/unix.
package guard
