package daemon

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"testing"
)

func TestOnlyCleanMappingsAreReleased(t *testing.T) {
	entry := func(head, file string, anonymous, swap int) string {
		return fmt.Sprintf("%s 00000000 fe:00 12    %s\nRss:  8 kB\nAnonymous:  %d kB\nSwap:  %d kB\nVmFlags: rd\n", head, file, anonymous, swap)
	}
	const program = "/opt/my bin/holon"
	smaps := entry("1000-2000 r-xp", program, 0, 0) + entry("2000-3000 r--p", "", 0, 0) + entry("3000-4000 r--p", program, 4, 0) +
		entry("4000-5000 r--p", program, 0, 4) + entry("5000-6000 rw-p", program, 0, 0) + entry("6000-7000 r--p", program+"2", 0, 0) +
		entry("a000-b000 r--p", program, 0, 0)
	if got, want := cleanMappings(smaps, program), []mapping{{0x1000, 0x2000}, {0xa000, 0xb000}}; !slices.Equal(got, want) {
		t.Errorf("clean: %x, want %x", got, want)
	}
}

func TestTheProgramsCodeIsAmongWhatIsReleased(t *testing.T) {
	releaseProgram()
	program, _ := os.Executable()
	smaps, err := os.ReadFile("/proc/self/smaps")
	code := reflect.ValueOf(releaseProgram).Pointer()
	clean := cleanMappings(string(smaps), program)
	if !slices.ContainsFunc(clean, func(m mapping) bool { return m.begin <= code && code < m.end }) {
		t.Errorf("%x is not in %x of %s: %v", code, clean, program, err)
	}
}
