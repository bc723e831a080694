package convert

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// This file finds what keeps a service on one machine. We don't move its data, or the data of services that share some with it.
// If that data were in the project's volume, it would pin the volume to the machine, and no other service could fail over.

// findHolds fills c.holds and c.held.
func (c *converter) findHolds() {
	if !c.Replicated {
		return
	}
	for _, name := range c.project.ServiceNames() {
		service := c.project.Services[name]
		if service.GetScale() == 0 || c.leftOut(name) != "" || c.global(name) {
			continue
		}
		if field, item, why := c.holdOf(name); why != "" {
			c.held[name] = true
			c.data.Holds = append(c.data.Holds, Note{Path: append([]string{"services", name}, strings.Split(field, ".")...), Item: item, Text: why})
		}
	}
	for spreading := true; spreading; {
		spreading = false
		for _, name := range c.project.ServiceNames() {
			if !c.held[name] && c.stays(c.partners(name)) {
				c.held[name], spreading = true, true
			}
		}
	}
}

// stays reports whether one of some services cannot leave its machine.
func (c *converter) stays(services []string) bool {
	return slices.ContainsFunc(services, func(name string) bool { return c.held[name] })
}

// partners lists the services with which one has a pod, a volume or a path in common.
func (c *converter) partners(service string) []string {
	partners := slices.Clone(c.sharers(service))
	gathered := c.hasGathered(service)
	for _, b := range c.binds {
		if b.store != nil && slices.Contains(b.users, service) {
			partners = append(partners, b.users...)
		}
	}
	for _, other := range c.project.ServiceNames() {
		if gathered && c.hasGathered(other) {
			partners = append(partners, other)
		}
	}
	return partners
}

// hasGathered reports whether some data of a service is in the project's volume already.
func (c *converter) hasGathered(service string) bool {
	return slices.ContainsFunc(c.mountsOf(service), func(m mount) bool {
		u, binds := c.uses[[2]string{service, m.Target}]
		return binds && u.store != nil && u.store.gathered || !binds && m.Type == types.VolumeTypeVolume && c.contentOf(c.volumeKey(&m)) >= 0
	})
}

// holdOf says which field keeps a service on its machine, and why; why is empty if none does.
func (c *converter) holdOf(name string) (field, item, why string) {
	service := c.project.Services[name]
	for _, m := range c.mountsOf(name) {
		if u, binds := c.uses[[2]string{name, m.Target}]; binds {
			why = c.holdOfBind(u.bind)
		} else if m.Type == types.VolumeTypeVolume {
			why = c.holdOfVolume(&m)
		}
		if why != "" {
			return "volumes", m.Target, why
		}
	}
	if field, item, what := c.holdOfDevices(&service); what != "" {
		return field, item, "it needs " + what + ", and no second node is known to offer that"
	}
	rules := c.rulesOf(name)
	if len(rules) > 0 && (slices.ContainsFunc(rules, func(r rule) bool { return r.pins() }) || c.Cluster.Nodes != nil && len(c.allowedNodes(rules)) < 2) {
		return "deploy.placement.constraints", "", "only one node meets its constraints"
	}
	return "", "", ""
}

// holdOfDevices names a device that the node of the project's volume does not have in common with another.
func (c *converter) holdOfDevices(service *types.ServiceConfig) (field, item, what string) {
	twice := func(is func(device string) bool) bool {
		var nodes []string
		for i := range c.Cluster.Nodes {
			if slices.ContainsFunc(state.DeviceNames(&c.Cluster.Nodes[i]), is) {
				nodes = append(nodes, c.Cluster.Nodes[i].Name)
			}
		}
		return len(nodes) > 1 && slices.Contains(nodes, c.gatherNode())
	}
	for _, d := range service.Devices { // a privileged container takes its host's without asking the scheduler
		if !portable(d.Source) && (service.Privileged || !twice(func(device string) bool { return device == d.Source })) {
			return "devices", d.Source, "the device " + d.Source
		}
	}
	for i, r := range slices.Concat(service.Gpus, valid.Deref(valid.Deref(service.Deploy).Resources.Reservations).Devices) {
		if !twice(func(device string) bool {
			return strings.HasPrefix(device, gpuKinds[r.Driver]+"=") || slices.Contains(r.IDs, device)
		}) {
			return map[bool]string{true: "gpus", false: "deploy.resources.reservations.devices"}[i < len(service.Gpus)], "", "a GPU"
		}
	}
	return "", "", ""
}

func (c *converter) holdOfBind(b *bind) string {
	name := c.short(b.written)
	shared := "if every node has it, add --path " + name + "=" + AsShared
	lent := slices.IndexFunc(c.Lent, func(p PathClaim) bool {
		return p.Node == b.node && b.store != nil && b.store.below(p.Path, p.Path) != ""
	})
	switch {
	case b.kind == AsShared, b.kind == asCopy, b.kind == asSystem && portable(b.written), b.store != nil && b.store.gathered:
		return ""
	case b.kind == asSystem && path.Base(b.written) == dockerSocket:
		return "it needs this machine's Docker; to run the project without it, add --scale " + b.users[0] + "=0"
	case b.kind == asSystem:
		return name + " is this machine's own; " + shared
	case b.kind == AsLibrary:
		return fmt.Sprintf("%s is a library, because %s; %s, or else --path %[1]s=%[4]s", name, b.why, shared, AsData)
	case b.kind != AsData:
		return name + " stays where it is: " + b.why
	case lent >= 0:
		return name + " stays where it is, because " + c.Lent[lent].Project + " mounts it too"
	case b.info.Holon:
		return name + " has holon's data directory in it, or is part of that"
	case len(b.info.Mounts) > 0:
		return name + " has another file system mounted in it, at " + b.info.Mounts[0]
	case !b.writes && strings.HasPrefix(b.info.Real, "/etc/"): // such as certificates, which a program of the host renews
		return name + " is this machine's configuration; " + shared
	case c.projectVolume() == nil && c.Node.Name != "" && b.node != c.Node.Name:
		return name + " is on " + b.node + ", and the project's other data on " + c.Node.Name
	}
	return ""
}

func (c *converter) holdOfVolume(m *mount) string {
	declared, own := c.project.Volumes[m.Source], c.ownClaim(m)
	switch _, borrowed := c.Elsewhere[m.Source]; {
	case c.contentOf(c.volumeKey(m)) >= 0, isNFS(declared), wantsCopies(declared), own != nil && hasCopies(own):
		return ""
	case borrowed && own == nil && c.Elsewhere[m.Source].Path != "":
		return "the volume " + m.Source + " belongs to another project"
	case own == nil:
		return ""
	case bool(declared.External):
		return fmt.Sprintf("the volume %s is external; run 'holon volume convert %s/%s replicated'", m.Source, c.Namespace, own.GetName())
	case own.GetAnnotations()[LentAnnotation] != "":
		return "another project mounts the volume " + m.Source
	}
	return ""
}
