package devices

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/runtime"
)

// machine is a directory that stands for /. Its devices are real ones, with the numbers of /dev/null and the like.
type machine struct {
	t    *testing.T
	root string
	*Finder
	now   time.Time
	log   strings.Builder
	plain bool // its devices have no numbers, and this user's group
}

func newMachine(t *testing.T, declared ...string) *machine {
	m := &machine{t: t, root: t.TempDir()}
	var all []Declared
	for _, text := range declared {
		d, err := Parse(text)
		m.must(err)
		all = append(all, d)
	}
	m.Finder = NewFinder(m.root, all, slog.New(slog.NewTextHandler(&m.log, nil)))
	return m
}

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) at(path string) string {
	m.must(os.MkdirAll(filepath.Dir(m.root+path), 0o755))
	return m.root + path
}

func (m *machine) mknod(path string, minor uint32) {
	m.t.Helper()
	if unix.Mknod(m.at(path), unix.S_IFCHR, int(unix.Mkdev(1, minor))) == nil {
		m.must(os.Chown(m.at(path), 0, 20))
	} else { // without root, the only device that can be made is 0:0
		m.must(unix.Mknod(m.at(path), unix.S_IFCHR, 0))
		m.plain = true
	}
	m.must(os.Chmod(m.at(path), 0o660))
}

func (m *machine) link(path, to string) { m.must(os.Symlink(to, m.at(path))) }

func (m *machine) sees(runtimeName, want string) {
	m.t.Helper()
	var b strings.Builder
	for _, d := range m.Find(&runtime.Info{Name: runtimeName}, m.now) {
		fmt.Fprintf(&b, "\n%s x%d @%s", strings.Join(d.Names, " "), d.Seats, d.Stamp)
		for _, f := range d.Files {
			b.WriteString(" " + f.CDI + f.Target)
		}
	}
	if m.plain {
		want = strings.NewReplacer("@1:3", "@0:0", "@1:5", "@0:0").Replace(want)
	}
	if b.String() != want {
		m.t.Errorf("it has:%s\nwant:%s", b.String(), want)
	}
}

func TestAStickKeepsItsNameAndLingers(t *testing.T) {
	m := newMachine(t)
	plug := func(name string, minor uint32) {
		m.mknod("/dev/"+name, minor)
		m.link("/dev/serial/by-id/usb-Z-if00", "../../"+name)
	}
	plug("ttyUSB0", 3)
	m.link("/dev/zigbee", "ttyUSB0")
	m.mknod("/dev/sda", 3)
	m.link("/dev/root", "sda")
	m.must(os.WriteFile(m.at("/dev/ttyUSB9"), nil, 0o600))
	const first = "\n/dev/serial/by-id/usb-Z-if00 /dev/zigbee /dev/ttyUSB0 squat.ai/serial devic.es/serial serial.holon.dev/Z-if00 x1 @1:3" +
		" /dev/ttyUSB0 /dev/zigbee /dev/serial/by-id/usb-Z-if00"
	m.sees("podman", first)
	if f := m.last[0].Files[2]; f.Path != m.Finder.root+"/dev/ttyUSB0" || f.Group != 20 && !m.plain {
		t.Errorf("its file is %+v", f)
	}
	m.must(os.RemoveAll(m.root + "/dev"))
	m.sees("podman", first)
	m.now = m.now.Add(lingerFor)
	m.sees("podman", "")
	plug("ttyUSB1", 5)
	m.sees("podman", "\n/dev/serial/by-id/usb-Z-if00 /dev/ttyUSB1 squat.ai/serial devic.es/serial serial.holon.dev/Z-if00 x1 @1:5 /dev/ttyUSB1 /dev/serial/by-id/usb-Z-if00")
}

func TestGPUs(t *testing.T) {
	m := newMachine(t, "nvidia.com/gpu,pods=3")
	m.mknod("/dev/dri/card1", 3)
	m.mknod("/dev/dri/renderD128", 5)
	m.link("/sys/class/drm/renderD128/device/driver", "../../bus/pci/drivers/i915")
	m.at("/sys/class/drm/renderD128/device/drm/card1/dev")
	m.must(os.WriteFile(m.at("/etc/cdi/nvidia.yaml"), []byte("kind: nvidia.com/gpu\ndevices: [{name: '0'}, {name: GPU-ab}, {name: all}]"), 0o644))
	m.must(os.WriteFile(m.at("/var/run/cdi/broken.json"), []byte("{"), 0o644))
	const dri = `
/dev/dri squat.ai/dri devic.es/dri x110 @ /dev/dri/card1 /dev/dri/renderD128
/dev/dri/renderD128 gpu.intel.com/i915 x110 @1:5 /dev/dri/renderD128 /dev/dri/card1
/dev/dri/card1 x110 @1:3 /dev/dri/card1`
	m.sees("process", dri)
	for range 2 {
		m.sees("podman", "\ncounted=nvidia.com/gpu=0 nvidia.com/gpu x3 @ nvidia.com/gpu=0"+dri+`
nvidia.com/gpu=0 x110 @ nvidia.com/gpu=0
nvidia.com/gpu=GPU-ab x110 @ nvidia.com/gpu=GPU-ab
nvidia.com/gpu=all x110 @ nvidia.com/gpu=all`)
	}
	if strings.Count(m.log.String(), "broken.json") != 1 {
		t.Errorf("the log has: %s", m.log.String())
	}
}

func TestDeclaredDevices(t *testing.T) {
	m := newMachine(t, "/dev/sd?", "example.org/meter=/dev/ttyUSB0,pods=2", "/dev/absent")
	m.mknod("/dev/sda", 3)
	m.mknod("/dev/ttyUSB0", 5)
	m.sees("podman", "\n/dev/ttyUSB0 squat.ai/serial devic.es/serial example.org/meter x2 @1:5 /dev/ttyUSB0\n/dev/sda x1 @1:3 /dev/sda")
	for i := range state.DevicesMax {
		m.mknod(fmt.Sprint("/dev/ttyACM", i), 3)
	}
	if all := m.Find(&runtime.Info{}, m.now); len(all) != state.DevicesMax || all[1].Names[0] != "/dev/sda" {
		t.Errorf("of too many it offers %d, the second being %v", len(all), all[1].Names)
	}
	for _, text := range []string{"", "ttyS0", "/dev", "/dev/../etc/passwd", "cpu=/dev/sda", "a.org/b", "a.org/b=", "/dev/sda,pods=0", "/dev/sda,ro", "/dev/["} {
		if d, err := Parse(text); err == nil {
			t.Errorf("%q is taken for %+v", text, d)
		}
	}
}

func TestEveryStickHasAResourceOfItsOwn(t *testing.T) {
	seen := map[string]bool{}
	long := "usb-ITead_Sonoff_Zigbee_3.0_USB_Dongle_Plus_0123456789abcdef0123456789abcde"
	for _, id := range []string{long + "0-if00-port0", long + "1-if00-port0", "usb-A+B", "usb-A#B", "usb-ü"} {
		name := serialResource(id)
		if seen[name] || !valid.ExtendedResource(name) {
			t.Errorf("%s is %s", id, name)
		}
		seen[name] = true
	}
}
