package wireguard

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"

	"golang.zx2c4.com/wireguard/conn"
	wgdevice "golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun"
	"golang.zx2c4.com/wireguard/wgctrl"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"holon/node/network"
	"holon/node/network/route"
)

// A device is one implementation of WireGuard.
type device interface {
	configure(wgtypes.Config) error
	// received counts the bytes that each peer has sent.
	received() (map[wgtypes.Key]int64, error)
	close()
}

// openDevice takes the kernel's where there is one.
func openDevice(port uint16) (device, error) {
	err := route.AddWireGuard(network.Tunnel, network.MTU)
	if err == nil {
		client, err := wgctrl.New()
		return kernel{client}, err
	}
	if !errors.Is(err, errors.ErrUnsupported) {
		return nil, err
	}
	packets, err := tun.CreateTUN(network.Tunnel, network.MTU)
	if err != nil {
		return nil, fmt.Errorf("this kernel has no WireGuard, and no TUN device can be made: %w; try 'modprobe wireguard'", err)
	}
	return userspace{wgdevice.NewDevice(packets, conn.NewDefaultBind(), wgdevice.NewLogger(wgdevice.LogLevelSilent, "")), port}, nil
}

// kernel goes on when it is closed.
type kernel struct{ client *wgctrl.Client }

func (k kernel) configure(c wgtypes.Config) error { return k.client.ConfigureDevice(network.Tunnel, c) }

func (k kernel) received() (map[wgtypes.Key]int64, error) {
	d, err := k.client.Device(network.Tunnel)
	if err != nil {
		return nil, err
	}
	bytes := map[wgtypes.Key]int64{}
	for _, p := range d.Peers {
		bytes[p.PublicKey] = p.ReceiveBytes
	}
	return bytes, nil
}

func (k kernel) close() { _ = k.client.Close() }

// userspace is wireguard-go, which is configured in text.
type userspace struct {
	*wgdevice.Device
	port uint16
}

func (u userspace) configure(c wgtypes.Config) error {
	var text strings.Builder
	if c.PrivateKey != nil {
		fmt.Fprintf(&text, "private_key=%x\nlisten_port=%d\n", c.PrivateKey[:], *c.ListenPort)
	}
	for _, p := range c.Peers {
		fmt.Fprintf(&text, "public_key=%x\n", p.PublicKey[:])
		if p.Remove {
			text.WriteString("remove=true\n")
		}
		if p.Endpoint != nil {
			fmt.Fprintf(&text, "endpoint=%s\n", p.Endpoint)
		}
		for _, allowed := range p.AllowedIPs {
			fmt.Fprintf(&text, "allowed_ip=%s\n", &allowed)
		}
	}
	if err := u.IpcSet(text.String()); err != nil {
		return err
	}
	if err := u.Up(); err != nil {
		return err
	}
	_, err := u.state()
	return err
}

// state is an error if the device is at another port. It comes up by itself, too, and if its port is taken then, it says
// nothing and takes any port the next time.
func (u userspace) state() (string, error) {
	text, err := u.IpcGet()
	if err == nil && !strings.Contains(text, fmt.Sprintf("listen_port=%d\n", u.port)) {
		return "", syscall.EADDRINUSE
	}
	return text, err
}

func (u userspace) received() (map[wgtypes.Key]int64, error) {
	text, err := u.state()
	bytes := map[wgtypes.Key]int64{}
	var peer wgtypes.Key
	for line := range strings.Lines(text) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name {
		case "public_key":
			_, err = hex.Decode(peer[:], []byte(value))
		case "rx_bytes":
			bytes[peer], err = strconv.ParseInt(value, 10, 64)
		}
		if err != nil {
			break
		}
	}
	return bytes, err
}

func (u userspace) close() { u.Close() }
