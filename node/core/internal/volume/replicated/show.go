package replicated

import (
	"cmp"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core/internal/step"
	"holon/node/disk"
)

// Report is this part's share of the node's status.
func (k *Keeper) Report() state.Disks { return k.disks }

// rough keeps the first binary digits of a figure, so that a status does not change with every write.
func rough(n int64, digits int) int64 {
	shift := max(bits.Len64(uint64(max(n, 0)))-digits, 0)
	return n >> shift << shift
}

// wordsMax bounds each sentence of the engine in a status.
const wordsMax = 400

func short(text string) string { return strings.ToValidUTF8(text[:min(len(text), wordsMax)], "?") }

func (k *Keeper) describe() state.Disks {
	e := &k.engine
	d := state.Disks{Able: e.Unable == "", Reason: short(e.Unable), Address: e.Address, Key: e.Key, Free: rough(e.Free, 5)}
	for _, name := range step.SortedKeys(k.volumes) {
		v := k.volumes[name]
		s := &v.state
		if s.Volume == "" || len(d.Images) == state.ImagesMax {
			continue
		}
		image := state.Image{
			Volume: name, Term: s.Term, Usable: s.Usable(), Failed: s.Failed != "" || s.ID == "" && s.Problem != "", Problem: short(cmp.Or(s.Failed, s.Problem, v.cramped)),
			Position: s.Position, Refused: v.watch.refused || k.hasWaived(v), Primary: v.primary || v.watch.forced || v.note.Attempt != 0, Mounted: k.stillMounted(s), Waits: short(v.waits),
		}
		image.AsksWaivers, image.Waived = v.asksWaivers, v.waived
		image.Frozen, image.Tried = v.primary && v.lead.hold.frozen, v.sickness.tried != ""
		if v.primary && v.sickness.yields {
			image.Yields = short(v.sickness.why)
		}
		image.Flaw = state.Flaw{Kind: s.Flaw.Kind, Why: short(s.Flaw.Why)}
		if image.Size = s.Size; !s.Written.IsZero() {
			image.Written = s.Written.Unix()
		}
		for _, c := range s.Copies {
			image.Copies = append(image.Copies, state.ImageCopy{
				Node: c.Node, State: v.stateOf(&c), Lag: rough(c.Lag, 2), Percent: c.Percent, Differs: c.Differs, Problem: short(c.Problem),
			})
		}
		d.Images = append(d.Images, image)
	}
	if why := k.env.Health.Volumes; why != "" && k.env.Ablate != step.SickRule {
		failAll(&d, k.env.Node, why)
	}
	return d
}

func (v *volume) stateOf(c *disk.CopyState) state.ReplicaState {
	switch {
	case c.Phase == disk.Away:
		return state.ReplicaAway
	case c.Phase == disk.Mending:
		return state.ReplicaInconsistent
	case c.Phase < disk.Connecting:
		return state.ReplicaBehind
	case v.order.Async:
		return state.ReplicaFollowing
	}
	return state.ReplicaCurrent
}

// Health is how a replicated volume stands.
type Health string

// The values of Health.
const (
	Healthy        Health = "Healthy"
	Degraded       Health = "Degraded" // it works, with fewer copies in step than it should have
	Waiting        Health = "Waiting"  // it is not mounted, or writes are held
	NeedsPromotion Health = "NeedsPromotion"
)

// Volume is a replicated volume as this node sees it.
type Volume struct {
	Claim  state.Key
	Name   string
	Size   int64
	Policy valid.ReplicaPolicy
	Health Health
	// Why says what is missing, unless it is Healthy.
	Why string
	// Tied says that it waits for its primary because no other node could run its pods.
	Tied bool
	// Frozen says that its primary is cut off, and has frozen its pods.
	Frozen bool
	// Flaw is that of its file system, which Health leaves out.
	Flaw state.Flaw
	// Images has the primary first.
	Images []Image
}

// Image is one node's image of a Volume.
type Image struct {
	state.ImageCopy
	// TakesOver says that the voters would let it, as far as is known here.
	TakesOver bool
	Written   int64 // see state.Image
}

// Volumes lists all replicated volumes of the cluster, by claim.
func (k *Keeper) Volumes() (list []Volume) {
	for _, claim := range k.bound() {
		list = append(list, k.judge(claim))
	}
	return list
}

func (k *Keeper) judge(claim *state.Claim) Volume {
	v := Volume{Claim: claim.Key, Name: claim.Volume, Size: claim.ImageSize(), Policy: k.policy(claim)}
	primary := k.imageOn(claim.Node, claim)
	if primary != nil && !primary.Primary {
		primary = nil
	}
	if primary != nil {
		v.Flaw, v.Frozen = primary.Flaw, primary.Frozen
	}
	inStep := 0
	for _, node := range claim.Custody.Nodes() {
		image := k.judgeImage(claim, node, primary)
		inStep += step.Count(image.State.InStep())
		v.Images = append(v.Images, image)
	}
	switch {
	case primary == nil:
		v.Health, v.Why = k.judgeOrphan(claim, &v)
	case primary.Frozen:
		v.Health, v.Why = Waiting, "its pods are frozen: "+primary.Waits
	case primary.Waits != "" || !primary.Mounted:
		v.Health, v.Why = Waiting, cmp.Or(primary.Waits, "it is being mounted on "+claim.Node)
	case inStep < v.Policy.Copies:
		v.Health, v.Why = Degraded, fmt.Sprintf("%d of %d copies are in step: %s", inStep, v.Policy.Copies, k.shortage(claim, v.Images))
	default:
		v.Health = Healthy
	}
	return v
}

