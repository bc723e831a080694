package podspec

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/runtime"
)

// expandSubPaths gives the mounts of a container the paths that their expressions stand for. Secrets and the pod's address
// are not known here, so variables with those count as missing.
func (p *Pod) expandSubPaths(from *corev1.Container, out *runtime.Container) error {
	if !slices.ContainsFunc(from.VolumeMounts, func(m corev1.VolumeMount) bool { return m.SubPathExpr != "" }) {
		return nil
	}
	var all runtime.Container
	if _, err := p.variables(from, &all); err != nil {
		return err
	}
	all.Env = slices.DeleteFunc(append(all.Env, p.jobIndex()...), func(e runtime.Env) bool { return e.Secret || e.PodIP })
	_, _, env := all.Resolve("")
	values := map[string]string{}
	for _, pair := range env {
		name, value, _ := strings.Cut(pair, "=")
		values[name] = value
	}
	for i, m := range from.VolumeMounts {
		if m.SubPathExpr == "" {
			continue
		}
		var missing []string
		path := runtime.Expand(m.SubPathExpr, func(name string) (string, bool) {
			if values[name] == "" {
				missing = append(missing, name)
			}
			return values[name], true
		})
		switch {
		case len(missing) > 0:
			return fmt.Errorf("subPathExpr %q: missing value for %s; it cannot use Secrets or the pod's address", m.SubPathExpr, strings.Join(missing, ", "))
		case !filepath.IsLocal(path) || slices.Contains(strings.Split(path, "/"), ".."):
			return fmt.Errorf("subPathExpr %q gives %q, which must be a relative path without '..'", m.SubPathExpr, path)
		}
		out.Mounts[i].SubPath = path
	}
	return nil
}
