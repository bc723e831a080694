package convert

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/compose/internal/layout"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
)

// gpuKinds are the kinds of CDI device that stand for Docker's drivers. Docker takes NVIDIA's where a request names none.
var gpuKinds = map[string]string{"": "nvidia.com/gpu", "nvidia": "nvidia.com/gpu", "amd": "amd.com/gpu"}

// askedDevice is an entry of valid.DevicesAnnotation, and where the file has it.
type askedDevice struct{ field, item, entry string }

// devices gives a container its devices and GPUs. Earlier versions ignored them, so an earlier project has to adopt that.
func (s *service) devices() {
	var asked []askedDevice
	for _, d := range s.Devices {
		target := cmp.Or(d.Target, d.Source)
		if s.Privileged && d.Source == target && path.IsAbs(d.Source) { // it has all of the host's anyway
			s.pod.usesHost = s.pod.usesHost || !s.c.Replicated || !layout.Portable(d.Source)
			continue
		}
		entry := d.Source
		if access := cmp.Or(d.Permissions, "rwm"); access != "rwm" {
			entry += ":" + target + ":" + access
		} else if target != d.Source {
			entry += ":" + target
		}
		asked = append(asked, askedDevice{"devices", d.Source, entry})
	}
	reserved := valid.Deref(valid.Deref(s.Deploy).Resources.Reservations).Devices
	if !s.c.Defaults.Has(defaults.PassDevices) {
		for _, a := range asked {
			s.warn(a.field, a.item, "%s is ignored until you run %s", a.item, s.c.adoption(defaults.PassDevices))
		}
		if len(s.Gpus)+len(reserved) > 0 {
			field := map[bool]string{true: "gpus", false: "deploy.resources.reservations.devices"}[len(s.Gpus) > 0]
			s.warn(field, "", "ignored until you run %s", s.c.adoption(defaults.PassDevices))
		}
		return
	}
	var entries []string
	for _, a := range slices.Concat(asked, s.gpus("gpus", s.Gpus), s.gpus("deploy.resources.reservations.devices", reserved)) {
		if _, err := valid.ParseDeviceWish(a.entry); err != nil {
			s.refuse(a.field, a.item, "%s: %v", a.entry, err)
		} else if !slices.Contains(entries, a.entry) {
			entries = append(entries, a.entry)
		}
	}
	if len(entries) > 0 {
		s.pod.hasDevices = true
		metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, s.ownAnnotation(valid.DevicesAnnotation), strings.Join(entries, ","))
	}
}

// gpus turns requests into CDI names. As in Docker, a count means the first so many, and other services may have them too.
func (s *service) gpus(field string, requests []types.DeviceRequest) (asked []askedDevice) {
	for _, r := range requests {
		kind, known := gpuKinds[r.Driver]
		ids := r.IDs
		switch {
		case r.Driver == "cdi" && len(ids) > 0:
		case !known || r.Driver == "" && field != "gpus" && !slices.Contains(r.Capabilities, "gpu"):
			s.refuse(field, "", "only GPUs of the drivers nvidia and amd are supported, and device_ids of the driver cdi; name other devices in devices")
			continue
		case r.Count > valid.DeviceWishesMax:
			s.refuse(field, "", "the count must be at most %d, or all", valid.DeviceWishesMax)
			continue
		case len(ids) == 0 && r.Count < 0:
			ids = []string{"all"}
		case len(ids) == 0:
			for i := range int(r.Count) {
				ids = append(ids, strconv.Itoa(i))
			}
		}
		if len(r.Options) > 0 {
			s.warn(field, "", "its options are ignored: the node's CDI spec says what the container gets")
		}
		for _, id := range ids {
			if r.Driver != "cdi" {
				id = kind + "=" + id
			}
			asked = append(asked, askedDevice{field, "", id})
		}
	}
	return asked
}

// checkDevices keeps of a pod's nodes those that have its devices, and reports whether there is any. A node shows a device
// only while it is plugged in.
func (c *converter) checkDevices(s *candidate) bool {
	template := templateOf(s.Workload)
	needs := slices.Compact(state.DeviceNeeds(&template))
	if len(needs) == 0 {
		return true
	}
	could, lacking := slices.Clone(s.nodes), ""
	for _, name := range needs {
		s.nodes = slices.DeleteFunc(s.nodes, func(node string) bool {
			return !slices.ContainsFunc(c.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == node && slices.Contains(state.DeviceNames(&n), name) })
		})
		if lacking = name; len(s.nodes) == 0 {
			break
		}
	}
	if len(s.nodes) > 0 {
		return true
	}
	next := fmt.Sprintf("plug it in, or declare it there with 'holon up --device %s'", lacking)
	if valid.CDIName(lacking) {
		next = "it needs a CDI spec in /etc/cdi there, such as 'nvidia-ctk cdi generate' writes"
	}
	// The stick of a service that has it already may be out for a moment.
	before := c.past[s.Name].template
	c.object(s, !slices.Contains(state.DeviceNeeds(&before), lacking), "", "", "no node that it may run on (%s) offers the device %s; %s, and see 'holon describe node'",
		strings.Join(could, ", "), lacking, next)
	return false
}
