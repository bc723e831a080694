package problems

import (
	"fmt"
	"strings"

	"holon/crdt/state"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/internal/volume/gauge"
)

var flawWords = map[string]string{
	disk.NearlyFull: "is nearly full", disk.Full: "is full", disk.ReadOnly: "is read-only", disk.Damaged: "has a damaged file system",
}

// ofFlaw begins the problem of a volume's file system. It is one problem that gets better or worse.
func ofFlaw(claim state.Key, kind, why string) view.Problem {
	words, known := flawWords[kind]
	if !known { // of a later version
		words = "is " + kind
	}
	p := ofVolume(&core.ReplicatedVolume{Claim: claim}, "files", view.Critical, "Volume"+kind, words)
	if p.Cause = sentence(why); kind == disk.NearlyFull {
		p.Severity = view.Warning
	}
	return p
}

// flawed is the problem of a replicated volume's file system, if it has one.
func (in *Input) flawed(v *core.ReplicatedVolume) []view.Problem {
	if v.Flaw.Kind == "" {
		return nil
	}
	p := ofFlaw(v.Claim, v.Flaw.Kind, v.Flaw.Why)
	switch _, namespace, name := v.Claim.Split(); v.Flaw.Kind {
	case disk.NearlyFull, disk.Full:
		p.Next = fmt.Sprintf("Delete files, or raise its size of %dMi, which adds inodes too. In a Compose file, that is the size under x-holon.", v.Size>>20)
		p.Command = command(namespace, "patch", fmt.Sprintf(`pvc/%s -p '{"spec":{"resources":{"requests":{"storage":"%dMi"}}}}'`, name, min(2*v.Size, state.ReplicatedMost)>>20))
	case disk.Damaged:
		in.stalledBy[v.Claim] = p.ID
		fallthrough
	case disk.ReadOnly:
		p.Next = "'dmesg' on " + v.Images[0].Node + " may say why. A repair stops its pods meanwhile, and keeps the volume as it is now beside the repaired one."
		p.Command = "holon volume repair " + claimName(v)
	}
	return []view.Problem{p}
}

// ofLocalFlaw is the problem of a volume that is a directory, if a trouble is about that.
func ofLocalFlaw(t *state.Trouble, node string) (p view.Problem, is bool) {
	kind, _ := strings.CutPrefix(t.Reason, "Volume")
	if flawWords[kind] == "" || t.About == "" || t.About.Resource() != state.Claims {
		return p, false
	}
	p = ofFlaw(t.About, kind, t.Text)
	p.Next, p.Command = "Delete files, or free other room on its disk: 'df -h' and 'df -i' on "+node+" show it.", "holon volume ls"
	if strings.HasPrefix(t.Text, gauge.OnSharedDisk) {
		p.Next, p.CausedBy = p.Next+" 'holon volume move' takes it to another node.", "node/"+node+"/disk"
	}
	if kind == disk.ReadOnly {
		p.Next = "'dmesg' on " + node + " says why. Check that disk with fsck while it is unmounted, and mount it again."
	}
	return p, true
}
