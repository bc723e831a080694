package tree

import "slices"

// A Part limits a walk to some of a directory. The zero value is all of it.
type Part struct {
	Only   string   // the one name at the top that is read; empty: all are
	Except []string // relative paths that are left out, with all below them
}

func (p *Part) has(path string) bool {
	return (p.Only == "" || path == p.Only) && !slices.Contains(p.Except, path)
}
