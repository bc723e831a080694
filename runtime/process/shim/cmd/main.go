// Command cmd is holon-shim, the shim as a program of its own, and the guard in Podman's containers. The Makefile builds it
// and embeds it in holon.
package main

import (
	"os"

	"holon/runtime/guard"
	"holon/runtime/process/shim"
)

func main() {
	if guard.IsInit(os.Args) {
		os.Exit(guard.Init(os.Args))
	}
	os.Exit(shim.Main(os.Args[1:]))
}