// imageOn is what a node in reach says of its image; nil if nothing.
func (k *Keeper) imageOn(node string, claim *state.Claim) *state.Image {
	if !k.statuses.Believed(node) {
		return nil
	}
	return k.statuses.Of(node).Image(claim.Volume)
}

// judgeImage goes by the primary, which knows whether a copy is in step, and by the node itself, which knows what its image is.
func (k *Keeper) judgeImage(claim *state.Claim, node string, primary *state.Image) Image {
	image := Image{ImageCopy: state.ImageCopy{Node: node, State: state.ReplicaAway}, TakesOver: slices.Contains(k.current(claim), node)}
	own := k.imageOn(node, claim)
	switch {
	case primary != nil && node == claim.Node:
		image.State, image.Problem = state.ReplicaPrimary, primary.Problem
	case primary != nil:
		if at := slices.IndexFunc(primary.Copies, func(c state.ImageCopy) bool { return c.Node == node }); at >= 0 {
			image.ImageCopy = primary.Copies[at]
		}
	case own != nil && image.TakesOver:
		image.State = state.ReplicaCurrent
	case own != nil:
		image.State = state.ReplicaBehind
	}
	switch {
	case own == nil:
	case own.Failed:
		image.State, image.Problem = state.ReplicaFailed, own.Problem
	case !own.Usable:
		image.State = state.ReplicaInconsistent
	default:
		image.Written = own.Written
	}
	return image
}

// shortage says why a volume has too few copies in step.
func (k *Keeper) shortage(claim *state.Claim, images []Image) string {
	var words []string
	for _, image := range images[1:] {
		switch image.State {
		case state.ReplicaAway:
			words = append(words, fmt.Sprintf("the copy on %s does not answer", image.Node))
		case state.ReplicaFailed:
			words = append(words, fmt.Sprintf("the copy on %s has failed", image.Node))
		case state.ReplicaBehind, state.ReplicaInconsistent:
			words = append(words, fmt.Sprintf("the copy on %s is catching up", image.Node))
		default:
			continue
		}
		if image.Problem != "" {
			words[len(words)-1] += " (" + image.Problem + ")"
		}
	}
	const nodesMax = 3
	for _, node := range k.roster.Nodes() {
		if why := k.unable(node, claim); len(images) < claim.Policy().Copies && len(words) < nodesMax && why != "" && !slices.Contains(claim.Custody.Nodes(), node) {
			words = append(words, fmt.Sprintf("%s cannot have one, because %s", node, why))
		}
	}
	return cmp.Or(strings.Join(words, "; "), "no further node has one yet")
}

// judgeOrphan says how a volume stands whose primary is away, or says that it is none.
func (k *Keeper) judgeOrphan(claim *state.Claim, v *Volume) (Health, string) {
	gone := "its primary " + claim.Node + " is out of reach"
	if own := k.imageOn(claim.Node, claim); own != nil && own.Waits != "" {
		gone = own.Waits
	} else if k.roster.Live(claim.Node) && (!k.unfit(claim) || claim.Custody.Term == 0 || claim.Custody.Heir != "") {
		return Waiting, "it is being mounted on " + claim.Node
	} else if k.roster.Live(claim.Node) {
		gone = "its image on " + claim.Node + " is missing"
	}
	usable := slices.DeleteFunc(slices.Clone(v.Images), func(i Image) bool { return i.State != state.ReplicaCurrent && i.State != state.ReplicaBehind })
	if len(usable) == 0 {
		return Waiting, gone + ", and no node in reach has a complete copy"
	}
	slices.SortStableFunc(usable, func(a, b Image) int { return step.Count(b.TakesOver) - step.Count(a.TakesOver) })
	s, why := k.succession(claim, k.group(claim), nil), k.unsafe(claim, usable[0].Node)
	switch failover := claim.Policy().Failover; {
	case s.useless != "":
		v.Tied = true
		return Waiting, gone + ", and " + s.useless
	case failover == valid.FailoverManual:
		why = fmt.Sprintf("%s is %s", valid.FailoverAnnotation, failover)
	case why == "" && len(s.line) == 0:
		why = groupBehind
	case why == "", failover == valid.FailoverLossy && k.roster.Majority():
		return Waiting, gone + "; a copy takes over"
	}
	return NeedsPromotion, gone + ", and " + why
}
