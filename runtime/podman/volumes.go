package podman

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holon/runtime"
)

func (c Config) runDir(run runtime.RunID) string { return filepath.Join(c.Dir, string(run)) }

// kept is where the volumes lie that outlive their pods, beside the runs: no RunID has
// such a name.
func (c Config) kept() runtime.Kept { return KeptIn(c.Dir) }

// KeptIn is where a Runtime with a Config.Dir keeps the volumes that outlive their pods.
func KeptIn(dir string) runtime.Kept { return runtime.Kept(filepath.Join(dir, "kept-volumes")) }

// PodsIn counts the pods that have something in a Config.Dir, as each has that was ever
// started. Podman need not answer; it may have lost some of them.
func PodsIn(dir string) (n int, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	for _, e := range entries {
		if strings.Trim(e.Name(), "abcdefghijklmnopqrstuvwxyz0123456789") == "" { // a RunID
			n++
		}
	}
	return n, err
}

// memory is where files of Secrets lie; empty: on disk with the others.
func (c Config) memory() string { return runtime.MemoryDir(c.Dir) }

// removeVolumes removes all that a run has here.
func (c Config) removeVolumes(run runtime.RunID) error {
	return errors.Join(runtime.ForgetMemory(c.memory(), string(run)), runtime.RemoveAll(c.runDir(run)))
}

func (c Config) volumeDir(run runtime.RunID, volume string) string {
	return filepath.Join(c.runDir(run), volume)
}

// messageFile is where the program of an attempt may say why it ends; no volume has such
// a name.
func (c Config) messageFile(run runtime.RunID, container string, attempt int) string {
	return filepath.Join(c.runDir(run), ".messages", fmt.Sprintf("%s.%d", container, attempt))
}

// oomFile is there if an attempt was killed for lack of memory.
func (c Config) oomFile(run runtime.RunID, container string, attempt int) string {
	return filepath.Join(c.runDir(run), fmt.Sprintf(".oom.%s.%d", container, attempt))
}

func (c Config) newMessage(run runtime.RunID, container string, attempt int) error {
	path := c.messageFile(run, container, attempt)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return runtime.NewMessage(path)
}

// hostsFile is /etc/hosts of a run's containers; no volume has such a name either.
func (c Config) hostsFile(run runtime.RunID) string { return filepath.Join(c.runDir(run), ".hosts") }

// writeHosts writes it in its place, where containers may see it already, and only if it
// says something else.
func (c Config) writeHosts(spec *runtime.Spec, ip string) error {
	path, text := c.hostsFile(spec.ID), []byte(spec.HostsFile(ip))
	if now, err := os.ReadFile(path); err == nil && bytes.Equal(now, text) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return errors.Join(os.WriteFile(path, text, 0o644), os.Chmod(path, 0o644)) // umask
}

// readMessage returns what the program of an attempt has said; empty if nothing, or if it
// was nowhere to be said.
func (c Config) readMessage(run runtime.RunID, container string, attempt int) (string, error) {
	f, err := os.Open(c.messageFile(run, container, attempt))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer f.Close()
	return runtime.ReadMessage(f)
}

// checkVolumes finds what can never be made, before anything is.
func checkVolumes(volumes []runtime.Volume) error {
	for _, v := range volumes {
		if !filepath.IsLocal(v.Name) || filepath.Base(v.Name) != v.Name {
			return fmt.Errorf("volume name %q is not a valid file name", v.Name)
		}
		if v.Claim != "" {
			if err := runtime.CheckClaim(v.Claim); err != nil {
				return err
			}
		}
		for _, f := range v.Files {
			if !filepath.IsLocal(f.Path) || filepath.Clean(f.Path) == "." {
				return fmt.Errorf("file %q is outside volume %q", f.Path, v.Name)
			}
		}
	}
	return nil
}

// checkMounts finds what can never be mounted.
func checkMounts(spec runtime.Spec) error {
	if err := checkVolumes(spec.Volumes); err != nil {
		return err
	}
	for _, c := range spec.Containers {
		for _, m := range c.Mounts {
			switch {
			case !slices.ContainsFunc(spec.Volumes, func(v runtime.Volume) bool { return v.Name == m.Volume }):
				return fmt.Errorf("container %q mounts volume %q, which the pod does not have", c.Name, m.Volume)
			case !filepath.IsAbs(m.Path):
				return fmt.Errorf("mount path %q of container %q is not absolute", m.Path, c.Name)
			case m.SubPath != "" && !filepath.IsLocal(m.SubPath):
				return fmt.Errorf("subPath %q of container %q leads out of its volume", m.SubPath, c.Name)
			}
		}
	}
	return nil
}

