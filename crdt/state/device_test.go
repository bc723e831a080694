package state

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"
)

func TestDeviceNeeds(t *testing.T) {
	var template corev1.PodTemplateSpec
	if err := yaml.Unmarshal([]byte(`
metadata: {annotations: {holon.dev/devices: "/dev/ttyUSB0:/dev/zigbee", holon.dev/devices.b: "nvidia.com/gpu=all, /dev/ttyUSB0"}}
spec:
  initContainers:
  - {name: side, restartPolicy: Always, resources: {limits: {squat.ai/tun: 1}}}
  - {name: init, resources: {limits: {squat.ai/tun: 1, squat.ai/serial: 2}}}
  containers:
  - {name: a, resources: {limits: {cpu: 1, squat.ai/tun: 1, squat.ai/serial: 1, amd.com/gpu: 0}}}
  - {name: b, resources: {limits: {squat.ai/tun: 1}}}`), &template); err != nil {
		t.Fatal(err)
	}
	const want = "/dev/ttyUSB0 nvidia.com/gpu=all squat.ai/serial squat.ai/serial squat.ai/tun squat.ai/tun squat.ai/tun"
	if got := strings.Join(DeviceNeeds(&template), " "); got != want {
		t.Errorf("it needs %s, want %s", got, want)
	}
}

// Seat finds seats whenever trying every way does, and never one too many on a device.
func TestSeatIsAMatching(t *testing.T) {
	names := rapid.SampledFrom([]string{"a", "b", "c", "d"})
	rapid.Check(t, func(t *rapid.T) {
		devices := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Device {
			return Device{Names: rapid.SliceOfN(names, 1, 3).Draw(t, "names"), Seats: rapid.IntRange(0, 2).Draw(t, "seats")}
		}), 0, 4).Draw(t, "devices")
		needs := rapid.SliceOfN(names, 1, 5).Draw(t, "needs")
		var fits func(needs []string) bool
		fits = func(needs []string) (ok bool) {
			for i := 0; i < len(devices) && len(needs) > 0 && !ok; i++ {
				if d := &devices[i]; d.Seats > 0 && d.Answers(needs[0]) {
					d.Seats--
					ok = fits(needs[1:])
					d.Seats++
				}
			}
			return ok || len(needs) == 0
		}
		seats, lacks := Seat(devices, nil, needs)
		if (lacks == "") != fits(needs) {
			t.Fatalf("%q lacks, and it fits: %v", lacks, fits(needs))
		}
		if _, last := Seat(devices, needs[1:], needs[:1]); fits(needs[1:]) && (last == "") != fits(needs) {
			t.Fatalf("beside the others %q lacks, and it fits: %v", last, fits(needs))
		}
		for i, d := range seats {
			if devices[d].Seats--; devices[d].Seats < 0 || !devices[d].Answers(needs[i]) {
				t.Fatalf("seats %v", seats)
			}
		}
	})
}

func TestDevicesAndNFSNeedALevel(t *testing.T) {
	for text, want := range map[string]int{
		`spec: {containers: [{name: a, resources: {limits: {nvidia.com/gpu: "1"}}}]}`:           DevicesLevel,
		`spec: {initContainers: [{name: a, resources: {limits: {nvidia.com/gpu: 1}}}]}`:         DevicesLevel,
		`spec: {volumes: [{name: a, nfs: {server: nas, path: /}}]}`:                             DevicesLevel,
		`metadata: {annotations: {holon.dev/devices: /dev/dri}}`:                                DevicesLevel,
		`metadata: {annotations: {holon.dev/devices.app: /dev/dri}}`:                            DevicesLevel,
		`spec: {containers: [{name: a, resources: {limits: {nvidia.com/gpu: "0", cpu: "1"}}}]}`: 0,
		`spec: {volumes: [{name: nfs, hostPath: {path: '/"nfs":{'}}, {name: b, emptyDir: {}}]}`: 0,
	} {
		var value map[string]any
		if err := yaml.Unmarshal([]byte(text), &value); err != nil {
			t.Fatal(err)
		}
		registers, err := builtin.Look(Pods).Flatten(value)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := LevelOf(Pods, Written(nil, registers).Registers); got != want {
			t.Errorf("%s needs level %d, want %d", text, got, want)
		}
	}
}

func TestDevicesOfAStatusAreBounded(t *testing.T) {
	stick := Device{Names: []string{"/dev/ttyUSB0"}, Seats: 1}
	for _, devices := range [][]Device{slices.Repeat([]Device{stick}, DevicesMax+1), {{Seats: 1}}, {{Names: stick.Names, Seats: -1}}} {
		if _, err := DecodeStatus((&NodeStatus{Node: "n1", Devices: devices}).Encode()); err == nil {
			t.Errorf("a status with %d devices such as %v is accepted", len(devices), devices[0])
		}
	}
}
