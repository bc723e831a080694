package main

import (
	"context"
	"fmt"
	"strconv"

	"golang.zx2c4.com/wireguard/conn"
	"golang.zx2c4.com/wireguard/device"
	"golang.zx2c4.com/wireguard/tun"
)

const bareDevice = "bare-wg"

// beWireGuard is wireguard-go as its own program sets it up, on host 1 or 2 of the row hosts.
func beWireGuard(ctx context.Context, job string) error {
	i, err := strconv.Atoi(job)
	if err != nil {
		return err
	}
	packets, err := tun.CreateTUN(bareDevice, device.DefaultMTU)
	if err != nil {
		return err
	}
	d := device.NewDevice(packets, conn.NewDefaultBind(), device.NewLogger(device.LogLevelError, ""))
	defer d.Close()
	o := overlayOf(byte(i))
	if err := d.IpcSet(fmt.Sprintf("private_key=%x\nlisten_port=51820\npublic_key=%x\nendpoint=%s:51820\nallowed_ip=0.0.0.0/0\n",
		o.Secret.WireGuard, o.Peers[0].Keys.WireGuard, o.Peers[0].Address)); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
