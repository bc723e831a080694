package pod

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// The sequence of a pod's containers is kubelet's: see state.Containers. How far a pod
// has come follows from what its containers are seen to do, so a daemon that finds one
// goes on where the one before has stopped. Volumes live as long as their pod, after a
// power cut too; so an init container that has ended well has done its work for good.

// PolicyOf is the restart policy of one container: a plain init container that has ended
// well is not started again.
func (p Pod) PolicyOf(name string) corev1.RestartPolicy {
	policy, inits := p.Template.Spec.RestartPolicy, p.Template.Spec.InitContainers
	at := slices.IndexFunc(inits, func(c corev1.Container) bool { return c.Name == name })
	switch {
	case slices.ContainsFunc(p.Template.Spec.EphemeralContainers, func(c corev1.EphemeralContainer) bool { return c.Name == name }):
		return corev1.RestartPolicyNever
	case at < 0:
	case state.Sidecar(&inits[at]):
		return corev1.RestartPolicyAlways
	case policy != corev1.RestartPolicyNever:
		return corev1.RestartPolicyOnFailure
	}
	return policy
}

// Begun reports for each of Containers whether it is to have begun by now. The last one
// that was seen to run decides: what became of those before it meanwhile does not, and
// those of them that have ended well are never made again.
func (p Pod) Begun() []bool {
	all, inits, last := p.Containers(), len(p.Template.Spec.InitContainers), -1
	for at := range all {
		if seen := p.Sees(all[at].Name); seen != nil && seen.State != runtime.Created && p.Role(at) != Ephemeral {
			last = min(at, inits) // the main ones begin together
		}
	}
	next := last
	if last < 0 || last < inits && p.passed(last, &all[last]) {
		next++
	}
	begun := make([]bool, len(all))
	for at := range all {
		turn := min(at, inits)
		begun[at] = last <= turn && turn <= next || turn < last && p.Role(at) == Sidecar
	}
	for at := inits + len(p.Template.Spec.Containers); at < len(all); at++ {
		_, abandoned := p.abandoned[all[at].Name]
		begun[at] = !abandoned && p.debugs(begun)
	}
	return begun
}

// passed reports whether what comes after an init container may begin.
func (p Pod) passed(at int, c *corev1.Container) bool {
	seen := p.Sees(c.Name)
	switch {
	case seen == nil:
		return false
	case p.Role(at) == Sidecar:
		return seen.State == runtime.Running && p.watched[c.Name].started()
	}
	return seen.State == runtime.Exited && seen.ExitCode == 0
}

// Over reports whether nothing of a pod goes on or begins any more but its sidecars: its
// main containers have ended for good, or an init container has failed for good.
func (p Pod) Over() bool {
	done := 0
	for at, c := range p.Containers() {
		seen := p.Sees(c.Name)
		if seen == nil || seen.State != runtime.Exited || p.restarts(seen) {
			continue
		}
		switch role := p.Role(at); {
		case role == Init && seen.ExitCode != 0:
			return true
		case role == Main:
			done++
		}
	}
	return done > 0 && done == len(p.Template.Spec.Containers)
}

// Missing names the containers whose turn it is and that have never started.
func (p Pod) Missing() map[string]bool {
	var names map[string]bool
	begun := p.Begun()
	for at, spec := range p.Containers() {
		if seen := p.Sees(spec.Name); begun[at] && (seen == nil || seen.State == runtime.Created) {
			if names == nil {
				names = map[string]bool{}
			}
			names[spec.Name] = true
		}
	}
	return names
}

// Verdict judges the containers of a Job's pod: over says that none of them goes on, or that
// one has been restarted as often as the Job lets it fail. How sidecars end says nothing.
func (p Pod) Verdict(limit int) (a state.Attempt, over bool) {
	a.OK, over = true, p.Over()
	for at, spec := range p.Containers() {
		s := p.Sees(spec.Name)
		if p.Role(at) == Ephemeral {
			continue
		}
		if s == nil || s.State != runtime.Exited {
			over = over && (s == nil || s.State == runtime.Created)
			continue
		}
		if p.Role(at) == Sidecar {
			continue
		}
		a.Finished = max(a.Finished, stamp(s.FinishedAt))
		a.OK = a.OK && s.ExitCode == 0
		if !p.restarts(s) {
			continue
		}
		if s.Attempt >= limit {
			return state.Attempt{Over: true, Finished: a.Finished}, true
		}
		over = false
	}
	return a, over
}

// ExitCodes are those of the containers that have ended, but for sidecars and ephemeral ones.
func (p Pod) ExitCodes() map[string]int32 {
	codes := map[string]int32{}
	for at, spec := range p.Containers() {
		if s := p.Sees(spec.Name); s != nil && s.State == runtime.Exited && p.Role(at) <= Init {
			codes[spec.Name] = int32(s.ExitCode)
		}
	}
	return codes
}
