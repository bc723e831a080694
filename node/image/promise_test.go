package image

import "testing"

func TestFetchesAtOnceShareTheDisk(t *testing.T) {
	const need = 1 << 30
	s := Start(t.Context(), Config{Free: func(string) (uint64, error) { return Reserve + need + need/2, nil }})
	one, other := &Transfer{}, &Transfer{}
	for range 2 {
		if err := s.promise(one, "one", need, Reserve); err != nil {
			t.Fatal(err)
		}
	}
	if s.promise(other, "other", need, Reserve) == nil {
		t.Error("both were given the same room")
	}
	if s.release(one); s.promise(other, "other", need, Reserve) != nil {
		t.Error("the room has not come back")
	}
}
