package process

import (
	"fmt"
	"strings"
	"testing"

	"holon/runtime"
)

func TestAProcessGetsDevicesAsTheHostHasThem(t *testing.T) {
	for want, d := range map[string]runtime.Device{
		"<nil>":                           {Path: "/dev/null", Target: "/dev/../dev/null", Access: "rw"},
		"cannot be given it at /dev/zero": {Path: "/dev/null", Target: "/dev/zero", Access: "rwm"},
		"cannot limit /dev/null":          {Path: "/dev/null", Target: "/dev/null", Access: "r"},
		"cannot apply the CDI device":     {CDI: "nvidia.com/gpu=all"},
	} {
		if err := checkDevices(&runtime.Container{Devices: []runtime.Device{d}}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: %v, want %s", d, err, want)
		}
	}
}
