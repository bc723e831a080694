package live

import (
	"bytes"
	"os"
	"testing"
)

const programBytesMax = 76_000_000

func TestTheProgramStaysSmall(t *testing.T) {
	info, err := os.Stat(holonProgram)
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > programBytesMax {
		t.Errorf("the program has %d bytes, more than %d. If it grew by a quarter, something calls methods by reflection, "+
			"as text/template does: the first <ReflectMethod> that -ldflags=-dumpdep prints is the cause", info.Size(), programBytesMax)
	}
}

// Pods also run without the embedded shim, so no other test would notice a build that lost it.
func TestTheProgramEmbedsTheShim(t *testing.T) {
	program, err := os.ReadFile(holonProgram)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(program, []byte("path\tholon/runtime/process/shim/cmd\n")) { // from the shim's build information
		t.Error("the program does not contain holon-shim: build it with 'make build'")
	}
}
