package process

import (
	"fmt"
	"os"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"holon/runtime"
	"holon/runtime/process/shim"
)

// canPrivateMounts tries whether this process may make mount namespaces. The thread of the trial ends with its
// goroutine, but for the first one of a process, which cannot end: whoever looks at the process from outside would
// find himself in the namespace of the trial. So that one only waits for another.
func canPrivateMounts() error {
	done := make(chan error, 1)
	go func() {
		goruntime.LockOSThread() // never unlocked
		if unix.Gettid() == os.Getpid() {
			defer goruntime.UnlockOSThread()
			done <- canPrivateMounts()
			return
		}
		err := unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
		}
		done <- err
	}()
	return <-done
}

// planMounts resolves the mounts of a container. The notes say which volumes
// are not where they were asked to be.
func planMounts(pod string, spec runtime.Spec, c runtime.Container, private bool) ([]shim.Mount, []string, error) {
	var out []shim.Mount
	var notes []string
	shown := map[string]bool{} // on the host's own paths
	outerFirst := slices.SortedStableFunc(slices.Values(c.Mounts), func(a, b runtime.Mount) int {
		return strings.Count(filepath.Clean("/"+a.Path), "/") - strings.Count(filepath.Clean("/"+b.Path), "/")
	})
	for _, m := range outerFirst {
		path, volume := filepath.Clean("/"+m.Path), volumePath(pod, &spec, m.Volume)
		switch {
		case volume == "":
			return nil, nil, fmt.Errorf("container %s mounts volume %q, which the pod does not have", c.Name, m.Volume)
		case path == "/":
			return nil, nil, fmt.Errorf("container %s cannot mount volume %q at %q", c.Name, m.Volume, m.Path)
		case m.SubPath != "" && !filepath.IsLocal(m.SubPath):
			return nil, nil, fmt.Errorf("container %s: subPath %q leads out of volume %q", c.Name, m.SubPath, m.Volume)
		}
		order := shim.Mount{
			Source:   filepath.Join(volume, m.SubPath),
			Target:   filepath.Join(workDir(pod, c.Name), path),
			ReadOnly: m.ReadOnly,
		}
		_, err := os.Stat(path)
		around, _ := c.Around(m.Path)
		onHost := filepath.IsAbs(m.Path) && (err == nil || around != nil && shown[filepath.Clean(around.Path)])
		switch {
		case strings.HasPrefix(pod, path+"/"):
			notes = append(notes, fmt.Sprintf("volume %s is at $%s%s, not at %s: there it would hide the pod's own files",
				m.Volume, shim.PodDirEnv, path, path))
		case onHost && private:
			order.Host, shown[path] = path, true
		case onHost:
			notes = append(notes, fmt.Sprintf("volume %s is at $%s%s, not at %s: that needs CAP_SYS_ADMIN", m.Volume, shim.PodDirEnv, path, path))
		case filepath.IsAbs(m.Path):
			notes = append(notes, fmt.Sprintf("volume %s is at $%s%s: %s does not exist on this host", m.Volume, shim.PodDirEnv, path, path))
		}
		if m.ReadOnly && !private {
			notes = append(notes, fmt.Sprintf("volume %s is not read-only: that needs CAP_SYS_ADMIN", m.Volume))
		}
		out = append(out, order)
	}
	return out, notes, nil
}
