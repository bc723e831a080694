//go:build remote

package podman

import "regexp"

var storageGone = regexp.MustCompile(`(container|layer) not known|container unknown|(mounting storage for container|getting graph driver info).*no such (file|container)`)

// isHalfRemoved reports whether err says that a container has lost its files. Podman removes those before its record, so after a power cut
// in between it lists a container that it can neither inspect nor start. It can still remove it.
func isHalfRemoved(err error) bool { return err != nil && storageGone.MatchString(err.Error()) }
