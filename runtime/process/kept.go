package process

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"holon/runtime"
)

func (r *Runtime) kept() runtime.Kept { return KeptIn(r.cfg.Dir) }

// KeptIn is where a Runtime with a Config.Dir keeps the volumes that outlive their pods.
func KeptIn(dir string) runtime.Kept { return runtime.Kept(filepath.Join(dir, "volumes")) }

// PodsIn counts the pods of a Config.Dir that no Runtime has open, running or not.
func PodsIn(dir string) (n int, err error) {
	entries, err := os.ReadDir(podsDir(dir))
	for _, e := range entries {
		if runIDRE.MatchString(e.Name()) {
			n++
		}
	}
	return n, ignoreMissing(err)
}

// VolumeStore returns the store of the volumes that this runtime's pods mount.
func (r *Runtime) VolumeStore() runtime.VolumeStore {
	return runtime.DirStore{
		Dir:     r.kept(),
		InUse:   func(_ context.Context, name string) (bool, error) { return r.mounted(name), nil },
		Explain: func(op string, err error) error { return diskError(op, r.cfg.Dir, err) },
	}
}

// DirSize implements runtime.Runtime.
func (r *Runtime) DirSize(ctx context.Context, id runtime.RunID, volume string) (int64, error) {
	p := r.lookup(id)
	if p == nil {
		return 0, &runtime.Error{Kind: runtime.NotFound, Op: "measure volume " + volume, Err: fmt.Errorf("no pod %q on this node", id)}
	}
	return runtime.DirSize(ctx, id, volumeDir(p.dir(r), volume))
}

// mounted reports whether a pod has a volume, one that is being made included.
func (r *Runtime) mounted(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.pods {
		if runtime.InUse(name, []runtime.Status{p.status()}) {
			return true
		}
	}
	return false
}
