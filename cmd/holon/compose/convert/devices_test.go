package convert

import (
	"strings"
	"testing"

	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
)

func TestDevicesWaitForAdoptionAndForANodeThatHasThem(t *testing.T) {
	const file = `services: {hub: {image: hub, devices: ["/dev/ttyUSB0:/dev/zigbee"]}}`
	s := newSite(t)
	up := func(file, replaces, says string) {
		t.Helper()
		if replaced, notes := s.up(file); replaced != replaces || !strings.Contains(notes, says) {
			t.Errorf("it replaces %q and says %q, want %q and %q", replaced, notes, replaces, says)
		}
	}
	delete(s.Defaults, defaults.PassDevices.Annotation())
	up(`services: {hub: {image: hub}}`, "hub", "") // what an earlier version made of the file
	up(file, "", "holon defaults adopt pass-devices --project shop")
	s.Defaults = defaults.New(defaults.Project)
	up(file, "refused", "(n1, n2) offers the device /dev/ttyUSB0; plug it in")
	s.Cluster.Nodes[1].Annotations = map[string]string{valid.DeviceNamesAnnotation: "/dev/fuse,/dev/ttyUSB0"}
	up(file, "hub", "")
	s.Cluster.Nodes[1].Annotations = nil
	up(strings.Replace(file, "image: hub", "image: hub2", 1), "hub", "plug it in")
}

func TestADeviceHoldsAReplicatedServiceUnlessTwoNodesHaveIt(t *testing.T) {
	const file = `
services:
  player: {image: player, devices: [/dev/dri], volumes: ["./config:/config"]}
  model: {image: model, gpus: all}
  vpn: {image: vpn, privileged: true, devices: [/dev/net/tun], volumes: ["./vpn:/vpn"]}`
	s := newSite(t)
	s.Defaults, s.Replicated = defaults.New(defaults.Project), true
	for node, want := range []string{"model player", ""} {
		s.Cluster.Nodes[node].Annotations = map[string]string{valid.DeviceNamesAnnotation: "/dev/dri,nvidia.com/gpu=all"}
		plan := Project(load(t, file), s.Options)
		if held := strings.Join(plan.Data.Held, " "); held != want {
			t.Errorf("with the devices on %d nodes, it holds %q, want %q", node+1, held, want)
		}
		for _, o := range Live(plan.Objects()).Workloads() {
			if tied := strings.Contains(encode(templateOf(o).Spec.Affinity), "required"); tied && want == "" {
				t.Errorf("%s is tied to its node", o.GetName())
			}
		}
	}
}
