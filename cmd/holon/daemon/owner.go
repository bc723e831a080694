package daemon

import (
	"context"
	"os"

	"holon/cmd/holon/local"
	"holon/node/api/access"
)

// issueOwner replaces the kubeconfig in the data directory.
func (d *daemon) issueOwner() error {
	former, err := os.ReadFile(d.options.path(local.KubeconfigName))
	if err := ignoreMissing(err); err != nil {
		return err
	}
	owner, list, err := d.api.OwnerCredential(string(d.identity.Peer()), former)
	if err != nil {
		return err
	}
	if d.owner = owner; d.contexts == nil { // else the daemon before this one has handed them on, see live
		d.contexts = access.EndpointsIn(former, owner.CA)
	}
	d.listOwner = func(ctx context.Context) {
		if err := list(ctx); err != nil && ctx.Err() == nil {
			d.log.Warn("cannot list this node's kubeconfig among the issued credentials; the next start tries again", "error", err)
		}
	}
	return d.writeKubeconfig()
}
