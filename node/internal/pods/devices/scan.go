package devices

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"holon/crdt/state"
	"holon/node/core"
	"holon/runtime"
)

const shared = state.SharedSeats

// wellKnown are the entries of /dev that a node offers unasked. Disks and the host's memory are not among them.
// The resources are those of the generic device plugin, which charts ask for under its old domain or its new one.
var wellKnown = []struct {
	dir, pattern string
	seats        int
	resource     string
}{
	{"/dev", "ttyUSB*", 1, "serial"}, {"/dev", "ttyACM*", 1, "serial"}, {"/dev", "ttyAMA*", 1, ""},
	{"/dev", "apex_*", 1, ""}, {"/dev", "hailo*", 1, ""},
	{"/dev/net", "tun", shared, "tun"}, {"/dev", "fuse", shared, "fuse"}, {"/dev", "kvm", shared, "kvm"},
	{"/dev", "dri", shared, "dri"}, {"/dev/dri", "renderD*", shared, ""}, {"/dev/dri", "card*", shared, ""},
	{"/dev", "kfd", shared, ""}, {"/dev", "accel", shared, ""}, {"/dev", "vchiq", shared, ""},
	{"/dev", "video0", shared, "video"}, {"/dev", "video*", shared, ""},
	{"/dev", "snd", shared, "audio"}, {"/dev", "dvb", shared, ""}, {"/dev/bus", "usb", shared, ""},
	{"/dev", "gpiomem*", shared, ""}, {"/dev", "gpiochip*", shared, ""},
}

var genericDomains = []string{"squat.ai/", "devic.es/"}

// gpuResources are the names of the vendors' device plugins, by the kernel's driver.
var gpuResources = map[string]string{"i915": "gpu.intel.com/i915", "xe": "gpu.intel.com/xe", "amdgpu": "amd.com/gpu"}

const (
	serialByID   = "/dev/serial/by-id"
	serialDomain = "serial.holon.dev/"
	filesMax     = 256 // of a device that is a directory
)

// usable matches the paths that can be written in a pod's annotation, and to Podman.
var usable = regexp.MustCompile(`^/[\w./#+=@-]{1,250}$`)

// scan is one look at a host.
type scan struct {
	root     string
	found    []*core.Device
	byPath   map[string]*core.Device // by the real path
	declared map[*core.Device]bool
	listed   map[string][]os.DirEntry
}

func (s *scan) list(dir string) []os.DirEntry {
	entries, known := s.listed[dir]
	if !known {
		entries, _ = os.ReadDir(s.root + dir) // most hosts lack most of them
		if s.listed == nil {
			s.listed = map[string][]os.DirEntry{}
		}
		s.listed[dir] = entries
	}
	return entries
}

func (s *scan) wellKnown() {
	for _, k := range wellKnown {
		for _, e := range s.list(k.dir) {
			if ok, _ := path.Match(k.pattern, e.Name()); !ok {
				continue
			}
			if d := s.add(k.dir+"/"+e.Name(), k.seats); d != nil {
				generic(d, k.resource)
			}
		}
	}
	for _, e := range s.list("/dev") { // the names that udev rules give, such as /dev/zigbee
		if e.Type() != fs.ModeSymlink {
			continue
		}
		if to, err := os.Readlink(s.root + "/dev/" + e.Name()); err == nil && s.byPath[path.Join(s.root, "/dev", strings.TrimPrefix(to, "/dev/"))] != nil {
			s.add("/dev/"+e.Name(), 1)
		}
	}
	for _, e := range s.list(serialByID) {
		if d := s.add(serialByID+"/"+e.Name(), 1); d != nil {
			generic(d, "serial")
			name(d, serialResource(e.Name()))
		}
	}
	for _, e := range s.list("/dev/dri") {
		if strings.HasPrefix(e.Name(), "renderD") {
			s.gpu(e.Name())
		}
	}
}

