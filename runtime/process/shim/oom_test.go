package shim

import (
	"os"
	"path/filepath"
	"testing"
)

// Lowering a real score needs a capability that test machines often lack; testnet/machines looks at real ones.
func TestPodsDoNotInheritTheOOMShield(t *testing.T) {
	for score, want := range map[string]string{"-999\n": "0", "0\n": "0\n", "200\n": "200\n"} {
		file := filepath.Join(t.TempDir(), "oom_score_adj")
		if err := os.WriteFile(file, []byte(score), 0o600); err != nil {
			t.Fatal(err)
		}
		dropOOMShield(file)
		if got, _ := os.ReadFile(file); string(got) != want {
			t.Errorf("%q became %q, want %q", score, got, want)
		}
	}
}
