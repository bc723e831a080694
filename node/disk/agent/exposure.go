package agent

import "holon/node/disk/agent/internal/image"

// Exposure says how far the images of a node depend on free space although they have their size.
type Exposure struct {
	// Never names the file system if it cannot reserve blocks at all.
	Never string
	// Short are the volumes whose writes may need more than the disk has left.
	Short []Shortfall
}

// Shortfall is room that an image may need.
type Shortfall struct {
	Volume string
	Bytes  int64
	Why    string
}

// Exposure may take seconds.
func (d Dirs) Exposure() Exposure {
	found := d.images().Exposure()
	e := Exposure{Never: found.Never}
	for _, s := range found.Short {
		e.Short = append(e.Short, Shortfall{s.Volume, s.Bytes, map[image.Cause]string{
			image.Sparse:        "it has not got all its blocks",
			image.CopiesOnWrite: "btrfs copies it on each write, until holon has had the room to rewrite it once",
			image.Shared:        "a snapshot or a reflink shares its blocks",
		}[s.Cause]})
	}
	return e
}
