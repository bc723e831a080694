package clients

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	absent = ""    // the value of a register that does not exist
	over   = "end" // the model's state after the last operation
)

// operation is one request and its answer. A write asks to change the value from one to another; a read has both the same.
type operation struct {
	node, method string
	from, to     string
	code         int
	text         string // of a refusal
	began, ended time.Time
}

func (o *operation) answer(code int, text []byte) {
	o.code, o.ended = code, time.Now()
	if !o.writes() || o.outcome() != done {
		o.text = strings.TrimSpace(string(text))
	}
}

func (o operation) writes() bool { return o.method != http.MethodGet }

type outcome int

const (
	done       outcome = iota
	lost               // the value was not the one that the client saw
	refused            // nothing was written
	unknown            // it may be written, also later
	unexpected         // an answer that the API does not promise
)

func (o operation) outcome() outcome {
	switch o.code {
	case http.StatusOK, http.StatusCreated:
		return done
	case http.StatusNotFound:
		if !o.writes() {
			return done
		}
		return lost
	case http.StatusConflict:
		return lost
	case http.StatusServiceUnavailable, http.StatusTooManyRequests, notSent:
		return refused
	case http.StatusGatewayTimeout, noAnswer:
		return unknown
	}
	return unexpected
}

func (o operation) status() string {
	switch o.code {
	case notSent:
		return "not sent"
	case noAnswer:
		return "no answer"
	}
	return strconv.Itoa(o.code)
}

func (o operation) String() string {
	const clock = "15:04:05.000000"
	return fmt.Sprintf("%s to %s %s %s %q -> %q: %s %.300s", o.began.Format(clock), o.ended.Format(clock), o.node, o.method, o.from, o.to, o.status(), o.text)
}

// compareAndSwap is a register as one copy of it would behave. A write with an unknown outcome either takes effect or is put after
// the end. Letting it do nothing at any moment would mean the same, but double the search with each such write.
var compareAndSwap = porcupine.Model{
	Init: func() any { return absent },
	Step: func(state, input, _ any) (bool, any) {
		o, ok := input.(operation)
		switch {
		case !ok:
			return true, over
		case state == over:
			return o.outcome() == unknown, over
		case o.outcome() == lost && o.code == http.StatusNotFound:
			return state == absent, state
		case o.outcome() == lost:
			return state != o.from, state
		}
		return state == o.from, o.to
	},
}

var errNotLinearizable = errors.New("no order of the operations explains their answers")

// linearizable checks a history of one register. Refused writes are left out, so reading the value of one is a violation.
func linearizable(history []operation) error {
	history = slices.DeleteFunc(slices.Clone(history), func(o operation) bool {
		return o.outcome() == refused || o.outcome() == unexpected || o.outcome() == unknown && !o.writes()
	})
	slices.SortFunc(history, func(a, b operation) int { return a.began.Compare(b.began) })
	var operations []porcupine.Operation
	for _, o := range history {
		p := porcupine.Operation{Input: o, Call: int64(o.began.Sub(history[0].began)), Return: int64(o.ended.Sub(history[0].began))}
		if o.outcome() == unknown {
			p.Return = math.MaxInt64
		}
		operations = append(operations, p)
	}
	operations = append(operations, porcupine.Operation{Input: over, Call: math.MaxInt64 - 2, Return: math.MaxInt64 - 1})
	switch result, info := porcupine.CheckOperationsVerbose(compareAndSwap, operations, 5*patience); result {
	case porcupine.Ok:
		return nil
	case porcupine.Illegal:
		return fmt.Errorf("%w; around the first that fits nowhere:\n%s", errNotLinearizable, excerpt(history, info.PartialLinearizations()[0]))
	}
	return fmt.Errorf("porcupine has not decided on %d operations", len(history))
}

// excerpt shows where the longest of the partial orders got stuck.
func excerpt(history []operation, orders [][]int) string {
	placed := map[int]bool{}
	if len(orders) > 0 {
		for _, i := range slices.MaxFunc(orders, func(a, b []int) int { return len(a) - len(b) }) {
			placed[i] = true
		}
	}
	stuck := -1
	for i, o := range history {
		if !placed[i] && o.outcome() != unknown && (stuck < 0 || o.ended.Before(history[stuck].ended)) {
			stuck = i
		}
	}
	var lines []string
	for i := max(0, stuck-15); i < min(len(history), stuck+10); i++ {
		lines = append(lines, map[bool]string{true: "> ", false: "  "}[i == stuck]+history[i].String())
	}
	return strings.Join(lines, "\n")
}

// acceptedWrites is what a referee promises of a history: reads, and so the conflicts that follow them, may be stale.
// The last read stays, since all nodes agreed on it.
func acceptedWrites(history []operation) []operation {
	last := len(history) - 1
	return append(slices.DeleteFunc(slices.Clone(history[:last]), func(o operation) bool { return !o.writes() || o.outcome() == lost }), history[last])
}

func TestTheCheckerTellsHistoriesApart(t *testing.T) {
	// Each operation is METHOD FROM TO CODE, and ends before the next begins. A dash is no value.
	for text, legal := range map[string]bool{
		"POST - a 201, PUT a b 200, PUT a c 409, GET b b 200, DELETE b - 200, GET - - 404": true,
		"POST - a 201, PUT a b 504, GET a a 200, GET b b 200":                              true,
		"POST - a 201, PUT a b 504, PUT a c 200, GET c c 200":                              true,
		"POST - a 201, POST - b 201":                                                       false,
		"POST - a 201, PUT a b 200, PUT a c 200":                                           false,
		"POST - a 201, PUT a b 200, GET a a 200":                                           false,
		"POST - a 201, PUT a b 503, GET b b 200":                                           false,
		"POST - a 201, PUT a b 504, GET b b 200, GET a a 200":                              false,
		"POST - a 201, PUT a b 409":                                                        false,
		"POST - a 201, DELETE a - 200, GET a a 200":                                        false,
	} {
		var history []operation
		for i, line := range strings.Split(text, ", ") {
			o := operation{began: time.Unix(int64(2*i), 0), ended: time.Unix(int64(2*i+1), 0)}
			_, err := fmt.Sscan(line, &o.method, &o.from, &o.to, &o.code)
			check(t, err)
			o.from, o.to = strings.Trim(o.from, "-"), strings.Trim(o.to, "-")
			history = append(history, o)
		}
		if err := linearizable(history); legal && err != nil || !legal && !errors.Is(err, errNotLinearizable) {
			t.Errorf("%s: %v", text, err)
		}
	}
}
