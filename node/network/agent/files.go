package agent

import (
	"path/filepath"

	"holon/node/network/internal/hostports"
)

// Files names what an agent may leave in the directory of its socket.
func Files(socket string) []string {
	socket = filepath.Base(socket)
	return append(hostports.Files(portsFile(socket)), socket, freshSocket(socket), claimFile(socket), FarSocketName, accessLogName, accessLogName+".1")
}
