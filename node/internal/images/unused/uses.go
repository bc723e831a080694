package unused

import (
	"strings"

	"holon/runtime"
)

// Need is how much an image is needed, from least to most.
type Need int

const (
	NotNeeded   Need = iota
	ForRollback      // an earlier revision of a workload names it, or a Job or pod that has finished
	ByWorkload       // a workload names it, so this node may get a pod with it at any time: a stand-in, or a CronJob's
	ByPodHere        // a pod of this node names it, whether or not it has started
)

// Use is the strongest need for an image, and who has it.
type Use struct {
	Need Need
	By   string // such as "deployment/web"
}

// Uses are the images that objects name, by each name, digest or ID that a runtime would try for them.
type Uses map[string]Use

// Add notes that something names an image.
func (u Uses) Add(ref string, use Use) {
	for _, key := range keysOf(ref) {
		if use.outweighs(u[key]) {
			u[key] = use
		}
	}
}

func (u Use) outweighs(o Use) bool { return u.Need > o.Need || u.Need == o.Need && u.By < o.By }

func keysOf(ref string) []string {
	if runtime.IsImageID(ref) {
		return []string{"sha256:" + ref}
	}
	name, err := runtime.ParseImageName(ref)
	switch {
	case err != nil:
		return nil
	case name.Digest() != "":
		return []string{name.Digest()}
	}
	return name.Names()
}

// Of finds the strongest use of an image.
func (u Uses) Of(i runtime.Image) (strongest Use) {
	keys := append([]string{"sha256:" + i.ID}, i.Digests...)
	for _, name := range i.Names {
		keys = append(keys, FullName(name))
	}
	for _, key := range keys {
		if use, ok := u[key]; ok && use.outweighs(strongest) {
			strongest = use
		}
	}
	return strongest
}

// sameName reports whether two names are found by the same short one, as localhost/shop:1 and Docker Hub's shop:1 are.
// An archive gives an image both, and a copy gets only one.
func sameName(a, b string) bool {
	short := func(name string) string { return FullName(strings.TrimPrefix(name, "localhost/")) }
	return short(a) == short(b)
}
