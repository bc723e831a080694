package testnet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

const (
	anyStick = "squat.ai/serial"
	zigbee   = "serial.holon.dev/zigbee"
	zwave    = "serial.holon.dev/zwave"
)

func stick(name string, number int) core.Device {
	path := fmt.Sprint("/dev/ttyUSB", number)
	return core.Device{
		Device: state.Device{Names: []string{name, path, anyStick}, Seats: 1}, Stamp: fmt.Sprint("188:", number),
		Files: []runtime.Device{{Path: path, Target: path, Access: "rwm"}},
	}
}

// plug gives a machine these devices and no others.
func (s *stage) plug(node int, devices ...core.Device) {
	s.node(node).devices = devices
	s.node(node).tellHost()
}

// using deploys pods that need a resource, with Kubernetes' default rollout. Of up to three replicas that spares none.
func (s *stage) using(name, resource, image string, replicas int) state.Key {
	s.t.Helper()
	s.putText(deployment(name), fmt.Sprintf(`spec: {replicas: %d, template: {metadata: {labels: {app: %s}}, spec: {containers: [
		{name: app, image: %q, resources: {limits: {%s: "1"}}}]}}}`, replicas, name, image, resource))
	return deployment(name)
}

func (s *stage) putText(key state.Key, text string) {
	s.t.Helper()
	var value map[string]any
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(text, "\t", " ")), &value); err != nil {
		s.t.Fatal(err)
	}
	s.put(s.node(1), key, value)
}

// explains holds once n1 says something of the first slot of a workload.
func (s *stage) explains(key state.Key, words string) func() bool {
	return func() bool {
		slots := s.node(1).why[key].Slots
		return len(slots) > 0 && strings.Contains(strings.Join(slots[0].Reasons, "; "), words)
	}
}

// given is the file that the only pod of a workload has; empty unless one runs.
func (s *stage) given(key state.Key) string {
	pods := s.running(key)
	if len(pods) != 1 {
		return ""
	}
	return pods[0].node.name + ":" + pods[0].node.specs[pods[0].ID].Containers[0].Devices[0].Path
}

func TestAPodFollowsItsStick(t *testing.T) {
	s := newStage(t, 3)
	hub := s.using("hub", zigbee, "web", 1)
	has := func(file string) func() bool { return func() bool { return s.given(hub) == file } }
	s.within(5*time.Second, "why it waits", s.explains(hub, "3 node(s) didn't have the device "+zigbee))
	s.plug(2, stick(zigbee, 0))
	s.within(5*time.Second, "a pod at the stick", has("n2:/dev/ttyUSB0"))

	rival := s.using("rival", anyStick, "web", 1)
	s.within(5*time.Second, "why the second pod waits", s.explains(rival, "1 Insufficient "+anyStick))
	s.node(1).remove(rival)

	first := s.running(hub)[0].Containers[0].StartedAt
	s.crash(s.node(2), false)
	s.node(2).start()
	s.always(10*time.Second, "the same container under the next daemon", func() bool {
		return s.given(hub) != "" && s.running(hub)[0].Containers[0].StartedAt.Equal(first)
	})

	s.split([]int{2}, []int{1, 3})
	s.always(30*time.Second, "one pod in a split", has("n2:/dev/ttyUSB0"))
	s.net.heal()
	s.Run(10 * time.Second)

	s.plug(2, stick(zigbee, 1))
	s.within(5*time.Second, "the new number", has("n2:/dev/ttyUSB1"))
	s.plug(2)
	s.within(5*time.Second, "no pod without the stick", has(""))
	s.within(5*time.Second, "why", s.explains(hub, "didn't have the device "+zigbee))
	s.always(10*time.Minute, "no pod without the stick", has(""))
	s.plug(2, stick(zigbee, 0))
	s.within(5*time.Second, "the pod, back with its stick", has("n2:/dev/ttyUSB0"))

	s.plug(2)
	s.plug(3, stick(zigbee, 4))
	s.within(5*time.Second, "the other machine", has("n3:/dev/ttyUSB4"))
	s.crash(s.node(3), true)
	s.node(3).devices = nil
	s.Run(10 * time.Second)
	s.plug(2, stick(zigbee, 0))
	s.within(10*time.Second, "the stick of a dead machine, in the one before", has("n2:/dev/ttyUSB0"))
	s.node(3).start()
	s.always(20*time.Second, "no hand-back to a machine without it", has("n2:/dev/ttyUSB0"))
}

func TestARolloutHandsTheOnlyStickOver(t *testing.T) {
	for _, c := range []struct{ sticks, replicas int }{{1, 1}, {2, 2}, {3, 3}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			s := newStage(t, 3)
			for i := range c.sticks {
				s.plug(i+1, stick(zigbee, 0))
			}
			hub := s.using("hub", anyStick, "web", c.replicas)
			s.within(5*time.Second, "the pods", s.whole(hub, c.replicas))
			s.Run(20 * time.Second)
			s.using("hub", anyStick, "web:2", c.replicas)
			if took := s.rollsOut(hub, "web:2", c.replicas, 1); took > time.Minute {
				t.Errorf("the rollout took %v", took)
			}
			s.Run(20 * time.Second)
			s.using("hub", "example.org/typo", "web:3", c.replicas)
			s.always(time.Minute, "the old pods, as stopping them would not help", s.whole(hub, c.replicas))
		})
	}
}

