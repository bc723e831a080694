package mirror

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// activity is the activity log of an image: where it may differ from what the volume was at two checkpoints. A region is entered
// durably before it is written, so the log is also true after a power cut. Two images that name the same checkpoint can differ only
// in the regions of their logs.
//
// There are two checkpoints because the images do not take a new one in the same instant. A primary waits until all copies have one
// before it makes the next, so neighbours always have one in common.
type activity struct {
	opts  Options
	image Image

	previous, last uint64  // checkpoints; 0: it has had none, and logs nothing
	written        regions // written since the previous checkpoint; stored in the label
	recent         regions // written since the last checkpoint; only in memory
}

// regions is a set of equal parts of an image. They get larger when there are too many, which bounds the size of a label and how
// often it is written.
type regions struct {
	shift uint     // a region has 1<<shift pieces
	list  []uint64 // sorted
}

// shiftMax is more than the largest volume needs.
const shiftMax = 40

func (r regions) has(piece uint64) bool {
	_, found := slices.BinarySearch(r.list, piece>>r.shift)
	return found
}

// with returns a set that also has a piece, in at most so many regions.
func (r regions) with(piece uint64, most int) regions {
	at, found := slices.BinarySearch(r.list, piece>>r.shift)
	if found {
		return r
	}
	r.list = slices.Insert(slices.Clone(r.list), at, piece>>r.shift)
	for len(r.list) > most {
		for i := range r.list {
			r.list[i] >>= 1
		}
		r.list, r.shift = slices.Compact(r.list), r.shift+1
	}
	return r
}

// activityOf reads the log in an image's label. The label does not say which writes came after the last checkpoint, so all count as recent.
func activityOf(opts Options, image Image) activity {
	a := parseActivity(image.Label().Activity)
	a.opts, a.image, a.recent = opts, image, a.written
	return a
}

// parseActivity returns an empty log for a text that it cannot read. That only costs a whole comparison.
func parseActivity(text string) activity {
	var numbers []uint64
	for word := range strings.FieldsSeq(text) {
		n, err := strconv.ParseUint(word, 16, 64)
		if err != nil {
			return activity{}
		}
		numbers = append(numbers, n)
	}
	if len(numbers) < 3 || numbers[0] == 0 || numbers[1] == 0 || numbers[2] > shiftMax || !slices.IsSorted(numbers[3:]) {
		return activity{}
	}
	return activity{previous: numbers[0], last: numbers[1], written: regions{uint(numbers[2]), numbers[3:]}}
}

// activityMax bounds the text of a log.
func (o Options) activityMax() int { return (3 + o.Regions) * len("ffffffffffffffff ") }

func (a *activity) store(previous, last uint64, written regions) error {
	text := fmt.Appendf(nil, "%x %x %x", previous, last, written.shift)
	for _, region := range written.list {
		text = fmt.Appendf(text, " %x", region)
	}
	label := a.image.Label()
	label.Activity = string(text)
	if err := a.image.Relabel(label); err != nil {
		return err
	}
	a.previous, a.last, a.written = previous, last, written
	return nil
}

// enter logs the bytes that are about to be written.
func (a *activity) enter(at int64, length int) error {
	if a.last == 0 || length == 0 || a.opts.Ablate == ActivityRule {
		return nil
	}
	first, end := uint64(at)/uint64(a.opts.Piece), uint64(at+int64(length)-1)/uint64(a.opts.Piece)
	a.recent = a.recent.with(first, a.opts.Regions).with(end, a.opts.Regions)
	if a.written.has(first) && a.written.has(end) {
		return nil
	}
	return a.store(a.previous, a.last, a.written.with(first, a.opts.Regions).with(end, a.opts.Regions))
}

// write enters some bytes, and writes them.
func (a *activity) write(data []byte, at int64) error {
	if err := a.enter(at, len(data)); err != nil {
		return err
	}
	return a.image.Write(data, at)
}

// checkpoint names what the image is now, and forgets what was written before the last one. The image has to be synced.
func (a *activity) checkpoint(id uint64) error {
	if id == a.last || a.opts.Regions == 0 {
		return nil
	}
	fresh, written := regions{shift: a.opts.RegionShift}, a.recent
	if a.last == 0 {
		written = fresh
	}
	if err := a.store(cmp.Or(a.last, id), id, written); err != nil {
		return err
	}
	a.recent = fresh
	return nil
}

// forget ends the log, before the image changes in a way that is no write.
func (a *activity) forget() error {
	*a = activity{opts: a.opts, image: a.image}
	label := a.image.Label()
	if label.Activity == "" {
		return nil
	}
	label.Activity = ""
	return a.image.Relabel(label)
}

// meets reports whether two logs have a checkpoint in common.
func (a *activity) meets(b *activity) bool {
	return a.last != 0 && (a.last == b.last || a.last == b.previous || a.previous == b.last || a.previous == b.previous)
}
