package unused

import (
	"cmp"
	"slices"

	"holon/runtime"
)

// The kubelet's shares of a disk, with a cap, or a large disk would be short with much room left. Removal begins before
// the disk is tight for anything else: before deleted volumes lose their wait, and before the node gets no more pods.
const (
	shortPercent, shortMax   = 15, 5 << 30
	enoughPercent, enoughMax = 20, 7 << 30
	shortLeast               = 128 << 20
)

// Target is how many bytes should be free on a disk, or 0 if it is not short. wanted is what a transfer is waiting for, if any.
func Target(disk runtime.Space, wanted int64) (free int64) {
	if disk.Total <= 0 {
		return 0
	}
	if disk.Free < max(min(disk.Total/100*shortPercent, shortMax), shortLeast) {
		free = max(min(disk.Total/100*enoughPercent, enoughMax), shortLeast)
	}
	if wanted > disk.Free && wanted < disk.Total { // what can never fit costs no image
		free = max(free, wanted)
	}
	return free
}

// Candidate is an image that may go if it can be had again.
type Candidate struct {
	runtime.Image
	Need Need
	turn uint64
}

// Kept counts the images that stay, by the reason.
type Kept struct{ Used, Hosts int }

// Choose lists the images that holon brought and nothing here uses, in the order in which they should go: the least needed
// first, and among those the least recently used.
func Choose(images []runtime.Image, l *Ledger, uses Uses) (order []Candidate, kept Kept) {
	for _, i := range images {
		i.Note = l.Note(i)
		switch need := uses.Of(i).Need; {
		case i.Note == nil || i.Note.Shared:
			kept.Hosts++
		case i.Used > 0 || i.Base || need == ByPodHere:
			kept.Used++
		default:
			order = append(order, Candidate{Image: i, Need: need, turn: l.Images[i.ID].Turn})
		}
	}
	slices.SortFunc(order, func(a, b Candidate) int {
		return cmp.Or(cmp.Compare(a.Need, b.Need), cmp.Compare(a.turn, b.turn), cmp.Compare(a.ID, b.ID))
	})
	return order, kept
}

// Copy is another node's word that it has an image and is not removing it.
type Copy struct {
	Disk  string // see runtime.ImageDisk
	Names []string
}

// Others counts the copies that are on other disks than own, and that pods would find by each of the names.
func Others(copies []Copy, own string, names []string) int {
	disks := map[string]bool{}
	for _, c := range copies {
		lacks := func(name string) bool {
			return !slices.ContainsFunc(c.Names, func(n string) bool { return sameName(n, name) })
		}
		if own != "" && c.Disk != "" && c.Disk != own && !slices.ContainsFunc(names, lacks) {
			disks[c.Disk] = true
		}
	}
	return len(disks)
}

// MayGo reports whether the cluster can do without this copy. What a workload names stays on two nodes whatever a registry has,
// because a stand-in must start when the registry is out of reach. inRegistry is called only if it matters.
func (c *Candidate) MayGo(others int, inRegistry func() bool) bool {
	if c.Need >= ByWorkload {
		return others >= 2
	}
	return others >= 1 || inRegistry()
}

// Sources are the places where a registry may have an image. There are none if it has a name of another repository, which no
// pull would bring back.
func Sources(i runtime.Image) []string {
	if i.Note == nil {
		return nil
	}
	for _, name := range i.Names {
		if !slices.ContainsFunc(i.Note.Sources, func(s string) bool { return Repository(s) == Repository(name) }) {
			return nil
		}
	}
	return i.Note.Sources
}
