package podspec

import (
	"slices"

	"holon/crdt/state/valid"
	"holon/runtime"
)

// extras are what Docker can be asked for and a pod's spec cannot.
func (p *Pod) extras() valid.Extras { return p.Template.Annotations }

// annotate adds them to a container.
func (p *Pod) annotate(c *runtime.Container, volumes []runtime.Volume) {
	c.Security.Name = p.extras().User(c.Name)
	for name, limit := range p.extras().Ulimits(c.Name) {
		if c.Ulimits == nil {
			c.Ulimits = map[string]runtime.Ulimit{}
		}
		c.Ulimits[name] = runtime.Ulimit(limit)
	}
	for i := range c.Mounts {
		m := &c.Mounts[i]
		own := func(v runtime.Volume) bool {
			return v.Name == m.Volume && v.Files == nil && v.HostPath == nil && v.NFS == nil
		}
		m.Populate = m.SubPath == "" && p.extras().Populates(m.Volume) && slices.ContainsFunc(volumes, own)
	}
}
