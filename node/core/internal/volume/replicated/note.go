package replicated

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"holon/crdt/state"
	"holon/node/core/replica"
)

const notePrefix = "cu/"

// note is a node's right to be the primary of a volume. It is in the database and not with the image, so that it is written in
// one batch with the claim, and so that neither of the two counts without the other.
type note struct {
	Term uint64 `json:"term,omitempty"` // 0: it has no right
	Seat string `json:"seat,omitempty"`
	// Floor is a term that the image has had, and Beat that of the last Custody. Each shows an older state that was put back.
	Floor uint64 `json:"floor,omitempty"`
	Beat  uint64 `json:"beat,omitempty"`
	// Pinned are the nodes that may be in the register, and Origin is that of the voters who have it; see quorum.Era.
	Pinned []string `json:"pinned,omitempty"`
	Origin uint64   `json:"origin,string,omitempty"`
	// Attempt names a promotion that may have been chosen.
	Attempt uint64 `json:"attempt,string,omitempty"`
}

func (n *note) isZero() bool { return n.Term == 0 && n.Attempt == 0 }

func decodeNote(text []byte) (n note, err error) {
	err = json.Unmarshal(text, &n)
	return n, err
}

func (k *Keeper) load(load replica.Load) error {
	return load(notePrefix, func(key string, value []byte) error {
		n, err := decodeNote(value)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		k.volume(strings.TrimPrefix(key, notePrefix)).note = n
		return nil
	})
}

// keep stores a note. Orders and proposals that follow from it leave only once it is durable.
func (k *Keeper) keep(v *volume, n note) {
	if reflect.DeepEqual(n, v.note) {
		return
	}
	if v.note = n; n.isZero() {
		k.env.Persist(notePrefix+v.name, nil)
	} else {
		k.env.Persist(notePrefix+v.name, state.EncodeRegister(n))
	}
}
