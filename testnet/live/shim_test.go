package live

import (
	"bytes"
	"os"
	"testing"

	"holon/testnet/testenv"
)

// Pods also run without the embedded shim, so no other test would notice a build that lost it.
func TestTheProgramEmbedsTheShim(t *testing.T) {
	testenv.Need(t, testenv.Time, testenv.Built("holon"))
	program, err := os.ReadFile(holonProgram)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(program, []byte("path\tholon/runtime/process/shim/cmd\n")) { // from the shim's build information
		t.Error("the program does not contain holon-shim: build it with 'make build'")
	}
}
