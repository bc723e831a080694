package daemon

import (
	"os"
	"strings"
)

const (
	oomScoreFile = "/proc/self/oom_score_adj"
	// oomScore is kubelet's: when memory runs out, the kernel kills any pod first.
	oomScore = "-999"
)

// shieldFromOOMKiller protects this process, and the network process, which inherits the score. The shims of the process
// runtime give it up again, and Podman's containers are not our children. A negative score is somebody's choice, and stays.
func shieldFromOOMKiller(file string) error {
	score, err := os.ReadFile(file)
	if err != nil || strings.HasPrefix(string(score), "-") {
		return err
	}
	return os.WriteFile(file, []byte(oomScore), 0)
}
