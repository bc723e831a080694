package pod

import (
	"slices"

	"holon/runtime"
)

// An ephemeral container is added to a pod that is there, runs once, and has no say in the pod's phase or readiness.

// debugs reports whether ephemeral containers may begin: the pod is there, and none of its own waits to be made. So an
// image that cannot be had never keeps the pod from starting.
func (p Pod) debugs(begun []bool) bool {
	for at, c := range p.Containers() {
		if seen := p.Sees(c.Name); p.Role(at) != Ephemeral && begun[at] && (seen == nil || seen.State == runtime.Created) {
			return false
		}
	}
	return len(p.Seen) > 0
}

// OnlyDebugs reports whether some containers are missing, and all of them are ephemeral.
func (p Pod) OnlyDebugs() bool {
	missing := p.Missing()
	for at, c := range p.Containers() {
		if missing[c.Name] && p.Role(at) != Ephemeral {
			return false
		}
	}
	return len(missing) > 0
}

// GiveUp stops trying the ephemeral containers that are missing. Retrying would hold up the restarts of the others.
func (p Pod) GiveUp(t Trouble) {
	for name := range p.Missing() {
		if p.abandoned == nil {
			p.abandoned = map[string]Trouble{}
		}
		p.abandoned[name] = t
	}
}

// replacement is an attempt of a container that has to end because its spec has changed.
type replacement struct {
	name, why string
	attempt   int
}

// Replace has a container that runs ended and started again.
func (p Pod) Replace(container, why string) {
	if seen := p.Sees(container); runs(seen) {
		p.replaced = slices.DeleteFunc(p.replaced, func(r replacement) bool { return r.name == container })
		p.replaced = append(p.replaced, replacement{container, why, seen.Attempt})
	}
}

// replacing is why an attempt has to end; empty if it need not.
func (p Pod) replacing(seen *runtime.ContainerStatus) string {
	for _, r := range p.replaced {
		if r.name == seen.Name && r.attempt == seen.Attempt {
			return r.why
		}
	}
	return ""
}
