package quorum

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"
)

func lone(t *testing.T, id ID) *Machine {
	m, err := New(Options{Self: Seat{id, "a"}, Seed: uint64(id[1]), TermMax: termMax}, 0, nil)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// talk delivers messages until there are none.
func talk(t *testing.T, all ...*Machine) {
	for more := true; more; {
		more = false
		for _, from := range all {
			for _, e := range from.Flush() {
				more = true
				if err := all[e.To[1]-'0'].Receive(0, from.opts.Self.Node, e.Payload); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}

func write(m *Machine, name string, data []byte) {
	m.Update(0, name, time.Second, func(Value, *Value) Value { return Value{Data: data} })
}

func TestManyRegistersFollowTheVoters(t *testing.T) {
	all := []*Machine{lone(t, "n0"), lone(t, "n1"), lone(t, "n2"), lone(t, "n3")}
	all[0].Found(0, []Seat{{"n0", "a"}, {"n1", "a"}, {"n2", "a"}})
	const names = 3 * itemsMax
	data := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 1+i%1000/999*DataBytesMax/2) }
	for i := range names {
		write(all[0], fmt.Sprint(i), data(i))
	}
	for range 3 {
		talk(t, all...)
		all[0].Steer(0, []Seat{{"n3", "a"}})
	}
	for i := range names {
		if got := all[3].register(fmt.Sprint(i)).Value.Data; !bytes.Equal(got, data(i)) {
			t.Fatalf("register %d has %d bytes on the new voter", i, len(got))
		}
	}
	if left := len(all[1].voter.registers); left > 0 || all[0].Config().Joint() {
		t.Errorf("a former voter keeps %d registers; the voters are %+v", left, all[0].Config())
	}
}

func TestAnEmptyRegisterIsForgotten(t *testing.T) {
	all := []*Machine{lone(t, "n0"), lone(t, "n1"), lone(t, "n2")}
	all[0].Found(0, []Seat{{"n0", "a"}, {"n1", "a"}, {"n2", "a"}})
	write(all[0], "x", []byte("something"))
	write(all[0], "x", nil)
	talk(t, all...)
	for _, m := range all {
		if len(m.voter.registers) > 0 {
			t.Errorf("%s keeps %v", m.opts.Self.Node, m.voter.registers)
		}
	}
}

func TestVotersRefuseANameTooMany(t *testing.T) {
	m := lone(t, "n0")
	m.Found(0, []Seat{{"n0", "a"}})
	for i := range NamesMax {
		m.voter.registers[fmt.Sprint(i)] = m.register("")
	}
	write(m, "one more", []byte("x"))
	m.Tick(time.Minute)
	if results := m.Take().Results; len(results) != 1 || !errors.Is(results[0].Err, ErrFull) {
		t.Errorf("%+v", results)
	}
}
