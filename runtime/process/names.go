package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"holon/runtime"
	"holon/runtime/process/shim"
)

// The files by which programs look names up. A pod with names of its own sees its own ones in the
// places of the host's.
const (
	resolverFile = "/etc/resolv.conf"
	hostsFile    = "/etc/hosts"
)

// planNames writes what a pod is to see in place of the host's files, and says how it is shown.
func planNames(pod, work string, spec *runtime.Spec, private bool) (mounts []shim.Mount, note string, err error) {
	files := map[string]string{}
	if spec.DNS != nil {
		files[resolverFile] = spec.DNS.File()
	}
	if len(spec.Hosts) > 0 {
		own, err := os.ReadFile(hostsFile)
		if err != nil && !os.IsNotExist(err) {
			return nil, "", err
		}
		files[hostsFile] = string(own) + hostsText(spec.Hosts)
	}
	if len(files) > 0 && !private {
		return nil, "it resolves names like its host: its own names need CAP_SYS_ADMIN", nil
	}
	for _, name := range []string{resolverFile, hostsFile} {
		text, ok := files[name]
		if !ok {
			continue
		}
		place, err := filepath.EvalSymlinks(name) // systemd's is a link
		if err != nil {
			return nil, "it resolves names like its host: " + err.Error(), nil
		}
		source := filepath.Join(pod, name)
		if err := os.MkdirAll(filepath.Dir(source), 0o755); err != nil {
			return nil, "", err
		}
		if err := os.WriteFile(source, []byte(text), 0o644); err != nil {
			return nil, "", err
		}
		mounts = append(mounts, shim.Mount{Source: source, Target: filepath.Join(work, name), Host: place})
	}
	return mounts, "", nil
}

func hostsText(hosts []runtime.Host) string {
	var b strings.Builder
	for _, h := range hosts {
		fmt.Fprintf(&b, "%s\t%s\n", h.IP, strings.Join(h.Names, " "))
	}
	return b.String()
}
