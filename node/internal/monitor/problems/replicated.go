package problems

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"holon/crdt"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/disk"
	"holon/node/internal/shell/object"
)

// How long a replicated volume may be other than Healthy without a cause that is a problem itself.
const (
	mountPatience = 30 * time.Second // for a mount, a move or a failover
	copyPatience  = time.Minute      // for a copy to be built, or to catch up
)

// replicated finds the volumes that lack copies, wait, differ or cannot grow, and the images that they have left behind.
func replicated(in *Input) (list []view.Problem) {
	claims := map[crdt.UID]*core.ReplicatedVolume{}
	for i := range in.View.Replicated {
		v := &in.View.Replicated[i]
		uid, _ := state.ClaimOfVolume(v.Name)
		claims[uid] = v
		switch list = append(list, in.flawed(v)...); {
		case v.Health == core.VolumeDegraded:
			list = append(list, in.degraded(v)...)
		case v.Health != core.VolumeHealthy && v.Flaw.Kind != disk.Damaged:
			list = append(list, in.stalled(v)...)
		}
		list = append(list, differences(v)...)
	}
	for i := range in.View.Members {
		if m := &in.View.Members[i]; m.InReach() && m.Status != nil {
			for j := range m.Status.Disks.Images {
				image := &m.Status.Disks.Images[j]
				if uid, ok := state.ClaimOfVolume(image.Volume); ok && claims[uid] != nil {
					list = append(list, ofImage(claims[uid], m.Name, image)...)
				}
			}
		}
	}
	return list
}

// ofVolume begins a problem of a claim. Those with one topic are one problem that gets better or worse.
func ofVolume(v *core.ReplicatedVolume, topic string, severity view.Severity, reason, summary string) view.Problem {
	key := object.APIKey(v.Claim)
	return view.Problem{
		ID: idOf(key) + "/" + topic, Severity: severity, Reason: reason, Object: view.RefOf(key), Summary: "Volume " + claimName(v) + " " + summary,
		Command: command(key.Namespace, "why", "pvc/"+key.Name),
	}
}

func claimName(v *core.ReplicatedVolume) string {
	_, namespace, name := v.Claim.Split()
	return namespace + "/" + name
}

func (in *Input) degraded(v *core.ReplicatedVolume) []view.Problem {
	p := ofVolume(v, "health", view.Warning, "VolumeDegraded", "has too few copies")
	p.Cause, p.Since = sentence(quote(v.Why)), cmp.Or(in.Healths.of(v), in.Now)
	p.Next = "A copy that answers catches up by itself. One that stays away for 10 minutes is built on another node, if there is one."
	if len(v.Images) < v.Policy.Copies {
		p.Next = fmt.Sprintf("Add a node that can have a copy, or ask for fewer with the claim's annotation %s.", valid.CopiesAnnotation)
	}
	overdue := in.Reached(p.Since.Add(copyPatience))
	if at := slices.IndexFunc(v.Images, func(i core.VolumeImage) bool { return i.State == state.ReplicaFailed }); at >= 0 {
		node := v.Images[at].Node
		p.Reason, p.Summary = "VolumeCopyFailed", "The copy of volume "+claimName(v)+" on "+node+" has failed"
		p.Next = "Check the disk of " + node + " with 'dmesg' and 'df -h'. The copy comes back by itself once that disk works and has room, " +
			"and meanwhile another node gets one if it can. To build it there anew, remove the failed one."
		p.Command = "holon volume rm " + node + "/" + v.Name
		return []view.Problem{p}
	}
	for _, image := range v.Images {
		if id, broken := in.broken[image.Node]; broken && image.State == state.ReplicaAway {
			p.CausedBy, overdue = id, id != ""
		}
	}
	if !overdue {
		return nil
	}
	return []view.Problem{p}
}

// stalled is the problem of a volume that no pod can write to. Its pods blame it.
func (in *Input) stalled(v *core.ReplicatedVolume) []view.Problem {
	p := ofVolume(v, "health", view.Critical, "VolumeWaiting", "is waiting")
	p.Cause, p.Since = sentence(quote(v.Why)), cmp.Or(in.Healths.of(v), in.Now)
	primary, heir := v.Images[0], bestImage(v)
	away := primary.State == state.ReplicaAway
	blamed, broken := in.broken[primary.Node]
	overdue := in.Reached(p.Since.Add(mountPatience))
	switch {
	case v.Health == core.VolumeNeedsPromotion && heir != nil: // it stands alone, because only then is its command shown
		p.Reason, p.Summary = "VolumeNeedsPromotion", "Volume "+claimName(v)+" needs a promotion"
		p.Next, p.Command = "Bring "+primary.Node+" back, or promote the copy on "+heir.Node+", which loses nothing.", "holon volume promote "+claimName(v)+" "+heir.Node
		if !heir.TakesOver || !in.View.Quorum.InReach {
			p.Next = fmt.Sprintf("Bring %s back, which loses nothing. Or make sure that the volume is not in use beyond a split, and promote the copy on %s: "+
				"the command first says what that may lose.", primary.Node, heir.Node)
			p.Command += " --force"
		}
		if primary.State == state.ReplicaFailed {
			p.Next = "The image on " + primary.Node + " comes back by itself once its disk works and has room; see 'dmesg' and 'df -h' there. " + p.Next
		}
		overdue = overdue || away && broken
	case v.Frozen: // likewise
		p.Reason, p.Summary = "VolumeFrozen", "The pods of volume "+claimName(v)+" are frozen"
		p.Cause = sentence(fmt.Sprintf("%s cannot tell whether the other machines are off, or go on with the volume beyond a broken link", primary.Node))
		p.Next = "Bring one of them back, and the pods go on by themselves. If you are sure that they are off, this command goes on without them."
		p.Command, overdue = "holon volume promote "+claimName(v)+" "+primary.Node+" --force", true
	case v.Tied:
		p.Next = "Bring " + primary.Node + " back, or let its pods run on another node."
		p.CausedBy, overdue = blamed, overdue || broken
	case away && heir == nil:
		p.Next = "Bring " + primary.Node + " back, or a node with a copy. If they are gone for good, restore a backup."
		p.CausedBy, overdue = blamed, overdue || broken
	case away:
		p.Next = fmt.Sprintf("A copy waits for %v of silence. If only the daemon of %s is away, the copy waits longer.", v.Policy.Delay, primary.Node)
		p.CausedBy = blamed
	case primary.State == state.ReplicaFailed:
		p.Next = "Check the disk of " + primary.Node + " with 'dmesg' and 'df -h'. The image comes back by itself once that works and has room. " +
			"If a part of it is lost, 'holon volume repair " + claimName(v) + "' goes on with the rest."
	case !in.View.Quorum.InReach:
		p.Next, p.CausedBy = "Bring the voters back, or the nodes of its copies.", votersID
	default:
		p.Next = "Give it what it waits for, and read 'journalctl -u holon' on " + primary.Node + "."
	}
	if !overdue || away && broken && blamed == "" {
		return nil
	}
	in.stalledBy[v.Claim] = p.ID
	return []view.Problem{in.blameMove(p, primary.Node)}
}

