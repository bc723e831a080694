package quorum

import (
	"fmt"
	"testing"
	"time"

	"holon/testnet/golden"
)

var (
	sampleBallot = ballot{Era{1, 2, 3}, 4, 5}
	sampleValue  = Value{"n0", 1<<32 | 6, 10 * time.Second, []byte("data")}
	sampleConfig = Config{sampleBallot.Era, []Voter{{Seat{"n0", "a"}, 1}}, []Voter{{Seat{"n0", "a"}, 1}, {Seat{"n1", "b"}, 3}, {Seat{"n2", "c"}, 3}}}
)

func sampleMessage() []byte {
	msg := message{Config: sampleConfig, Disk: "b"}
	for k := peek; k <= carried; k++ {
		msg.Items = append(msg.Items, item{Kind: k, Name: "x", Ballot: sampleBallot})
	}
	full := item{listed, "x", sampleBallot, time.Hour, true, sampleBallot, sampleValue, 7, time.Second, true, []entry{{"y", sampleBallot, sampleValue}}, true}
	return encode(message{msg.Config, msg.Disk, append(msg.Items, full)})
}

func readAs[T any](data []byte) (string, error) {
	var v T
	err := decoding.Unmarshal(data, &v)
	return fmt.Sprintf("%+v\n", v), err
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{Name: "quorum.v1", Make: func(*testing.T) []byte { return sampleMessage() }, Read: func(data []byte) (string, error) {
		msg, err := decodeMessage(data)
		text := fmt.Sprintf("%+v from %s\n", msg.Config, msg.Disk)
		for _, it := range msg.Items {
			text += fmt.Sprintf("%+v\n", it)
		}
		return text, err
	}})
	golden.Check(t, golden.Format{
		Name: "quorummarks.v1", Read: readAs[marks],
		Make: func(*testing.T) []byte { return encode(marks{sampleConfig, sampleBallot, true}) },
	})
	golden.Check(t, golden.Format{
		Name: "quorumregister.v1", Read: readAs[register],
		Make: func(*testing.T) []byte {
			return encode(register{tenure{2, 1}, sampleBallot, sampleBallot, sampleValue, 0})
		},
	})
}

func FuzzReceive(f *testing.F) {
	f.Add(sampleMessage())
	f.Fuzz(func(t *testing.T, data []byte) {
		m := lone(t, "n0")
		m.Hold(0, "x", term, nil)
		if m.Receive(time.Second, "n1", data) == nil {
			m.Steer(time.Second, []Seat{{"n0", "a"}})
		}
		m.Tick(time.Minute)
		m.Flush()
	})
}

func FuzzLoad(f *testing.F) {
	f.Add(encode(marks{sampleConfig, sampleBallot, true}), encode(register{tenure{2, 1}, sampleBallot, sampleBallot, sampleValue, 0}))
	f.Fuzz(func(t *testing.T, marks, register []byte) {
		m, err := New(Options{Self: Seat{"n0", "a"}, TermMax: termMax}, 0, []Pair{{marksKey, marks}, {registerPrefix + "x", register}})
		if err == nil {
			m.Hold(0, "x", term, nil)
			m.Tick(time.Minute)
		}
	})
}
