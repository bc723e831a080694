package move

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"time"
)

// dataProtocol is a stream of one volume: an offer and a verdict, each a line of JSON, and then tree's passes.
const dataProtocol = "/holon/move/1"

const lineBytesMax = 4 << 10

// offer names what a source is about to send.
type offer struct {
	Staged string `json:"staged"` // without core.StagedPrefix
	// A later stream for a name has a greater pair. One that was delayed must not overwrite what came after it.
	Epoch   uint64 `json:"epoch"`
	Attempt uint64 `json:"attempt"`
}

func (o offer) after(other offer) bool {
	return cmp.Or(cmp.Compare(o.Epoch, other.Epoch), cmp.Compare(o.Attempt, other.Attempt)) > 0
}

type verdict struct {
	Refused string `json:"refused,omitempty"`
}

// refusal is an error that trying again does not mend.
type refusal string

func (r refusal) Error() string { return string(r) }

func writeLine(w io.Writer, v any) error { return json.NewEncoder(w).Encode(v) }

// readLine reads byte by byte, since what follows the line is not its own.
func readLine(r io.Reader, into any) error {
	var line []byte
	for b := []byte{0}; len(line) < lineBytesMax; line = append(line, b[0]) {
		if _, err := io.ReadFull(r, b); err != nil {
			return err
		}
		if b[0] == '\n' {
			return json.Unmarshal(line, into)
		}
	}
	return errors.New("the line is too long")
}

// stallMax is how long a pass may get no further. It has to cover the sync of a slow disk at the target.
const stallMax = 10 * time.Minute
