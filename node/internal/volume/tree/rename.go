package tree

import "fmt"

// A large file that was renamed is renamed at the target, too, rather than sent again. PostgreSQL, for one,
// renames its old log segments as it stops. A pass may come to either name first, so a large file that is
// gone waits on a shelf in the top directory until the pass ends.
//
// The inode number is only a hint. The content is compared as for any other file.
const (
	largeSize = 1 << 20
	// largeBytesMax bounds the memory for large files. Further ones are sent again if they are renamed.
	largeBytesMax = 4 << 20
	largeOverhead = 80
)

// A largeFile can still be moved at the target.
type largeFile struct {
	path    string
	at      int64 // the offset of its entry in the manifest
	shelved bool
	taken   bool // it has moved to its new name
}

func (m *manifest) noteLarge(e *Entry, s stamp) {
	if e.HardLink == "" && e.Size >= largeSize && s.inode != 0 && m.largeBytes < largeBytesMax {
		m.large[s.inode] = &largeFile{path: e.Path, at: m.out.offset()}
		m.largeBytes += len(e.Path) + largeOverhead
	}
}

// largeAt returns the large file that a cursor is at, or nil.
func (m *manifest) largeAt(c *cursor) *largeFile {
	if l := m.large[c.stamp.inode]; l != nil && l.path == c.entry.Path {
		return l
	}
	return nil
}

// shelfName is no name of the source, whose pod does not know the seed. If the stream breaks, the next one removes the file.
func (p *pass) shelfName(l *largeFile) string {
	return fmt.Sprintf(".holon-%x-%d", p.hasher.seed, l.at)
}

func (p *pass) move(from, to string) error {
	return p.out.put(kindMove, appendText(appendText(nil, from), to))
}

func (p *pass) shelve(l *largeFile) error {
	if l.shelved {
		return nil
	}
	l.shelved = true
	return p.move(l.path, p.shelfName(l))
}

// renamed returns the large file that e was under another name, or nil.
func (p *pass) renamed(e *Entry) *largeFile {
	l := p.last.large[e.Inode]
	if l == nil || l.taken || e.Size < largeSize || !l.shelved && comparePaths(l.path, e.Path) <= 0 {
		return nil
	}
	return l
}

// take moves a large file to a path that is free, and returns a cursor at its sums.
func (p *pass) take(l *largeFile, path string) (*cursor, error) {
	if err := p.shelve(l); err != nil {
		return nil, err
	}
	l.taken = true
	if err := p.move(p.shelfName(l), path); err != nil {
		return nil, err
	}
	return p.last.open(l.at)
}

func (p *pass) clearShelf() error {
	for _, l := range p.last.large {
		if l.shelved && !l.taken {
			if err := p.remove(p.shelfName(l)); err != nil {
				return err
			}
		}
	}
	return nil
}
