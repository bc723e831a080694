package main

import (
	"context"

	"holon/testnet/live/hosts"
)

// keepalived is Debian's, with no setting but the address. Each host runs its own nginx and dnsmasq, from an unpacked Debian.
type keepalived struct{ root string }

const keepalivedScript = `
cat >/run/keepalived.conf <<END
vrrp_instance lan {
  interface eth0
  virtual_router_id 1
  virtual_ipaddress {
    $1
  }
}
END
mount -t tmpfs tmpfs "$0/run"
echo 'pid /run/nginx.pid; error_log stderr; events {} http { access_log off; server { listen 80; return 200 hello; } }' >"$0/run/nginx.conf"
exec </dev/null >/run/keepalived.log 2>&1
chroot "$0" nginx -c /run/nginx.conf
chroot "$0" dnsmasq --no-resolv --host-record=blog.lan,192.0.2.80
keepalived --vrrp --use-file /run/keepalived.conf
`

func (k keepalived) start(ctx context.Context, h *hosts.Host) error {
	_, err := h.Enter(ctx, "", "sh", "-ec", keepalivedScript, k.root, floatingAddress.String())
	return err
}

func (keepalived) settled(context.Context, []*hosts.Host) error { return nil }
