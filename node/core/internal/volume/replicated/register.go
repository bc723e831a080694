package replicated

import (
	"encoding/json"
	"time"

	"holon/crdt/state"
	"holon/p2p/quorum"
)

// register is what the voters keep of a volume.
type register struct {
	Serial  uint64   `json:"serial"`
	Term    uint64   `json:"term"`
	Current []string `json:"current,omitempty"`        // the seats that may promote themselves
	Attempt uint64   `json:"attempt,string,omitempty"` // by which the term was won, until its primary writes again
	Taken   bool     `json:"taken,omitempty"`          // some copy has promoted itself, so an earlier primary may still run
}

// askAgain is the pause after the voters have not answered.
const askAgain = 500 * time.Millisecond

func registerName(volume string) string { return "volume/" + volume }

func decodeRegister(data []byte) (r register, err error) {
	if len(data) > 0 {
		err = json.Unmarshal(data, &r)
	}
	return r, err
}

// mayAsk reports whether a change of the register can begin now.
func (k *Keeper) mayAsk(v *volume) bool {
	return !v.asking && k.reached(v.retryAt) && k.votes.View().InReach
}

// ask changes the register, and calls done with the value that was chosen, if one was. change may be called several times.
// Even one that changes nothing is written (P6).
func (k *Keeper) ask(v *volume, change func(register) register, done func(register)) {
	v.asking = true
	k.votes.Update(registerName(v.name), func(now quorum.Value, _ *quorum.Value) quorum.Value {
		r, err := decodeRegister(now.Data)
		if err != nil {
			return now
		}
		next := change(r)
		next.Serial = r.Serial + 1
		return quorum.Value{Data: state.EncodeRegister(next)}
	}, func(chosen quorum.Value, err error) {
		v.asking = false
		k.lookAgain()
		if r, bad := decodeRegister(chosen.Data); err == nil && bad == nil {
			done(r)
		} else {
			v.retryAt = k.env.Now + askAgain
		}
	})
}

// release ends the register of a volume that no claim is bound to. If it was ever taken over, its term has to stay, or an earlier
// primary would get leave to go on without its copies (seed 9358 of the kind replicated).
func (k *Keeper) release(v *volume) {
	term := v.note.Term
	k.votes.Update(registerName(v.name), func(now quorum.Value, _ *quorum.Value) quorum.Value {
		switch r, err := decodeRegister(now.Data); {
		case err != nil || r.Term > term:
			return now
		case r.Taken:
			return quorum.Value{Data: state.EncodeRegister(register{Serial: r.Serial + 1, Term: r.Term, Taken: true})}
		}
		return quorum.Value{}
	}, func(quorum.Value, error) {})
}

func (k *Keeper) origin() uint64 { return k.votes.Machine().Config().Era.Origin }
