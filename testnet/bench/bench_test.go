package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestReportKeepsNotesAndOtherRowsOfTheSameCommit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report.md")
	first := &bench{options: options{out: path}, source: "At one commit."}
	first.figure("outage", "a cut", "s", "alone", addsAtMost("<= 5 s more", 5)).add(7, 1.5)
	first.figure("edge", "a day", "MB", "", goal{}).add(48, 0)
	first.figure("pages", "small ones", "/s", "", goal{}).add(900, 0)
	if err := first.writeReport(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(read(t, path), "None yet.", "A profile.", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	second := &bench{options: options{out: path}, source: "At one commit."}
	second.figure("edge", "a day", "MB", "", goal{}).add(61, 0)
	if err := second.writeReport(); err != nil {
		t.Fatal(err)
	}
	text, pages := read(t, path), sectionBegin(rowNamed(t, "pages"))
	for want, times := range map[string]int{
		"A profile.": 1, "| outage | a cut | 7.00 s | alone 1.50 s | 5.50 s more |": 1, "**missed**": 1, "| edge | a day | 61.0 MB |": 1, "48.0": 0,
		pages: 1, "| small ones | 900 /s |": 1, notesBegin: 1, notesEnd: 1,
	} {
		if n := strings.Count(text, want); n != times {
			t.Errorf("%q is there %d times, want %d:\n%s", want, n, times, text)
		}
	}
	second.source = "At another."
	if err := second.writeReport(); err != nil {
		t.Fatal(err)
	}
	text = read(t, path)
	if strings.Contains(text, pages) || strings.Contains(text, "a cut") || !strings.Contains(text, "there: outage, ") || !strings.Contains(text, "A profile.") {
		t.Errorf("the rows outage and pages are of another commit, and should only be named as missing:\n%s", text)
	}
}

func rowNamed(t *testing.T, id string) row {
	t.Helper()
	wanted, err := selectRows(id)
	if err != nil {
		t.Fatal(err)
	}
	return wanted[0]
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestVerdictIsTheMedians(t *testing.T) {
	for _, c := range []struct {
		goal goal
		want string
	}{{atMost("", 2), ""}, {atMost("x", 2), "met"}, {atMost("x", 1.9), "**missed**"}, {atLeast("x", 2), "met"}, {atLeast("x", 2.1), "**missed**"}} {
		f := figure{goal: c.goal, peerName: "peer", holon: series{9, 4, 1}, peer: series{1, 2, 1}} // ratios 9, 2, 1
		if got := f.verdict(); got != c.want {
			t.Errorf("%+v: %q, want %q", c.goal, got, c.want)
		}
	}
}

func TestMarkerIsFoundInAnyEncoding(t *testing.T) {
	w := write{key: 12345, id: 67890123}
	value := valueOf(w, largeValue)
	if len(value) != largeValue {
		t.Errorf("value of %d bytes, want %d", len(value), largeValue)
	}
	if got, ok := findMarker([]byte("\x0a\x07" + value)); !ok || got != w {
		t.Errorf("found %v, %v", got, ok)
	}
	if _, ok := findMarker([]byte(value[:markerLen-1])); ok {
		t.Error("half a marker was found")
	}
}

func TestTrackerWaitsForEveryMember(t *testing.T) {
	tr := newTracker(2)
	tr.expect(write{1, 5}, time.Now())
	tr.expect(write{1, 6}, time.Now())
	tr.seen(0, write{1, 6})
	tr.seen(1, write{1, 5})
	if n := tr.open; n != 1 {
		t.Errorf("%d writes open after one member has shown both and the other the first, want 1", n)
	}
	tr.seen(1, write{1, 6})
	if n := tr.open; n != 0 {
		t.Errorf("%d writes open at the end", n)
	}
	if n := len(tr.latencies()); n != 2 {
		t.Errorf("%d times taken of 2 writes", n)
	}
}
