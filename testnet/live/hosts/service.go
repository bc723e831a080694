package hosts

import (
	"context"
	"errors"
	"os"
	"syscall"
)

// A host has no systemd. These stand in for the little that a daemon asks of it: whether it is the service's main process, and
// whether the machine is shutting down. What systemd itself does at a shutdown is tested on the machines of testnet/install.
const (
	serviceDir   = "/run/service"
	serviceTools = `mkdir -p /run/systemd/system "$0"; cd "$0"
printf '#!/bin/sh\ncase $1 in show) echo $PPID ;; is-system-running) cat %s/state ;; esac\n' "$0" >systemctl
echo '#!/bin/sh' >busctl; chmod +x systemctl busctl; echo running >state`
)

// beginService returns the variables that the daemon needs for that.
func (h *Host) beginService(ctx context.Context) (env []string, err error) {
	if !h.Service {
		return nil, nil
	}
	_, err = h.Enter(ctx, "", "sh", "-ec", serviceTools, serviceDir)
	return []string{"INVOCATION_ID=hosts", "PATH=" + serviceDir + ":" + os.Getenv("PATH")}, err
}

// endServiceStart removes the directory by which Podman, too, would think that there is a systemd.
func (h *Host) endServiceStart(ctx context.Context) (err error) {
	if h.Service {
		_, err = h.Enter(ctx, "", "rm", "-r", "/run/systemd/system")
	}
	return err
}

// ShutDown has the daemon end as it does at `poweroff`, and then cuts the power.
func (h *Host) ShutDown(ctx context.Context) error {
	if !h.Service {
		return errors.New("only a host with Service can shut down")
	}
	if _, err := h.Enter(ctx, "", "sh", "-ec", `echo stopping >"$0/state"`, serviceDir); err != nil {
		return err
	}
	if err := h.daemon.end(ctx, syscall.SIGTERM); err != nil {
		return err
	}
	return h.PowerCut(ctx)
}
