package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holon/cmd/holon/term"
	"holon/node"
	"holon/node/api/access"
	"holon/p2p/cert"
	"holon/p2p/libp2p"
)

// Times for looking around before a cluster is made.
const (
	discoveryTimeout = 1500 * time.Millisecond
	abortDelay       = 3 * time.Second // to stop it, when there is a cluster already
)

// loadIdentity finds out who this node is: from its data directory, by joining, or
// by making a cluster.
func (d *daemon) loadIdentity(ctx context.Context) error {
	id, err := node.LoadIdentity(d.options.dataDir)
	switch {
	case err == nil:
		d.resume(id)
		return nil
	case !errors.Is(err, node.ErrNoIdentity):
		return err
	}
	if used, err := node.Used(d.store); err != nil || used {
		return errors.Join(err, fmt.Errorf("%s contains a cluster's state but no identity.json, so this node does not know its identity; "+
			"put identity.json back, or move the directory '%s' in it away to start from scratch", d.options.dataDir, node.StateDir))
	}
	if err := d.options.checkEviction(); err != nil {
		return err
	}
	if d.options.join != "" || d.options.byCode {
		return d.join(ctx)
	}
	return d.createCluster(ctx)
}

// foundingFile exists from the creation of a cluster's keys until its first records are on disk. Without it, a first
// start that failed in between would look like a member that has lost its database, and wait for others for ever.
const foundingFile = "founding"

// resume is the case of every later start.
func (d *daemon) resume(id node.Identity) {
	d.identity = id
	d.founder = len(id.ClusterPrivate) > 0 && exists(d.options.path(foundingFile))
	if d.options.join != "" {
		d.printf("already a member of this cluster; the token is not needed")
	}
}

// checkCluster refuses to join a second cluster, whether the node is running or not.
func (o *options) checkCluster() error {
	id, err := node.LoadIdentity(o.dataDir)
	if err != nil || id.Left != nil {
		return nil // loadIdentity reports a damaged one
	}
	if o.byCode {
		return fmt.Errorf("this machine is already node %s of cluster %s; start it with 'holon up', or run '%s' to join another",
			id.Name, id.Cluster, o.leaveCommand())
	}
	if token, err := cert.ParseToken(o.join); err == nil && token.Cluster != id.Cluster {
		return fmt.Errorf("this data directory belongs to node %s of cluster %s, but the token is for cluster %s; run '%s' "+
			"and try again, or use another --data-dir", id.Name, id.Cluster, token.Cluster, o.leaveCommand())
	}
	return nil
}

// join asks a member to let this node in.
func (d *daemon) join(ctx context.Context) error {
	key, err := node.NewKey()
	if err != nil {
		return err
	}
	if d.options.join == "" {
		if d.options.join, err = d.tokenByCode(ctx, key); err != nil {
			return err
		}
	}
	token, err := cert.ParseToken(d.options.join)
	if err != nil {
		return err
	}
	d.printf("joining cluster %s as %s", token.Cluster, d.options.name)
	grant, err := libp2p.Join(ctx, libp2p.JoinConfig{
		Token: token, Key: key, Name: d.options.name, NoIntroduce: d.options.noIntroduce,
		MDNS: !d.options.local(), Agent: "holon " + d.options.version,
	}, func(text string) { d.printf("%s", text) })
	if err != nil {
		return err
	}
	chain, err := grant.Chain.Encode()
	if err != nil {
		return err
	}
	d.identity = node.Identity{
		Name: d.options.name, Key: key, Cluster: grant.Cluster, ClusterKey: grant.ClusterKey, Chain: chain,
		CACert: grant.CACert, CAKey: grant.CAKey, DataKeys: grant.DataKeys, Known: grant.Members,
		FormerNames: node.FormerNames(d.options.dataDir, grant.Cluster),
	}
	return d.identity.Save(d.options.dataDir)
}

// createCluster makes a cluster, after a look whether there is one already.
func (d *daemon) createCluster(ctx context.Context) error {
	if !d.options.local() {
		if err := d.discoverClusters(ctx); err != nil {
			return err
		}
	}
	id, err := NewIdentity(d.options.name, !d.options.noIntroduce)
	if err != nil {
		return err
	}
	if err := node.WriteFile(d.options.path(foundingFile), nil, 0o600); err != nil {
		return err
	}
	if err := id.Save(d.options.dataDir); err != nil {
		return err
	}
	d.identity, d.founder = id, true
	d.printf("created cluster %s; to add nodes, run 'holon token create'", id.Cluster)
	return nil
}

// discoverClusters says which clusters are on the LAN and how to join them, and leaves
// time to stop.
func (d *daemon) discoverClusters(ctx context.Context) error {
	progress := term.StartProgress(d.out, "looking for a cluster on this network")
	clusters := d.browse(ctx)
	progress.Stop()
	if len(clusters) == 0 {
		return ctx.Err()
	}
	for _, c := range clusters {
		d.printf("found a cluster on this network: %s, %s. To join it, run 'holon join' instead, or use a token from 'holon token create'",
			c.ID, term.Plural(len(c.Peers), "node"))
	}
	d.printf("creating a new cluster in %v; press Ctrl-C to stop", abortDelay)
	select {
	case <-time.After(abortDelay):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (d *daemon) browse(ctx context.Context) []libp2p.LANCluster {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	clusters, err := libp2p.Browse(ctx)
	if err != nil {
		d.log.Debug("cannot search the LAN for clusters", "error", err)
	}
	return clusters
}

// NewIdentity makes the keys of a new cluster and of its first node.
func NewIdentity(name string, introduce bool) (node.Identity, error) {
	key, err := node.NewKey()
	if err != nil {
		return node.Identity{}, err
	}
	id, err := node.Found(name, key, introduce)
	if err != nil {
		return node.Identity{}, err
	}
	ca, err := access.NewCA(id.Cluster)
	if err != nil {
		return node.Identity{}, err
	}
	id.CACert, id.CAKey, err = ca.PEM()
	return id, err
}
