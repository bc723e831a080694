package valid

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestDeviceWishes(t *testing.T) {
	for text, want := range map[string]string{
		"/dev/dri/":                 "{/dev/dri /dev/dri rwm}",
		"/dev/ttyUSB0:/dev/zigbee":  "{/dev/ttyUSB0 /dev/zigbee rwm}",
		"/dev/sda:r":                "{/dev/sda /dev/sda r}",
		"/dev/sda:/dev/xvda:mr":     "{/dev/sda /dev/xvda mr}",
		"nvidia.com/gpu=1:0":        "{nvidia.com/gpu=1:0  }",
		"ttyUSB0":                   "must be a path",
		"/dev/sda:disk":             "must be absolute",
		"/dev/sda:/dev/sda:rx":      "permissions",
		"/dev/sda:/dev/sda:rr":      "permissions",
		"/dev/by-path/0:1:2:3:port": "colon",
	} {
		if got := fmt.Sprint(ParseDeviceWish(text)); !strings.Contains(got, want) {
			t.Errorf("%s is %s, want %s", text, got, want)
		}
	}
}

func TestPodsWithDevicesAndNFS(t *testing.T) {
	const (
		resources = "{metadata: {name: p, namespace: d}, spec: {containers: [{name: a, image: a, resources: %s}]}}"
		volume    = "{metadata: {name: p, namespace: d, annotations: {holon.dev/mount-options: '%s'}}, spec: {containers: [{name: a, image: a}], volumes: [{name: v, nfs: %s}]}}"
		share     = "{server: nas, path: /}"
	)
	for text, want := range map[string]string{
		fmt.Sprintf(resources, "{limits: {nvidia.com/gpu: 1, hugepages-2Mi: 0}}"):              "",
		fmt.Sprintf(resources, "{limits: {hugepages-2Mi: 2Mi}}"):                               "cpu, memory and devices",
		fmt.Sprintf(resources, "{limits: {nvidia.com/gpu: 500m}}"):                             "whole number",
		fmt.Sprintf(resources, "{limits: {nvidia.com/gpu: 1e30}}"):                             "at most 32",
		fmt.Sprintf(resources, "{requests: {nvidia.com/gpu: 1}}"):                              "Limit must be set",
		fmt.Sprintf(resources, "{requests: {nvidia.com/gpu: 1}, limits: {nvidia.com/gpu: 2}}"): "must be equal",
		fmt.Sprintf(volume, "v=soft,nfsvers=4.1", "{server: '2001:db8::5', path: /my photos}"): "",
		fmt.Sprintf(volume, "", "{server: -obind, path: /}"):                                   "host name",
		fmt.Sprintf(volume, "", "{server: nas, path: export}"):                                 "absolute",
		fmt.Sprintf(volume, "v=soft,bind", share):                                              "option bind is not supported",
		fmt.Sprintf(volume, "v=X-mount.owner=0", share):                                        "not a mount option",
		fmt.Sprintf(volume, "w=soft", share):                                                   "nfs volumes of the pod",
	} {
		var p corev1.Pod
		if err := yaml.Unmarshal([]byte(text), &p); err != nil {
			t.Fatal(err)
		}
		DefaultPod(&p)
		if errs := Pod(&p); (len(errs) == 0) != (want == "") || !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: %v, want %q", text, errs, want)
		}
	}
}
