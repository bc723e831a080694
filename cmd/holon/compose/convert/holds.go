package convert

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holon/cmd/holon/compose/internal/layout"
	"holon/crdt/state"
	"holon/crdt/state/valid"
)

// This file tells package layout what keeps a service on one machine, as far as that does not follow from its paths.

// tieOf looks at all but the mounts.
func (c *converter) tieOf(service *types.ServiceConfig) layout.Hold {
	if field, item, what := c.holdOfDevices(service); what != "" {
		return layout.Hold{Field: field, Item: item, Why: "it needs " + what + ", and no second node is known to offer that"}
	}
	rules := c.rulesOf(service.Name)
	if len(rules) > 0 && (slices.ContainsFunc(rules, func(r rule) bool { return r.pins() }) || c.Cluster.Nodes != nil && len(c.allowedNodes(rules)) < 2) {
		return layout.Hold{Field: "deploy.placement.constraints", Why: "only one node meets its constraints"}
	}
	return layout.Hold{}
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
		if !layout.Portable(d.Source) && (service.Privileged || !twice(func(device string) bool { return device == d.Source })) {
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

func (c *converter) holdOfVolume(m *mount) string {
	declared, own := c.project.Volumes[m.Source], c.ownClaim(m)
	switch _, borrowed := c.Elsewhere[m.Source]; {
	case isNFS(declared), wantsCopies(declared), own != nil && hasCopies(own):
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
