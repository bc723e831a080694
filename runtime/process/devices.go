package process

import (
	"fmt"
	"os"
	"strings"

	"holon/runtime"
)

// checkDevices refuses what a process cannot be given. It sees all of the host's /dev, as that is.
func checkDevices(c *runtime.Container) error {
	for _, d := range c.Devices {
		switch {
		case d.CDI != "":
			return fmt.Errorf("container %s: the process runtime cannot apply the CDI device %s; use Podman", c.Name, d.CDI)
		case !sameFile(d.Path, d.Target):
			return fmt.Errorf("container %s: a process sees the device at %s, and cannot be given it at %s; use that path, or Podman", c.Name, d.Path, d.Target)
		case !strings.Contains(d.Access, "r") || !strings.Contains(d.Access, "w"):
			return fmt.Errorf("container %s: the process runtime cannot limit %s to the permissions %q; leave them out, or use Podman", c.Name, d.Target, d.Access)
		}
	}
	return nil
}

func sameFile(path, other string) bool {
	if path == other {
		return true
	}
	a, err := os.Stat(path)
	if err != nil {
		return false
	}
	b, err := os.Stat(other)
	return err == nil && os.SameFile(a, b)
}
