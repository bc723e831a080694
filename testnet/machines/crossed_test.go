//go:build machines

package machines

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"holon/testnet/testenv"
)

var crossedFor = flag.Duration("crossed", 20*time.Minute, "how long TestCrossedVolumes writes")

// kernelTrouble is what the kernel says of failed I/O or a broken file system.
var kernelTrouble = regexp.MustCompile(`I/O error|EXT4-fs error|Aborting journal|Kernel panic|BUG:`)

// TestCrossedVolumes runs the program in ./crossed in a machine with little memory and no network. It judges what
// it can see, and this test what the kernel says.
func TestCrossedVolumes(t *testing.T) {
	testenv.Need(t, testenv.Root, testenv.Isolation)
	dir := t.TempDir()
	disk := filepath.Join(dir, "disk")
	shell{"bash", "-c"}.run(t, fmt.Sprintf(`mkdir %[1]s.d; cp bin/crossed testnet/machines/testdata/crossed.sh %[1]s.d
		mkfs.ext4 -q -d %[1]s.d %[1]s 4G`, disk))

	ctx, cancel := context.WithTimeout(t.Context(), *crossedFor+2*patience)
	defer cancel()
	// On a busy host, the kernel times out again and again when it asks ACPI for interrupts.
	qemu := exec.CommandContext(ctx, "qemu-system-x86_64", append(accelerator(t), "-m", "512", "-nodefaults", "-display", "none", "-serial", "stdio",
		"-no-reboot", "-kernel", image+"vmlinuz", "-initrd", image+"initrd", "-device", "virtio-rng-pci",
		"-append", fmt.Sprintf(`root=/dev/vda ro console=ttyS0 quiet panic=-1 mitigations=off pci=noacpi DURATION=%v `, *crossedFor)+
			`init=/bin/sh -- -c "mount /dev/vdb /mnt && . /mnt/crossed.sh"`,
		"-drive", "file="+image+"disk,format=raw,if=virtio,readonly=on", "-drive", "file="+disk+",format=raw,if=virtio,cache=unsafe")...)
	qemu.Stderr = os.Stderr
	qemu.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	screen, err := qemu.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := qemu.Start(); err != nil {
		t.Fatal(err)
	}
	passed := false
	for lines := bufio.NewScanner(screen); lines.Scan(); {
		t.Log(lines.Text())
		if kernelTrouble.MatchString(lines.Text()) {
			t.Error("the kernel reports trouble")
		}
		passed = passed || lines.Text() == "crossed: exit 0"
	}
	if err := qemu.Wait(); err != nil || !passed {
		t.Errorf("the machine has not passed; qemu: %v", err)
	}
}
