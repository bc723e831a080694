package node

import (
	"holon/node/core"
	"holon/runtime"
	"holon/runtime/guard"
)

// guardedIn reads what the daemon before has told the guards.
func guardedIn(dir guard.Dir) ([]core.Guard, error) {
	if dir == "" {
		return nil, nil
	}
	leases, err := dir.List()
	guarded := make([]core.Guard, len(leases))
	for i, l := range leases {
		guarded[i] = core.Guard{Run: runtime.RunID(l.Run), Name: l.Name, Fence: l.Fence, Term: l.Term, Until: l.Until}
	}
	return guarded, err
}

// tellGuards writes the lease files of a batch: before it is stored, those that end sooner, and afterwards all. Of several
// for one lease only the last counts, so that none gets longer again for a moment.
func (n *Node) tellGuards(guards []core.Guard, stored bool) {
	type lease struct {
		run   runtime.RunID
		fence uint64
	}
	if len(guards) == 0 || n.cfg.LeaseDir == "" {
		return
	}
	last := map[lease]int{}
	for i, g := range guards {
		last[lease{g.Run, g.Fence}] = i
	}
	for i, g := range guards {
		var err error
		switch dir := guard.Dir(n.cfg.LeaseDir); {
		case stored && last[lease{g.Run, g.Fence}] != i, !stored && !g.Sooner:
		case g.Until == 0:
			err = dir.Remove(string(g.Run), g.Fence)
		default:
			err = dir.Set(guard.Lease{Run: string(g.Run), Name: g.Name, Fence: g.Fence, Term: g.Term, Until: g.Until})
		}
		if err != nil {
			n.log.Error("cannot write the lease of a pod, so its guard will end it", "lease", g.Name, "error", err)
		}
	}
}
