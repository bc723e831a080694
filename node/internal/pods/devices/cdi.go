package devices

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/core"
	"holon/runtime"
)

// cdiDirs are where Podman looks. Only names are read here: Podman applies the specs.
var cdiDirs = []string{"/etc/cdi", "/var/run/cdi"}

const (
	cdiBytesMax     = 4 << 20
	cdiNameBytesMax = 250
)

// cdiFile is what a spec said when it last changed.
type cdiFile struct {
	changed time.Time
	size    int64
	names   []string
}

// readSpecs lists the CDI names of this host, sorted.
func (f *Finder) readSpecs() (names []string) {
	now := map[string]cdiFile{}
	for _, dir := range cdiDirs {
		entries, _ := os.ReadDir(f.root + dir) // most hosts have none
		for _, e := range entries {
			at := filepath.Join(f.root+dir, e.Name())
			info, err := os.Stat(at)
			if ext := filepath.Ext(at); err != nil || !info.Mode().IsRegular() || ext != ".json" && ext != ".yaml" {
				continue
			}
			file, known := f.specs[at]
			if !known || !file.changed.Equal(info.ModTime()) || file.size != info.Size() {
				file = cdiFile{changed: info.ModTime(), size: info.Size()}
				if file.names, err = readSpec(at, file.size); err != nil {
					f.log.Warn("the devices of a CDI spec are not offered; generate it anew", "file", at, "error", err)
				}
			}
			now[at], names = file, append(names, file.names...)
		}
	}
	f.specs = now
	slices.Sort(names)
	return slices.Compact(names)
}

func readSpec(at string, size int64) (names []string, err error) {
	if size > cdiBytesMax {
		return nil, fmt.Errorf("it is larger than %d MiB", cdiBytesMax>>20)
	}
	text, err := os.ReadFile(at)
	if err != nil {
		return nil, err
	}
	var spec struct {
		Kind    string `json:"kind"`
		Devices []struct {
			Name string `json:"name"`
		} `json:"devices"`
	}
	if err := yaml.Unmarshal(text, &spec); err != nil {
		return nil, err
	}
	for _, d := range spec.Devices {
		name := spec.Kind + "=" + d.Name
		if !valid.CDIName(name) || len(name) > cdiNameBytesMax {
			return nil, errors.New("its kind or the name of a device is not valid")
		}
		names = append(names, name)
	}
	return names, nil
}

// cdi offers each device by its name to any number of pods, as Docker does. As a resource, such as nvidia.com/gpu, it serves
// one pod, as in Kubernetes.
func (s *scan) cdi(names []string) {
	taken := map[string]bool{} // by what was found in /dev, which would be counted twice
	for _, d := range s.found {
		for _, name := range d.Names {
			taken[name] = true
		}
	}
	numbered := func(name string) bool { return strings.HasSuffix(strings.TrimRight(name, "0123456789"), "=") }
	hasNumbers := map[string]bool{} // NVIDIA's specs have each GPU by its number and again by its UUID
	for _, name := range names {
		kind, _, _ := strings.Cut(name, "=")
		hasNumbers[kind] = hasNumbers[kind] || numbered(name)
	}
	for _, name := range names {
		kind, own, _ := strings.Cut(name, "=")
		files := []runtime.Device{{CDI: name}}
		s.found = append(s.found, &core.Device{Device: state.Device{Names: []string{name}, Seats: shared}, Files: files})
		if own != "all" && numbered(name) == hasNumbers[kind] && !taken[kind] && valid.ExtendedResource(kind) {
			s.found = append(s.found, &core.Device{Device: state.Device{Names: []string{"counted=" + name, kind}, Seats: 1}, Files: files})
		}
	}
}