// add finds or makes the device at a path, and has it answer to that; nil if there is none. A link comes first among the
// names, as it stays the same when the kernel's name does not.
func (s *scan) add(at string, seats int) *core.Device {
	real, err := filepath.EvalSymlinks(s.root + at)
	if err != nil {
		return nil
	}
	d := s.byPath[real]
	if d == nil {
		if d = s.open(real, seats); d == nil {
			return nil
		}
		s.byPath[real], s.found = d, append(s.found, d)
	}
	if !d.Answers(at) && usable.MatchString(at) && len(d.Names) < state.DeviceNamesMax {
		own := strings.TrimPrefix(real, s.root)
		d.Names = slices.Insert(d.Names, 0, at)
		for _, f := range d.Files {
			if f.Target == own || strings.HasPrefix(f.Target, own+"/") {
				f.Target = at + f.Target[len(own):]
				d.Files = append(d.Files, f)
			}
		}
	}
	return d
}

// open describes a device file, or a directory with some.
func (s *scan) open(real string, seats int) *core.Device {
	own := strings.TrimPrefix(real, s.root)
	d := &core.Device{Device: state.Device{Names: []string{own}, Seats: seats}}
	_ = filepath.WalkDir(real, func(at string, e fs.DirEntry, err error) error { // what cannot be read is left out
		if err != nil || e.Type()&fs.ModeDevice == 0 || !usable.MatchString(strings.TrimPrefix(at, s.root)) {
			return nil //nolint:nilerr // see above
		}
		if f, stamp, ok := s.file(at); ok {
			if d.Files = append(d.Files, f); at == real {
				d.Stamp = stamp
			}
		}
		if len(d.Files) == filesMax {
			return fs.SkipAll
		}
		return nil
	})
	if len(d.Files) == 0 {
		return nil
	}
	if d.Stamp == "" { // what is in a directory comes and goes, and no one pod owns it
		d.Seats = shared
	}
	return d
}

func (s *scan) file(real string) (f runtime.Device, stamp string, ok bool) {
	info, err := os.Lstat(real)
	if err != nil || info.Mode()&fs.ModeDevice == 0 {
		return f, "", false
	}
	st := info.Sys().(*syscall.Stat_t)
	f = runtime.Device{Path: real, Target: strings.TrimPrefix(real, s.root), Access: "rwm"}
	if mode := info.Mode(); mode>>3&^mode&0o6 != 0 { // its group may do more than others
		f.Group = int64(st.Gid)
	}
	return f, fmt.Sprintf("%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev)), true
}

// gpu gives a render node its vendor's resource, and the other files that go with that.
func (s *scan) gpu(render string) {
	d, sys := s.byPath[s.root+"/dev/dri/"+render], "/sys/class/drm/"+render+"/device"
	driver, _ := os.Readlink(s.root + sys + "/driver")
	resource := gpuResources[path.Base(driver)]
	if d == nil || resource == "" {
		return
	}
	name(d, resource)
	var others []string
	for _, e := range s.list(sys + "/drm") {
		if strings.HasPrefix(e.Name(), "card") {
			others = append(others, "/dev/dri/"+e.Name())
		}
	}
	if path.Base(driver) == "amdgpu" {
		others = append(others, "/dev/kfd")
	}
	for _, other := range others {
		if f, _, ok := s.file(s.root + other); ok {
			d.Files = append(d.Files, f)
		}
	}
}

func name(d *core.Device, resource string) {
	if !d.Answers(resource) && len(d.Names) < state.DeviceNamesMax {
		d.Names = append(d.Names, resource)
	}
}

func generic(d *core.Device, resource string) {
	for _, domain := range genericDomains {
		if resource != "" {
			name(d, domain+resource)
		}
	}
}

var notInResource = regexp.MustCompile(`[^\w.-]`)

// serialResource names the resource of one stick. Most IDs are longer than Kubernetes allows, and differ at their ends.
func serialResource(id string) string {
	const most, kept = 63, 54
	plain := strings.TrimPrefix(id, "usb-")
	short := strings.Trim(notInResource.ReplaceAllString(plain, "_"), "_.-")
	if short != plain || len(short) > most {
		sum := sha256.Sum256([]byte(id))
		short = strings.TrimPrefix(fmt.Sprintf("%s-%x", short[:min(len(short), kept)], sum[:4]), "-")
	}
	return serialDomain + short
}

// result has the declared devices first, in case there are too many.
func (s *scan) result() (devices []core.Device) {
	for _, first := range []bool{true, false} {
		for _, d := range s.found {
			if s.declared[d] == first {
				devices = append(devices, *d)
			}
		}
	}
	return devices
}
