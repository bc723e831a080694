package agent

import "path/filepath"

// Files names what an agent may leave in the directory of its socket.
func Files(socket string) []string {
	socket = filepath.Base(socket)
	return []string{socket, freshSocket(socket), claimFile(socket), FarSocketName, accessLogName, accessLogName + ".1"}
}
