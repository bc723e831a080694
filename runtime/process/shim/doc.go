// Package shim supervises one attempt of a container for the process runtime, as conmon does for Podman. It starts the program,
// writes its log, forwards its host ports and records how it ended. Package process describes the files.
//
// There is one shim per container, so every import costs each pod memory and start time. In particular the shim does not import
// package runtime, whose libraries compile regular expressions at start-up. TestImports guards this.
package shim
