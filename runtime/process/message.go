package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"holon/runtime"
	"holon/runtime/process/shim"
)

const defaultMessagePath = "/dev/termination-log"

// planMessage resolves where a container's message is, as a volume's path: below
// $HOLON_POD_DIR, and at the path itself where the host has a file there that a mount can
// cover. The note says what is not as asked.
func planMessage(dir string, c *runtime.Container, private bool) (order shim.Message, mounts []shim.Mount, note string) {
	order.FromLog = c.Message.FromLog
	path := c.MessageFile()
	if path == "" {
		return order, nil, ""
	}
	for _, m := range c.Mounts {
		if strings.HasPrefix(path, filepath.Clean("/"+m.Path)+"/") {
			return order, nil, fmt.Sprintf("terminationMessagePath %s is in volume %s, so the message is not read", path, m.Volume)
		}
	}
	order.Path = path[1:]
	if info, err := os.Stat(path); private && err == nil && info.Mode().IsRegular() {
		file := filepath.Join(dir, path)
		return order, []shim.Mount{{Source: file, Target: file, Host: path}}, ""
	}
	if path != defaultMessagePath { // where that is, is documented
		note = fmt.Sprintf("terminationMessagePath is $%s%s, not %s", shim.PodDirEnv, path, path)
	}
	return order, nil, note
}
