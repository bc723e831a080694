package unused

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holon/runtime"
)

// ErrNoImage says that no node that was asked has the image.
var ErrNoImage = errors.New("no such image")

// Removal is what one node does for 'holon image rm'.
type Removal struct {
	Node  string
	Image runtime.Image // as that node has it
	// Names are those that go. The image goes too if Whole.
	Names []string
	Whole bool
}

// idPrefix is an ID as people type it. Fewer digits would match by chance.
var idPrefix = regexp.MustCompile(`^(?:sha256:)?([0-9a-f]{4,64})$`)

// Resolve finds what a name, a digest or the beginning of an ID stands for on each node. As in Docker, a name of an image that
// has others stands only for itself.
func Resolve(ref string, nodes map[string][]runtime.Image) (list []Removal, err error) {
	keys := keysOf(ref)
	each(nodes, func(node string, i runtime.Image) {
		names := slices.DeleteFunc(slices.Clone(i.Names), func(name string) bool {
			return !slices.ContainsFunc(keys, func(key string) bool { return key == FullName(name) })
		})
		if len(names) > 0 {
			twins := slices.DeleteFunc(slices.Clone(i.Names), func(name string) bool { return !sameName(name, names[0]) })
			list = append(list, Removal{node, i, twins, len(twins) == len(i.Names)})
		} else if slices.ContainsFunc(i.Digests, func(d string) bool { return slices.Contains(keys, d) }) {
			list = append(list, Removal{node, i, i.Names, true})
		}
	})
	if id := idPrefix.FindStringSubmatch(ref); len(list) == 0 && id != nil {
		each(nodes, func(node string, i runtime.Image) {
			if strings.HasPrefix(i.ID, id[1]) {
				list = append(list, Removal{node, i, i.Names, true})
			}
		})
		if slices.ContainsFunc(list, func(r Removal) bool { return r.Image.ID != list[0].Image.ID }) {
			return nil, fmt.Errorf("the IDs of several images begin with %s; give more digits", id[1])
		}
	}
	if len(list) == 0 {
		return nil, ErrNoImage
	}
	return list, nil
}

func each(nodes map[string][]runtime.Image, f func(node string, i runtime.Image)) {
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		for _, i := range nodes[node] {
			f(node, i)
		}
	}
}

// Use is what would miss the removed names or image.
func (r *Removal) Use(uses Uses) Use {
	if r.Whole {
		return uses.Of(r.Image)
	}
	return uses.Of(runtime.Image{Names: r.Names})
}

// Objections are the reasons against removals that only force overrules. nodes has the images of all nodes in reach, and
// inRegistry the IDs that a registry was shown to have.
func Objections(list []Removal, nodes map[string][]runtime.Image, uses Uses, inRegistry map[string]bool) (reasons []string) {
	var used, bases, hosts []string
	for _, r := range list {
		if use := r.Use(uses); use.Need >= ByWorkload {
			reasons = append(reasons, use.By+" names it")
		}
		if r.Whole && r.Image.Used > 0 {
			used = append(used, r.Node)
		}
		if r.Whole && r.Image.Base {
			bases = append(bases, r.Node)
		}
		if r.Image.Note == nil || r.Image.Note.Shared {
			hosts = append(hosts, r.Node)
		}
		if r.Whole && !inRegistry[r.Image.ID] && !survives(r.Image.ID, list, nodes) {
			reasons = append(reasons, "no copy would be left on a node in reach, and no registry could be shown to have it")
		}
	}
	for words, on := range map[string][]string{"containers use it on ": used, "other images are built on it on ": bases, "it may be the host's own on ": hosts} {
		if len(on) > 0 {
			reasons = append(reasons, words+strings.Join(slices.Compact(on), ", "))
		}
	}
	slices.Sort(reasons)
	return slices.Compact(reasons)
}

func survives(id string, list []Removal, nodes map[string][]runtime.Image) (somewhere bool) {
	each(nodes, func(node string, i runtime.Image) {
		goes := func(r Removal) bool { return r.Whole && r.Node == node && r.Image.ID == id }
		somewhere = somewhere || i.ID == id && !slices.ContainsFunc(list, goes)
	})
	return somewhere
}
