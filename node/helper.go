package node

import "holon/node/internal/volume/tree"

// RunHelper must be called first in main by a program that runs a node without root. Such a node starts the program
// again to read and write the volumes of rootless containers. In that process, RunHelper does not return.
func RunHelper() { tree.RunHelper() }
