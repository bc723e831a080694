package daemon

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"holon/cmd/holon/term"
	"holon/node"
)

const unitName = "holon.service"

// unit is the systemd service. KillMode=process: stopping the daemon leaves its
// pods running, as a restart of the daemon must. A daemon that ends by itself in
// good order ('holon down', 'holon node leave') stays down, and so does one that
// another start would not help. Whatever else ends it may pass, as a full disk
// does, so it is tried for ever.
const unit = `[Unit]
Description=holon, a node of a masterless container cluster
After=network-online.target podman.socket
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart=%s
KillMode=process
Restart=on-failure
RestartSec=5
RestartPreventExitStatus=%d %d
LimitNOFILE=65536
Delegate=yes

[Install]
WantedBy=multi-user.target
`

// Unit is the systemd service that runs the program at this path, as packages install it.
func Unit(program string) string {
	return fmt.Sprintf(unit, program+" up", term.ExitUsage, term.ExitPermanent)
}

// service is where units are, and the program that manages them.
type service struct{ dir, systemctl string }

// install writes the unit and starts it. The token, if there is one, is used up
// at the first start and harmless afterwards.
func install(out io.Writer, flags *pflag.FlagSet) error {
	if os.Geteuid() != 0 {
		return errors.New("only root can install a service; use sudo")
	}
	systemctl, err := exec.LookPath("systemctl")
	if err != nil {
		return errors.New("systemd is not running; run 'holon up' under the service manager of this machine")
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	s := service{"/etc/systemd/system", systemctl}
	if err := s.install(fmt.Appendf(nil, unit, commandLine(self, flags), term.ExitUsage, term.ExitPermanent)); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "installed %s; to follow its log: journalctl -fu holon; to stop it and its pods: holon down\n", s.path())
	return err
}

func (s service) path() string { return filepath.Join(s.dir, unitName) }

// install leaves things as they were if it fails.
func (s service) install(unit []byte) error {
	before, err := os.ReadFile(s.path())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := node.WriteFile(s.path(), unit, 0o600); err != nil {
		return err
	}
	err = s.control("daemon-reload")
	if err == nil {
		err = s.control("enable", "--now", unitName)
	}
	if err == nil {
		return nil
	}
	if before != nil {
		err = errors.Join(err, node.WriteFile(s.path(), before, 0o600))
	} else {
		_ = s.control("disable", "--now", unitName) // it may not have come that far
		err = errors.Join(err, os.Remove(s.path()))
	}
	_ = s.control("daemon-reload") // what failed above may be just this
	return fmt.Errorf("the service was not installed: %w", err)
}

func (s service) control(args ...string) error {
	if text, err := exec.Command(s.systemctl, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(text)))
	}
	return nil
}

// commandLine repeats the flags for the unit, quoted as systemd wants it. It goes by the flags themselves, so that none is forgotten.
func commandLine(self string, flags *pflag.FlagSet) string {
	args := []string{self, "up"}
	flags.VisitAll(func(f *pflag.Flag) {
		switch list, many := f.Value.(pflag.SliceValue); {
		case f.Name == "install" || f.Value.String() == f.DefValue: // directory and name have been filled in
		case many:
			for _, value := range list.GetSlice() {
				args = append(args, "--"+f.Name, value)
			}
		case f.Value.String() == f.NoOptDefVal && f.NoOptDefVal != "":
			args = append(args, "--"+f.Name)
		default:
			args = append(args, "--"+f.Name, f.Value.String())
		}
	})
	quoted := make([]string, len(args))
	for i, a := range args {
		quoted[i] = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%", "$", "$$").Replace(a) + `"`
	}
	return strings.Join(quoted, " ")
}
