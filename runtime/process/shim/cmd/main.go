// Command cmd is holon-shim, the shim as a program of its own. The Makefile builds it and embeds it in holon.
package main

import (
	"os"

	"holon/runtime/process/shim"
)

func main() { os.Exit(shim.Main(os.Args[1:])) }
