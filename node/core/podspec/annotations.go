package podspec

import (
	"slices"
	"strings"

	"holon/crdt/state/valid"
	"holon/runtime"
)

// annotate adds to a container what Docker can be asked for and a pod's spec cannot.
func (p *Pod) annotate(c *runtime.Container, volumes []runtime.Volume) {
	c.Security.Name = p.Template.Annotations[valid.UserAnnotation]
	populated := strings.Split(p.Template.Annotations[valid.PopulateAnnotation], ",")
	for i := range c.Mounts {
		m := &c.Mounts[i]
		own := func(v runtime.Volume) bool { return v.Name == m.Volume && v.Files == nil && v.HostPath == nil }
		m.Populate = m.SubPath == "" && slices.Contains(populated, m.Volume) && slices.ContainsFunc(volumes, own)
	}
}
