package real

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// stint is one start of the pod in testdata/fenced.yaml. Its times are the machine's uptime in seconds, which all hosts share.
type stint struct {
	node, id    string
	fence       uint64
	first, last float64
}

// diary follows the file that every copy of the pod appends to. The order of its lines shows an overlap without any clock.
type diary struct {
	lines  *bufio.Reader
	half   string // of a line that is being written
	stints []stint
}

// catchUp reads the new lines, and fails at the first that breaks the promise.
func (d *diary) catchUp() error {
	for {
		line, err := d.lines.ReadString('\n')
		if d.half += line; errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = d.add(d.half)
		}
		if d.half = ""; err != nil {
			return err
		}
	}
}

func (d *diary) add(line string) error {
	var s stint
	if _, err := fmt.Sscan(line, &s.node, &s.id, &s.fence, &s.first); err != nil {
		return fmt.Errorf("the line %q: %w", line, err)
	}
	s.last = s.first
	latest := d.latest()
	if s.id == latest.id {
		d.stints[len(d.stints)-1].last = s.last
		return nil
	}
	for _, earlier := range d.stints {
		if earlier.id == s.id {
			return fmt.Errorf("overlap: %+v still writes at %.2f, after the start of %+v", earlier, s.last, latest)
		}
	}
	if s.fence <= latest.fence {
		return fmt.Errorf("the fence has not grown: %+v follows %+v", s, latest)
	}
	d.stints = append(d.stints, s)
	return nil
}

func (d *diary) latest() stint {
	if len(d.stints) == 0 {
		return stint{}
	}
	return d.stints[len(d.stints)-1]
}

func TestTheDiaryShowsBrokenPromises(t *testing.T) {
	for lines, want := range map[string]string{
		"n1 a 1 1.0\nn1 a 1 1.1\nn2 b 5 9.0\nn1 c 6 12.0\nn1 a": "<nil>",
		"n1 a 1 1.0\nn2 b 2 9.0\nn1 a 1 9.0\n":                  "overlap",
		"n1 a 2 1.0\nn2 b 2 9.0\n":                              "the fence has not grown",
		"n1 a 2 1.0\nn2 b 1 9.0\n":                              "the fence has not grown",
		"n1 a 0 1.0\n":                                          "the fence has not grown",
	} {
		d := diary{lines: bufio.NewReader(strings.NewReader(lines))}
		if got := fmt.Sprint(d.catchUp()); !strings.HasPrefix(got, want) {
			t.Errorf("%q: %s, want %s", lines, got, want)
		}
	}
}
