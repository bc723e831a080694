package daemon

import (
	"context"
	"slices"
	"time"

	"holon/cmd/holon/local"
	"holon/crdt/state"
	"holon/node"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
)

// contexts lists a node's own endpoint first, then the rest of the cluster. A member that has not been heard from since
// this daemon started keeps the address that it had before.
func contexts(own access.Endpoint, cluster *holonv1.ClusterStatus, before []access.Endpoint) []access.Endpoint {
	for i, m := range cluster.Members {
		if at := slices.IndexFunc(before, func(e access.Endpoint) bool { return e.Name == m.Name }); at >= 0 && m.Server == "" {
			cluster.Members[i].Server = before[at].URL
			if at = slices.IndexFunc(before, func(e access.Endpoint) bool { return e.Name == access.Advertised(m.Name) }); at >= 0 {
				cluster.Members[i].Advertised = before[at].URL
			}
		}
	}
	all := []access.Endpoint{own}
	for _, e := range cluster.Endpoints() {
		if !slices.ContainsFunc(all, func(o access.Endpoint) bool { return o.Name == e.Name }) { // two sides of a split may admit one name
			all = append(all, e)
		}
	}
	return all
}

func (d *daemon) currentContexts() []access.Endpoint {
	cluster := d.node.Servers()
	// The node knows its own addresses before its status has them.
	cluster.Members = slices.DeleteFunc(cluster.Members, func(m holonv1.MemberInfo) bool { return m.Name == d.identity.Name })
	cluster.Members = slices.Insert(cluster.Members, 0, holonv1.MemberInfo{Name: d.identity.Name, Server: d.server(), Advertised: d.advertisedServer()})
	return contexts(access.Endpoint{Name: d.identity.Name, URL: d.server()}, &cluster, d.contexts)
}

// writeKubeconfig writes the owner's. Its current context is always this node, because scripts on this machine rely on that.
func (d *daemon) writeKubeconfig() error {
	all := d.currentContexts()
	config, err := access.Kubeconfig(d.owner, all, d.identity.Name)
	if err == nil {
		err = node.WriteFile(d.options.path(local.KubeconfigName), config, 0o600)
	}
	if err == nil {
		d.contexts = all
	}
	return err
}

// restPerContext spaces the writes of the kubeconfig by its size. Otherwise every node of a large cluster would write
// a long file again for nearly every node that joins.
const restPerContext = 250 * time.Millisecond

// follower keeps the kubeconfig and the API's certificate in step with the members and the floating addresses.
type follower struct {
	*daemon
	pools   *cache.Watcher
	hosts   bool      // the certificate is up to date
	rested  time.Time // from when on the kubeconfig may be written again
	failing bool
}

// poolChanges delivers whenever an AddressPool changes. Call poolsChanged with what it gave.
func (f *follower) poolChanges(ctx context.Context) <-chan *cache.Change {
	if f.pools == nil {
		f.pools, _ = f.cache.Watch(ctx, state.AddressPools, "", 0) // only resuming can fail
		f.hosts = false
		f.follow()
	}
	return f.pools.C
}

func (f *follower) poolsChanged(open bool) {
	if f.hosts = false; !open {
		f.pools = nil
	}
	f.follow()
}

// follow does what is due. It logs a failure once, and tries again with the next call.
func (f *follower) follow() {
	var err error
	if !f.hosts {
		err = f.api.SetHosts(f.certificateHosts(*f.addresses.Load()))
		f.hosts = err == nil
	}
	if now := time.Now(); err == nil && now.After(f.rested) && !slices.Equal(f.currentContexts(), f.contexts) {
		err = f.writeKubeconfig()
		f.rested = now.Add(time.Duration(len(f.contexts)) * restPerContext)
	}
	if err != nil && !f.failing {
		f.log.Warn("cannot update the kubeconfig or the API's certificate for new members or floating addresses; will retry", "error", err)
	}
	f.failing = err != nil
}
