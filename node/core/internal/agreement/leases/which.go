package leases

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/p2p/quorum"
)

func annotationPath(name string) string {
	return "/metadata/annotations/" + strings.ReplaceAll(name, "/", "~1")
}

var modePath = annotationPath(valid.LeaseAnnotation)

func (ls *Leases) register(key state.Key, path string) []byte {
	if live := ls.env.Records.Record(key).Live(); live != nil {
		return live.Registers[path].Value
	}
	return nil
}

// word is the text of an annotation whose values need no escapes in JSON.
func word(value []byte) string { return string(bytes.Trim(value, `"`)) }

// ByMajority reports whether a request for a key goes to the voters. next are the fields that it is to have, if any.
func (ls *Leases) ByMajority(key state.Key, next map[string][]byte) bool {
	resource, namespace, name := key.Split()
	if !state.MayLock(resource) {
		return false
	}
	own := word(ls.register(key, modePath))
	if wish := word(next[modePath]); wish == valid.LeaseMajority || ls.env.Records.Record(key).Live() == nil {
		own = wish
	}
	usual := defaults.MajorityLeases
	if resource != state.Leases {
		if usual = defaults.MajorityLocks; !ls.isLock(key, own, next) {
			return false
		}
	}
	mode := valid.LeaseMode(namespace, name, own, word(ls.register(state.MakeKey(state.Namespaces, "", namespace), modePath)))
	return mode == valid.LeaseMajority || mode == "" && ls.catalog.Follows(usual) && ls.enoughVoters()
}

// isLock reports whether a ConfigMap or Endpoints is treated as a Lease. A program that releases its lock removes the annotations
// by which it is known, so one that the voters have held stays a lock.
func (ls *Leases) isLock(key state.Key, own string, next map[string][]byte) bool {
	live := ls.env.Records.Record(key).Live()
	known := state.Agreed(live) || valid.IsKnownLock(func(name string) bool {
		return next[annotationPath(name)] != nil || ls.register(key, annotationPath(name)) != nil
	})
	if own != valid.LeaseMajority && (!known || !ls.catalog.Follows(defaults.MajorityLocks)) {
		return false
	}
	// The voters could not take over one that is too large for them, and then nobody could write it at all.
	return live == nil || state.Agreed(live) || !state.Overflows(live) && (&Lease{Fields: fieldsOf(live)}).fits() == nil
}

func (ls *Leases) enoughVoters() bool {
	nodes, voters := ls.roster.Nodes(), ls.votes.View().Voters
	old := func(name string) bool {
		level := ls.roster.Levels.Of(name)
		return level > 0 && level < state.QuorumLevel
	}
	return max(len(nodes), len(voters)) >= 3 && (len(voters) > 0 || !slices.ContainsFunc(nodes, old))
}

// failure puts an error of the voters into words.
func (ls *Leases) failure(key state.Key, err error) error {
	_, namespace, name := key.Split()
	lock := state.Builtin().Of(key).Kind + " " + name
	switch {
	case errors.Is(err, quorum.ErrUnknown):
		return fmt.Errorf("%w: the voters did not confirm the write of %s in time, and it may still take effect; read it again", ErrUnknown, lock)
	case errors.Is(err, quorum.ErrFull):
		return fmt.Errorf("%w: the voters keep %d names, %d of them for one namespace, and have no room for %s; delete Leases that are not needed",
			ErrNoQuorum, quorum.NamesMax, quorum.ShareMax, lock)
	}
	advice := fmt.Sprintf("to let each side grant it instead, run 'holon annotate --overwrite namespace %s %s=%s'", namespace, valid.LeaseAnnotation, valid.LeaseEachSide)
	if ls.register(key, modePath) != nil {
		advice = fmt.Sprintf("its annotation %s asks for that; see 'holon quorum'", valid.LeaseAnnotation)
	}
	return fmt.Errorf("%w: %s is a lock, so it needs %s; %s", ErrNoQuorum, lock, ls.votes.View().Lacks(), advice)
}
