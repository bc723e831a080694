package ship

import (
	"maps"
	"slices"
)

// A Comparison is all that a plan depends on, besides the volume's files.
type Comparison struct {
	Listing
	Record []File // what was last shipped; empty after a restore of a plain directory, and for a project of 0.4.0
	Empty  bool   // the volume has nothing of this source yet

	Except   []string // see Source; these are never touched, even if the record has them
	Writable bool     // by containers
	Mounted  []string // see Change.Mounted
	// Place identifies this checkout, and Origin says that the volume was filled from it.
	Place  string
	Origin bool
	// Overwrite has the files that the user wants shipped in any case, and the directories in which this side wins each conflict.
	Overwrite []string
	// inHistory has the sums of contents that git could bring back.
	inHistory []string
}

// A Plan must not be carried out if it has conflicts.
type Plan struct {
	Changes []Change // in order
	Record  []File

	Conflicts []Name // both sides have changed these
	Diverged  []Name // the containers keep a version that differs from this side's
	Left      []Name // deleted on this side, and kept because they may be the application's data
}

type fate int

const (
	settled fate = iota
	unseen       // this side cannot speak for it, so its entry in the record stays
	shipped
	forced // shipped, and the volume's version is set aside
	conflict
	diverged
	left
)

// versions holds the states of one file that the comparison weighs against each other.
type versions struct {
	name               Name
	ours, last, theirs File
}

func (c *Comparison) versions(volume map[Name]File) (all []versions) {
	ours, last := byName(c.Files), byName(c.Record)
	names := slices.AppendSeq(slices.Collect(maps.Keys(ours)), maps.Keys(last))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if !name.within(c.Except) {
			all = append(all, versions{name, ours[name], last[name], volume[name]})
		}
	}
	return all
}

// isCode reports whether a file is known to be the owner's. Any other may be a stale copy of the application's data.
func (c *Comparison) isCode(v *versions) bool {
	return !c.Writable || v.ours.Tracked || !v.ours.Exists() && v.last.Tracked
}

// fateWithoutLooking spares the node from reading a live database at each up.
func (c *Comparison) fateWithoutLooking(v *versions) (f fate, decided bool) {
	removedInGit := v.last.Tracked && len(c.Tracked) > 0 && !c.Tracked[string(v.name)]
	hadIt := removedInGit || v.last.Place == c.Place || v.last.Place == "" && c.Origin
	switch {
	case !v.ours.Exists() && (v.name.within(c.Unread) || !hadIt):
		return unseen, true
	case slices.Contains(c.Overwrite, string(v.name)):
		return settled, false
	}
	return settled, !c.isCode(v) && v.ours.Sum == v.last.Sum && v.ours.Mode == v.last.Mode
}

// Questions lists the names that Plan has to know the volume's files of.
func (c *Comparison) Questions() (names []Name) {
	for _, v := range c.versions(nil) {
		if _, decided := c.fateWithoutLooking(&v); !decided {
			names = append(names, v.name)
		}
	}
	return names
}

func (c *Comparison) fateOf(v *versions) fate {
	if f, decided := c.fateWithoutLooking(v); decided {
		return f
	}
	untouched, unrecorded := v.theirs.Sum == v.last.Sum, len(c.Record) == 0 && !c.Empty
	switch {
	case v.ours.Sum == v.theirs.Sum && v.last.Exists() && v.ours.Mode != v.last.Mode && v.ours.Mode != v.theirs.Mode:
		return shipped
	case v.ours.Sum == v.theirs.Sum:
		return settled
	case slices.Contains(c.Overwrite, string(v.name)):
		return forced
	case !v.ours.Exists() && !(c.isCode(v) && untouched):
		return left
	case v.ours.Sum == v.last.Sum, unrecorded && !v.ours.Tracked && (c.Writable || v.theirs.Exists()):
		return diverged
	case untouched && (c.isCode(v) || v.last.Place == c.Place), (untouched || unrecorded) && slices.Contains(c.inHistory, v.theirs.Sum):
		return shipped
	case untouched, unrecorded && !c.Writable, v.name.within(c.Overwrite):
		return forced
	}
	return conflict
}

// plan decides what becomes of each file.
func (c *Comparison) plan(volume map[Name]File) (p Plan) {
	var deletions []Change
	for _, v := range c.versions(volume) {
		entry := v.ours
		entry.Place = c.Place
		switch f := c.fateOf(&v); f {
		case settled:
		case unseen:
			entry = v.last
		case conflict:
			p.Conflicts = append(p.Conflicts, v.name)
		case diverged:
			p.Diverged = append(p.Diverged, v.name)
		case left:
			p.Left = append(p.Left, v.name)
		case shipped, forced:
			if v.ours.Exists() {
				p.Changes = append(p.Changes, c.changeOf(&v, f))
			} else {
				deletions = append(deletions, c.changeOf(&v, f))
			}
		}
		if entry.Exists() {
			p.Record = append(p.Record, entry)
		}
	}
	slices.Reverse(deletions) // a directory after its files
	p.Changes = append(deletions, p.Changes...)
	return p
}

// changeOf keeps the owner and the mode that an entrypoint may have given the volume's file.
func (c *Comparison) changeOf(v *versions, f fate) Change {
	change := Change{File: v.ours, Mounted: slices.Contains(c.Mounted, string(v.name))}
	change.Name = v.name
	if f == shipped {
		change.Replaces = v.theirs.Sum
	}
	if v.ours.Exists() && v.theirs.Exists() && v.theirs.Mode.Type() == v.ours.Mode.Type() {
		change.UID, change.GID = v.theirs.UID, v.theirs.GID
		if v.ours.Mode == v.last.Mode {
			change.Mode = v.theirs.Mode
		}
	}
	return change
}

// Bytes is how much a plan sends.
func (p *Plan) Bytes() (sum int64) {
	for _, c := range p.Changes {
		sum += c.Size
	}
	return sum
}