func TestAnyStickLeavesTheNamedOne(t *testing.T) {
	s := newStage(t, 1)
	anyOne, named := s.using("any", anyStick, "web", 1), s.using("named", zigbee, "web", 1)
	s.plug(1, stick(zigbee, 0), stick(zwave, 1))
	s.within(5*time.Second, "a stick each", func() bool { return s.given(anyOne) == "n1:/dev/ttyUSB1" && s.given(named) == "n1:/dev/ttyUSB0" })
}

func TestOldMembersRunNoPodWithoutItsDevice(t *testing.T) {
	s := newStage(t, 3)
	s.plug(1, stick(zigbee, 0))
	s.downgrade(3, state.DevicesLevel-1)
	hub := s.using("hub", zigbee, "web", 1)
	s.always(10*time.Second, "no pod", s.whole(hub, 0))
	values, err := state.Builtin().Look(state.Volumes).Flatten(map[string]any{"spec": map[string]any{"nfs": map[string]any{"server": "nas", "path": "/"}}})
	if err != nil {
		t.Fatal(err)
	}
	var refused error
	s.node(1).ask(core.Mutate{Key: nas, New: values, Create: true, NewUID: state.DerivedUID("nas")}, func(ack core.Ack) { refused = ack.Err })
	s.within(time.Second, "a refusal that names n3", func() bool { return refused != nil && strings.Contains(refused.Error(), "holon on n3") })
	s.downgrade(3, 0)
	s.within(10*time.Second, "the pod", s.runsOn(hub, 1, 1, 1))
}

var nas = state.MakeKey(state.Volumes, "", "nas")

func (s *stage) onNFS(mode string, replicas int) state.Key {
	s.putText(nas, `spec: {storageClassName: nas, capacity: {storage: 1Gi}, accessModes: [`+mode+`], mountOptions: [soft], nfs: {server: nas, path: /media, readOnly: true}}`)
	s.putText(state.MakeKey(state.Claims, "default", "media"), `spec: {storageClassName: nas, accessModes: [`+mode+`], resources: {requests: {storage: 1Gi}}}`)
	s.put(s.node(1), deployment("web"), map[string]any{"spec": map[string]any{"replicas": int64(replicas), "template": map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app": "web"}}, "spec": claiming("media"),
	}}})
	s.within(10*time.Second, "the pods", s.whole(deployment("web"), replicas))
	return deployment("web")
}

func TestAClaimOnNFSTiesNoPodToANode(t *testing.T) {
	s := newStage(t, 3)
	web := s.onNFS("ReadWriteMany", 3)
	if !s.runsOn(web, 3, 2, 1)() {
		t.Error("the replicas are not spread")
	}
	pod := s.running(web)[0]
	if v := pod.node.specs[pod.ID].Volumes[0]; fmt.Sprint(v.NFS) != "&{nas /media [soft]}" || !v.ReadOnly || v.Claim != "" {
		t.Errorf("its volume is %+v", v)
	}
	if claim := claimed(s.node(2), "media"); claim.Binding != (state.Binding{Remote: "nas"}) || len(claim.Conflicts) > 0 {
		t.Errorf("the claim has %+v and the conflicts %v", claim.Binding, claim.Conflicts)
	}
	if v, _ := state.DecodeVolume(nas, s.node(2).seen[nas]); !v.Was(claimed(s.node(2), "media")) || len(state.Builtin().Of(nas).Conflicts(s.node(2).seen[nas])) > 0 {
		t.Errorf("the volume has the claim %v, or conflicts", v.Spec.ClaimRef)
	}
	s.crash(s.node(2), true)
	s.within(10*time.Second, "a stand-in", s.runsOn(web, 3, 2, 0))

	s.node(1).remove(nas)
	s.put(s.node(1), web, map[string]any{"spec": map[string]any{"replicas": int64(4)}})
	s.always(20*time.Second, "no pod with an empty volume in its place", s.runsOn(web, 3, 2, 0))
}

func TestOneWriterOnNFSIsNotDoubled(t *testing.T) {
	s := newStage(t, 3)
	for _, n := range s.nodes {
		n.putNodeObject()
	}
	web := s.onNFS("ReadWriteOnce", 1)
	home := s.running(web)[0].node
	s.split([]int{home.index + 1})
	s.always(7*time.Minute, "one pod in a split", s.runsOn(web, 1, home.index+1, 1))
	s.net.heal()
	s.Run(10 * time.Second)
	s.node(1).drainOf(home.name)
	s.within(time.Minute, "a drain moves it", s.runsOn(web, 1, home.index+1, 0))
}
