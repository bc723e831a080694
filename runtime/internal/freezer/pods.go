package freezer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"holon/runtime"
)

// markName is the file that says that a pod is suspended. It lists the groups that were frozen for that, one on each line. A group
// that a backup had frozen already is not among them, so that it stays frozen until the backup ends.
const markName = ".suspended"

// Pods carries out a runtime.Suspension. It is safe for concurrent use.
type Pods struct {
	// Memory is the runtime's runtime.MemoryDir. The marks there outlast the daemon, and go with their pod or the power.
	Memory string

	mu sync.Mutex
}

func (p *Pods) mark(run runtime.RunID) string { return filepath.Join(p.Memory, string(run), markName) }

// Suspended reports whether a pod is.
func (p *Pods) Suspended(run runtime.RunID) bool {
	_, err := os.Stat(p.mark(run))
	return p.Memory != "" && err == nil
}

// Refuse is the error of an operation on a pod that is suspended, and nil for any other pod.
func (p *Pods) Refuse(op string, run runtime.RunID) error {
	if !p.Suspended(run) {
		return nil
	}
	return &runtime.Error{
		Kind: runtime.Failed, Op: op + " pod " + string(run), Err: errors.New("it is frozen while its replicated volume is cut off"), Next: "see 'holon status'",
	}
}

// Apply does to one pod what a suspension says. groups lists those of its containers.
func (p *Pods) Apply(s runtime.Suspension, run runtime.RunID, groups func() []Group) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case slices.Contains(s.Killed, run):
		return p.kill(run, groups())
	case !slices.Contains(s.Frozen, run):
		return p.resume(run)
	}
	if err := p.freeze(run, groups()); err != nil {
		return errors.Join(fmt.Errorf("pod %s cannot be frozen, and is killed: %w", run, err), p.kill(run, groups()))
	}
	return nil
}

// KillIfSuspended comes before the stop of a pod, whose SIGTERM would need it to run.
func (p *Pods) KillIfSuspended(run runtime.RunID, groups func() []Group) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Suspended(run) {
		return nil
	}
	return p.kill(run, groups())
}

// freeze writes the mark first, so that a crash leaves nothing frozen that the next daemon does not know of.
func (p *Pods) freeze(run runtime.RunID, groups []Group) error {
	if len(groups) == 0 {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(p.mark(run)), 0o700); err != nil {
		return err
	}
	mark, err := os.OpenFile(p.mark(run), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer mark.Close()
	for _, g := range slices.DeleteFunc(groups, Group.Ordered) {
		if _, err := mark.WriteString(g.Dir + "\n"); err != nil {
			return err
		}
		if err := g.Freeze(); err != nil {
			return err
		}
	}
	return nil
}

func (p *Pods) resume(run runtime.RunID) error {
	if !p.Suspended(run) {
		return nil
	}
	text, err := os.ReadFile(p.mark(run))
	for dir := range strings.Lines(string(text)) {
		if g, there := Among(strings.TrimSuffix(dir, "\n")); there {
			err = errors.Join(err, g.Thaw())
		}
	}
	if err == nil {
		err = os.Remove(p.mark(run))
	}
	return unlessGone(err)
}

func (p *Pods) kill(run runtime.RunID, groups []Group) (err error) {
	for _, g := range groups {
		err = errors.Join(err, g.kill())
	}
	if err != nil {
		return err
	}
	return p.resume(run)
}
