package step

import (
	"slices"
	"testing"
)

func read(j *Journal, at *Cursor) (kinds []Kind) {
	for ch := range j.Read(at) {
		kinds = append(kinds, ch.Kind)
	}
	return kinds
}

func TestEachReaderGetsEachChangeOnce(t *testing.T) {
	var j Journal
	var early, late Cursor
	expect := func(at *Cursor, want ...Kind) {
		t.Helper()
		if got := read(&j, at); !slices.Equal(got, want) {
			t.Errorf("read %v, want %v", got, want)
		}
	}
	j.Note(HostChanged)
	expect(&early, HostChanged)
	j.Note(Evicted)
	expect(&early, Evicted)
	expect(&late, HostChanged, Evicted)
	j.Clear()
	j.Note(PlanMade)
	expect(&early, PlanMade)
	expect(&early)
}

func TestAReaderGetsWhatItNotesWhileReading(t *testing.T) {
	var j Journal
	var got []Kind
	j.Note(SlotChanged)
	for ch := range j.Read(new(Cursor)) {
		if got = append(got, ch.Kind); ch.Is(SlotChanged | WorkloadChanged) {
			j.Note(ClaimChanged)
		}
	}
	if want := []Kind{SlotChanged, ClaimChanged}; !slices.Equal(got, want) {
		t.Errorf("read %v, want %v", got, want)
	}
}

func TestChangesThatWereClearedUnreadPanic(t *testing.T) {
	var j Journal
	j.Note(HostChanged)
	j.Clear()
	defer func() {
		if recover() == nil {
			t.Error("a reader missed a change without noticing")
		}
	}()
	read(&j, new(Cursor))
}

func TestALargeStepGivesItsMemoryBack(t *testing.T) {
	for changes, kept := range map[int]bool{10: true, journalKeptMax + 1: false} {
		var j Journal
		for range changes {
			j.Note(SlotChanged)
		}
		if j.Clear(); j.Len() != 0 || cap(j.changes) > 0 != kept {
			t.Errorf("of %d changes %d are left, and room for %d", changes, j.Len(), cap(j.changes))
		}
	}
}
