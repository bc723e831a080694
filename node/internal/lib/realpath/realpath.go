// Package realpath says where a path of this machine leads, also if its last parts do not exist yet.
package realpath

import "path/filepath"

// Of makes a path absolute, and follows the symbolic links in as much of it as exists.
func Of(path string) string {
	if absolute, err := filepath.Abs(path); err == nil && !filepath.IsAbs(path) {
		path = absolute // Abs also cleans, which would be wrong for ".." after a link
	}
	if found, err := filepath.EvalSymlinks(path); err == nil {
		return found
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(Of(parent), filepath.Base(path))
	}
	return path
}

// Below reports whether a path leads to a directory or below it, and returns the path as seen from there.
// An empty directory name contains nothing, and an empty path is nowhere.
func Below(dir, path string) (relative string, below bool) {
	relative, err := filepath.Rel(Of(dir), Of(path))
	if dir == "" || path == "" || err != nil || !filepath.IsLocal(relative) {
		return "", false
	}
	return relative, true
}