// bestImage is the image in reach whose promotion would lose the least; nil if there is none.
func bestImage(v *core.ReplicatedVolume) (best *core.VolumeImage) {
	for i := range v.Images {
		switch image := &v.Images[i]; {
		case image.State != state.ReplicaCurrent && image.State != state.ReplicaBehind:
		case best == nil, !best.TakesOver && (image.TakesOver || image.Written > best.Written):
			best = image
		}
	}
	return best
}

func differences(v *core.ReplicatedVolume) (list []view.Problem) {
	for _, image := range v.Images {
		if len(image.Differs) == 0 {
			continue
		}
		primary := v.Images[0].Node
		p := ofVolume(v, "differs/"+image.Node, view.Critical, "VolumeDiffers", "has different data on "+primary+" and "+image.Node)
		p.Cause = fmt.Sprintf("A scrub has found another content in the MiB at byte %d of the image, so one of the two disks has changed data.", image.Differs[0])
		p.Next = fmt.Sprintf("Find the bad disk with 'dmesg' and 'smartctl' on both. If it is that of %[1]s, run 'holon volume move %[3]s %[2]s'. "+
			"If it is that of %[2]s, remove its copy, which is then built again.", primary, image.Node, claimName(v))
		p.Command = "holon volume rm " + image.Node + "/" + v.Name
		list = append(list, p)
	}
	return list
}

// ofImage looks at what a node says of an image that was made for a claim.
func ofImage(v *core.ReplicatedVolume, node string, image *state.Image) []view.Problem {
	var p view.Problem
	switch {
	case image.Volume != v.Name && image.Usable && image.Term > 0 && !image.Primary: // one that is being filled has no term yet
		p = ofVolume(v, "aside/"+node+"/"+image.Volume, view.Warning, "VolumeSetAside", "has left an image behind on "+node)
		p.Cause = "The claim has gone on with other data, after a forced promotion, a restore, a repair or an import. This image may have writes that it lacks."
		p.Next = fmt.Sprintf("To go back to it, run 'holon volume undelete %s --from %s/%s'. Otherwise remove it, which frees its room.", claimName(v), node, image.Volume)
		p.Command = "holon volume rm " + node + "/" + image.Volume
	case image.Volume == v.Name && image.Mounted && image.Problem != "":
		p = ofVolume(v, "size", view.Warning, "VolumeResizePending", "has not grown to its new size")
		p.Cause, p.Next = sentence(quote(image.Problem)), "It works at its former size meanwhile. Make room or move the volume, or lower the claim's request to its status.capacity."
	default:
		return nil
	}
	return []view.Problem{p}
}

// awaitedVolume reads the reason of a slot whose volume has lost its primary, and the message of a pod that has state.AwaitsMount.
var awaitedVolume = regexp.MustCompile(`the primary of persistentvolumeclaim "([^"]+)"|persistentvolumeclaim "([^"]+)" is not mounted`)

// awaitsVolume reports whether a text says that a pod waits for a replicated volume. The finding is nil while that is no problem.
func (in *Input) awaitsVolume(p *item[pod], text string) (f *finding, awaits bool) {
	m := awaitedVolume.FindStringSubmatch(text)
	if m == nil {
		return nil, false
	}
	claim := cmp.Or(m[1], m[2])
	if id := in.stalledBy[state.MakeKey(state.Claims, p.Namespace, claim)]; id != "" {
		f = &finding{flaw: flaw{reason: waitsForVolume, cause: "It waits for the volume of claim " + claim + "."}, pod: p.Name, causedBy: id}
		f.next = "See what the volume waits for."
	}
	return f, true
}

// Lacked lists the claims whose data is missing, without those of replicated volumes: a copy may have it, and they have their own problem.
func Lacked(v *core.View) []core.Lacked {
	return slices.DeleteFunc(slices.Clone(v.Lacked), func(l core.Lacked) bool {
		return slices.ContainsFunc(v.Replicated, func(r core.ReplicatedVolume) bool { return r.Claim == l.Claim && len(r.Images) > 1 })
	})
}

// failsOver reports whether the voters keep the register of a replicated volume.
func failsOver(v *core.View) bool {
	return slices.ContainsFunc(v.Replicated, func(r core.ReplicatedVolume) bool {
		return slices.ContainsFunc(r.Images, func(i core.VolumeImage) bool { return i.TakesOver })
	})
}
