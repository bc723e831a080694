package daemon

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// startupTime is how long a process is given to start before it releases what only the start needed.
const startupTime = 8 * time.Second

// manageMemory keeps the memory of a long-running process small until ctx ends.
func manageMemory(ctx context.Context) {
	var tuner sync.WaitGroup
	defer tuner.Wait()
	tuner.Go(func() { tuneGC(ctx) })
	select {
	case <-ctx.Done():
	case <-time.After(startupTime):
		debug.FreeOSMemory()
		releaseProgram()
	}
}

// releaseProgram unmaps the pages of the executable. Initializing every linked package touches nearly all of them, and a node
// needs few of them again. They stay in the page cache, so getting one back is a minor fault, and the kernel can evict the rest
// first. If this fails, they merely stay mapped.
func releaseProgram() {
	program, err := os.Readlink("/proc/self/exe")
	if err != nil {
		return
	}
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return
	}
	for _, m := range cleanMappings(string(smaps), program) {
		_, _, _ = unix.Syscall(unix.SYS_MADVISE, m.begin, m.end-m.begin, unix.MADV_DONTNEED)
	}
}

type mapping struct{ begin, end uintptr }

// cleanMappings finds the read-only mappings of a file in smaps (proc(5)). It leaves out those with private copies of pages,
// such as a loader's relocations or a debugger's breakpoints, which MADV_DONTNEED would discard.
func cleanMappings(smaps, file string) (clean []mapping) {
	var m mapping
	candidate := false
	for line := range strings.Lines(smaps) {
		name, value, _ := strings.Cut(line, ":")
		switch {
		case strings.HasSuffix(line, " "+file+"\n"):
			var mode string
			_, err := fmt.Sscanf(line, "%x-%x %s", &m.begin, &m.end, &mode)
			candidate = err == nil && !strings.Contains(mode, "w")
		case name == "Anonymous", name == "Swap":
			candidate = candidate && strings.TrimSpace(value) == "0 kB"
		case name == "VmFlags" && candidate: // the last line of a mapping
			clean, candidate = append(clean, m), false
		}
	}
	return clean
}
