package runtime

import "holon/runtime/unmount"

// RemoveAll removes a directory that holon made, but never what is mounted there. See unmount.RemoveAll.
func RemoveAll(path string) error { return unmount.RemoveAll(path) }

// UnmountIn unmounts whatever is mounted at or below a directory.
func UnmountIn(dir string) error { return unmount.Below(dir) }
