package main

import (
	"bytes"
	"encoding/json"
	"log"
	"strings"
)

// heldMax bounds the output that is held back, of one test or in one line. More than that is printed.
const heldMax = 16 << 20

// report reads the events of `go test -json`, and prints about what go test prints without that flag. Other lines pass unchanged.
type report struct {
	out     *log.Logger
	verbose bool
	line    []byte
	held    map[testID][]byte // the output of the tests that have not ended
	passed  []string
	times   []timedTest
}

type testID struct{ pkg, test string }

type timedTest struct {
	testID
	seconds float64
}

type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

func newReport(out *log.Logger, verbose bool) *report {
	return &report{out: out, verbose: verbose, held: map[testID][]byte{}}
}

func (r *report) Write(data []byte) (int, error) {
	for piece := range bytes.Lines(data) {
		r.line = append(r.line, piece...)
		if bytes.HasSuffix(piece, []byte("\n")) || len(r.line) > heldMax {
			r.endLine()
		}
	}
	return len(data), nil
}

func (r *report) endLine() {
	var e event
	if json.Unmarshal(r.line, &e) == nil && e.Action != "" {
		r.take(e)
	} else if len(r.line) > 0 {
		r.out.Print(string(r.line))
	}
	r.line = r.line[:0]
}

func (r *report) take(e event) {
	id := testID{e.Package, e.Test}
	switch e.Action {
	case "output", "build-output":
		if e.Output == "PASS\n" || strings.HasSuffix(e.Output, "[no test files]\n") {
			return
		}
		r.held[id] = append(r.held[id], e.Output...)
		if (r.verbose || e.Test == "") && strings.HasSuffix(e.Output, "\n") || len(r.held[id]) > heldMax {
			r.release(id)
		}
	case "fail":
		r.release(id)
	case "pass":
		r.passed = append(r.passed, e.Test)
		delete(r.held, id)
	case "skip":
		delete(r.held, id)
	}
	if e.Elapsed > 0 && e.Test != "" && !strings.Contains(e.Test, "/") {
		r.times = append(r.times, timedTest{id, e.Elapsed})
	}
}

func (r *report) release(id testID) {
	if len(r.held[id]) > 0 {
		r.out.Print(string(r.held[id]))
	}
	delete(r.held, id)
}

// flush prints the output of the tests that never ended, as after a timeout.
func (r *report) flush() {
	r.endLine()
	for id := range r.held {
		r.release(id)
	}
}
