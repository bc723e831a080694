package live

import (
	"os"
	"testing"
)

const programBytesMax = 60_000_000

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
