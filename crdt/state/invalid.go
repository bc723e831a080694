package state

import (
	"maps"

	"holon/crdt"
)

// ValidPath is the hidden register in which a workload keeps its last valid form,
// as JSON, once a merge of two valid edits has made it invalid. It is a register
// so that all nodes run the same form. It counts only as long as the object is
// invalid: whoever writes the object valid again takes it away.
const ValidPath = "#valid"

// Judge says what is wrong with an object as Kubernetes would see it.
func (k *Kind) Judge(key Key, o *crdt.Object, value map[string]any) error {
	return k.Rules.Judge(k.WithMeta(key, o.UID.String(), value), nil)
}

// JudgeUpdate says also what may not change.
func (k *Kind) JudgeUpdate(key Key, o *crdt.Object, value, old map[string]any) error {
	uid := o.UID.String()
	return k.Rules.Judge(k.WithMeta(key, uid, value), k.WithMeta(key, uid, old))
}

// Preview is an object as it is and as it will be once delta is written.
func Preview(o *crdt.Object, delta map[string][]byte) (before, after map[string]any, err error) {
	if before, err = BuildObject(o); err != nil {
		return nil, nil, err
	}
	after, err = BuildObject(Written(o, delta))
	return before, after, err
}

// Written is an object as it will be once delta is written, but for who wrote it; nil: a
// new one.
func Written(o *crdt.Object, delta map[string][]byte) *crdt.Object {
	next := &crdt.Object{Registers: make(map[string]crdt.Register, len(delta))}
	if o != nil {
		next.UID, next.Birth = o.UID, o.Birth
		maps.Copy(next.Registers, o.Registers)
	}
	for path, value := range delta {
		g := next.Registers[path]
		g.Value = value
		next.Registers[path] = g
	}
	return next
}

// KeepValid is the value of ValidPath for an object that is valid; nil for one
// that is not, or makes no sense.
func KeepValid(key Key, o *crdt.Object) []byte {
	if o == nil || o.Dead != nil {
		return nil
	}
	value, err := BuildObject(o)
	if err != nil || builtin.Of(key).Judge(key, o, value) != nil {
		return nil
	}
	text, err := appendJSON(nil, value, 0)
	if err != nil {
		return nil
	}
	return text
}

// running is the form of an object that runs: its value as stored, or the one in ValidPath,
// and then what is wrong with the stored one or which level it awaits.
func running(key Key, o *crdt.Object, value map[string]any) (form map[string]any, invalid string, awaits int) {
	text := o.Registers[ValidPath].Value
	if text == nil {
		return value, "", 0
	}
	why := builtin.Of(key).Judge(key, o, value)
	if awaits = Awaits(o); awaits == 0 && why == nil {
		return value, "", 0
	}
	kept, err := ReadKept(text)
	switch {
	case err != nil: // forged: nothing better is known
		return value, "", 0
	case awaits != 0:
		return kept, "", awaits
	}
	return kept, why.Error(), 0
}
