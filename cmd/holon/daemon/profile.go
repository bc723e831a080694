package daemon

import (
	"io"
	"net/http"
	"os"
	goruntime "runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"time"
)

// profileEnv lets a test network's node be profiled; without it, and on every
// node that is not run with --testnet-control, nothing is offered.
const profileEnv = "HOLON_PROFILE"

const maxProfileDuration = time.Minute

// profilingEnabled says whether a node of a test network may be profiled.
func profilingEnabled() bool { return os.Getenv(profileEnv) != "" }

// StopHeapSampling turns off the runtime's heap profiler unless somebody may ask for a profile. It costs a busy node
// 1% of its processor time, and a hash table of 1.4 MB. Call it first in main.
func StopHeapSampling() {
	if !profilingEnabled() {
		goruntime.MemProfileRate = 0
	}
}

// recorders take ?seconds=N. A trace is for `go tool trace`, and shows what wakes an idle node.
var recorders = map[string]struct {
	start func(io.Writer) error
	stop  func()
}{"cpu": {pprof.StartCPUProfile, pprof.StopCPUProfile}, "trace": {trace.Start, trace.Stop}}

// serveProfile writes what a recorder has, or a profile for `go tool pprof`
// of the heap, goroutines and what else runtime/pprof knows.
func serveProfile(w http.ResponseWriter, r *http.Request, name string) {
	if record, timed := recorders[name]; timed {
		seconds, err := strconv.Atoi(r.URL.Query().Get("seconds"))
		length := time.Duration(seconds) * time.Second
		if err != nil || length <= 0 || length > maxProfileDuration {
			http.Error(w, "seconds must be between 1 and 60", http.StatusBadRequest)
			return
		}
		if err := record.start(w); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		defer record.stop()
		select {
		case <-r.Context().Done():
		case <-time.After(length):
		}
		return
	}
	profile := pprof.Lookup(name)
	if profile == nil {
		http.NotFound(w, r)
		return
	}
	goruntime.GC() // so that the heap profile is of now
	if err := profile.WriteTo(w, 0); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