// writeVolumes makes the directories of a pod's volumes and their files. What
// a directory holds already stays, so it may be repeated.
func (c Config) writeVolumes(spec runtime.Spec) error {
	if err := spec.CheckHostPaths(); err != nil {
		return err
	}
	for _, v := range spec.Volumes {
		err := c.makeVolume(spec.ID, &v, spec.FSGroup)
		if err == nil && v.Files != nil {
			err = spec.PutFiles(c.volumeDir(spec.ID, v.Name), &v, false, ownMounts...)
		}
		if err != nil {
			return fmt.Errorf("volume %q: %w", v.Name, err)
		}
	}
	return nil
}

// makeVolume makes the directory of a volume, without its files.
func (c Config) makeVolume(id runtime.RunID, v *runtime.Volume, group *int64) error {
	dir := c.volumeDir(id, v.Name)
	// Only root may enter: the volumes themselves are open to any user that a
	// container runs as.
	if err := os.MkdirAll(c.runDir(id), 0o700); err != nil {
		return err
	}
	switch {
	case v.HostPath != nil:
		return nil
	case v.Claim != "":
		return c.kept().Attach(v, dir)
	case v.Files == nil && !v.Secret:
		return v.MakeEmpty(dir, c.memory(), string(id), group)
	case v.Secret && c.memory() != "":
		if err := runtime.LinkToMemory(dir, c.memory(), string(id), v.Name); err != nil {
			return err
		}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.Chmod(dir, 0o755) // umask
}

// ownMounts are what Podman mounts in each container by itself.
var ownMounts = []string{"/etc/hostname", "/etc/hosts", "/etc/passwd", "/etc/resolv.conf", "/run/.containerenv"}

// updateVolumes makes the files of a pod that runs those of spec. One volume that fails
// keeps no other from its files.
func (c Config) updateVolumes(spec runtime.Spec) (err error) {
	for _, v := range spec.Volumes {
		if v.Files == nil {
			continue
		}
		failed := c.makeVolume(spec.ID, &v, spec.FSGroup)
		if failed == nil {
			failed = spec.PutFiles(c.volumeDir(spec.ID, v.Name), &v, true, ownMounts...)
		}
		if failed != nil {
			err = cmp.Or(err, fmt.Errorf("volume %q: %w", v.Name, failed))
		}
	}
	return err
}

// hostPathOf is the path of the host that a volume is; empty if it is holon's own.
func hostPathOf(spec *runtime.Spec, volume string) string {
	for _, v := range spec.Volumes {
		if v.Name == volume && v.HostPath != nil {
			return v.HostPath.Path
		}
	}
	return ""
}

// mountSource returns the path on the host of what m shows. A subPath that is
// not there becomes a directory. A container can write links into a volume, so
// a subPath that goes through one is refused: it could lead out of the pod.
func (c Config) mountSource(spec *runtime.Spec, m runtime.Mount) (string, error) {
	dir, err := filepath.EvalSymlinks(cmp.Or(hostPathOf(spec, m.Volume), c.volumeDir(spec.ID, m.Volume))) // of a Secret it is a link into memory
	if err != nil || m.SubPath == "" {
		return dir, err
	}
	if err := runtime.MakeSubPath(dir, m.SubPath); err != nil {
		return "", err
	}
	path := filepath.Join(dir, m.SubPath)
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	base, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "", err
	}
	if real != filepath.Join(base, m.SubPath) {
		return "", fmt.Errorf("subPath %q of volume %q goes through a symbolic link", m.SubPath, m.Volume)
	}
	return path, nil
}

// makePlace makes in a volume what another mount of the container is to lie on: in one that
// is mounted read-only nobody can once it is. The host's own paths are left alone.
func (c Config) makePlace(spec *runtime.Spec, container *runtime.Container, m runtime.Mount, source string) error {
	around, place := container.Around(m.Path)
	if around == nil || !around.ReadOnly || slices.ContainsFunc(spec.Volumes, func(v runtime.Volume) bool { return v.Name == around.Volume && v.HostPath != nil }) {
		return nil
	}
	info, err := os.Stat(source)
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(c.volumeDir(spec.ID, around.Volume))
	if err != nil {
		return err
	}
	defer root.Close()
	if _, err := root.Lstat(place); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if info.IsDir() {
		return root.MkdirAll(place, 0o755)
	}
	if err := root.MkdirAll(filepath.Dir(place), 0o755); err != nil {
		return err
	}
	return root.WriteFile(place, nil, 0o644)
}
