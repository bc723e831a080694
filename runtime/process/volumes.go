package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"holon/runtime"
)

// checkVolumes refuses names and paths that could leave the pod's directory.
func checkVolumes(volumes []runtime.Volume) error {
	seen := map[string]bool{}
	for _, v := range volumes {
		if !nameRE.MatchString(v.Name) || seen[v.Name] {
			return fmt.Errorf("volume name %q is invalid or used twice", v.Name)
		}
		seen[v.Name] = true
		if v.Claim != "" {
			if err := runtime.CheckClaim(v.Claim); err != nil {
				return err
			}
		}
		for _, f := range v.Files {
			if !filepath.IsLocal(f.Path) || f.Path == "." {
				return fmt.Errorf("volume %s: file %q is not inside the volume", v.Name, f.Path)
			}
		}
	}
	return nil
}

// writeVolumes fills the volume directories of a pod that is being made. Those
// of Secrets are links into memory, where the host has a place for them.
func (r *Runtime) writeVolumes(pod string, spec runtime.Spec) error {
	id, group := spec.ID, spec.FSGroup
	way := fs.FileMode(0o755)
	if r.private { // programs get there by mounts, so the host's other users can be kept out
		way = 0o700
	}
	for _, v := range spec.Volumes {
		dir := volumeDir(pod, v.Name)
		if err := os.MkdirAll(filepath.Dir(dir), way); err != nil {
			return err
		}
		if v.HostPath != nil {
			continue
		}
		if v.Claim != "" {
			if err := r.kept().Attach(&v, dir); err != nil {
				return fmt.Errorf("volume %s: %w", v.Name, err)
			}
			continue
		}
		if v.Files == nil && !v.Secret {
			if err := v.MakeEmpty(dir, r.memory, string(id), group); err != nil {
				return fmt.Errorf("volume %s: %w", v.Name, err)
			}
			continue
		}
		if v.Secret && r.memory != "" {
			// What a crash left of an earlier try is written anew.
			if err := os.RemoveAll(filepath.Join(r.memory, string(id), v.Name)); err != nil {
				return err
			}
			if err := runtime.LinkToMemory(dir, r.memory, string(id), v.Name); err != nil {
				return err
			}
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := spec.PutFiles(dir, &v, false); err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	return nil
}

// makeSubPaths makes those of a container that are missing.
func makeSubPaths(pod string, spec *runtime.Spec, c *runtime.Container) error {
	for _, m := range c.Mounts {
		dir := volumePath(pod, spec, m.Volume)
		if _, err := os.Stat(filepath.Join(dir, m.SubPath)); m.SubPath != "" && errors.Is(err, fs.ErrNotExist) {
			if err := runtime.MakeSubPath(dir, m.SubPath); err != nil {
				return fmt.Errorf("subPath %q of volume %s: %w", m.SubPath, m.Volume, err)
			}
		}
	}
	return nil
}

// volumePath is where a volume is on the host; empty if the pod does not have it.
func volumePath(pod string, spec *runtime.Spec, name string) string {
	for i := range spec.Volumes {
		switch v := &spec.Volumes[i]; {
		case v.Name != name:
		case v.HostPath != nil:
			return v.HostPath.Path
		default:
			return volumeDir(pod, name)
		}
	}
	return ""
}

// refill writes the files of Secrets again that a reboot has taken from memory, and
// those of others that a power cut has taken from the disk.
func (r *Runtime) refill(p *pod, spec runtime.Spec) error {
	for _, v := range spec.Volumes {
		if v.HostPath != nil {
			continue
		}
		if again, err := r.remake(p, spec, v); err != nil {
			return err
		} else if again {
			continue
		}
		if err := spec.PutFiles(volumeDir(p.dir(r), v.Name), &v, false); err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	return nil
}

// remake makes one volume of a pod again, with its files, if it was in memory and may be gone.
func (r *Runtime) remake(p *pod, spec runtime.Spec, v runtime.Volume) (again bool, err error) {
	if _, err := os.Stat(volumeDir(p.dir(r), v.Name)); !v.Memory && (!v.Secret || !errors.Is(err, fs.ErrNotExist)) {
		return false, nil
	}
	spec.Volumes = []runtime.Volume{v}
	return true, r.writeVolumes(p.dir(r), spec)
}

// UpdateFiles implements runtime.Runtime.
func (r *Runtime) UpdateFiles(ctx context.Context, spec runtime.Spec) error {
	op := "write the files of pod " + spec.Namespace + "/" + spec.Name
	if err := checkVolumes(spec.Volumes); err != nil {
		return &runtime.Error{Kind: runtime.BadSpec, Op: op, Err: err}
	}
	unlock, err := r.locks.lock(ctx, spec.ID)
	if err != nil {
		return &runtime.Error{Kind: runtime.Failed, Op: op, Err: err}
	}
	defer unlock()
	p := r.lookup(spec.ID)
	if p == nil {
		return &runtime.Error{Kind: runtime.NotFound, Op: op, Err: fmt.Errorf("no pod %q on this node", spec.ID)}
	}
	for _, v := range spec.Volumes { // one that fails keeps no other from its files
		if v.Files == nil {
			continue
		}
		again, failed := r.remake(p, spec, v)
		if !again {
			if failed = spec.PutFiles(volumeDir(p.dir(r), v.Name), &v, true); failed != nil {
				failed = fmt.Errorf("volume %s: %w", v.Name, failed)
			}
		}
		err = cmp.Or(err, failed)
	}
	return diskError(op, r.cfg.Dir, err)
}
