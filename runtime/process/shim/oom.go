package shim

import "os"

const oomScoreFile = "/proc/self/oom_score_adj"

// dropOOMShield gives up the daemon's protection from the OOM killer, which a pod must not inherit. Raising the score needs no privilege.
func dropOOMShield(file string) {
	if score, _ := os.ReadFile(file); len(score) > 0 && score[0] == '-' {
		_ = os.WriteFile(file, []byte("0"), 0) // without a writable /proc, the daemon could not have lowered it
	}
}
