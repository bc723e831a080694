package security

import (
	"context"
	"crypto/ed25519"
	"slices"

	"holon/node/api/holonv1"
	"holon/node/internal/kube/route/released"
	"holon/node/internal/security/clusterkey"
	"holon/node/internal/security/keys"
	"holon/node/internal/security/rotation"
	"holon/node/internal/shell/datadir"
	"holon/node/internal/shell/feature"
)

// Needs is what the feature needs beyond feature.Node.
type Needs struct {
	Identity datadir.Identity
	Save     func([][]byte) error // stores the data keys with the identity; may be nil
	Tokens   func(context.Context) ([]holonv1.TokenInfo, error)
	Restart  func() // asks for a restart of the daemon; nil: the node takes no part in rotations

	Introduce      bool                           // the node is willing to admit others
	SaveClusterKey func(ed25519.PrivateKey) error // stores it with the identity; may be nil
}

// Parts holds this node's key handling: Keys encrypts Secrets, Rotator replaces the cluster's keys, and ClusterKey
// has the key that signs new members.
type Parts struct {
	feature.Feature
	Keys       *keys.Keeper
	Rotator    *rotation.Rotator
	ClusterKey *clusterkey.Holder
}

// Build fails if the identity's data keys are damaged.
func Build(n *feature.Node, needs Needs) (*Parts, error) {
	keeper, err := keys.New(keys.Config{Identity: needs.Identity, Save: needs.Save, Log: n.Log, Now: n.Now, View: n.View, Cache: n.Cache, Ask: n.Ask})
	if err != nil {
		return nil, err
	}
	p := &Parts{Keys: keeper, Rotator: rotation.New(rotation.Config{
		Identity: needs.Identity, DataDir: n.DataDir, Log: n.Log, Now: n.Now, View: n.View, Access: n.NewAccess(),
		Peers: n.Peers, Ask: n.Ask, Mutate: n.Mutate, Tokens: needs.Tokens, Restart: needs.Restart,
	})}
	p.ClusterKey = clusterkey.New(clusterkey.Config{
		Identity: needs.Identity, Introduce: needs.Introduce, Save: needs.SaveClusterKey, Log: n.Log, Now: n.Now, View: n.View, Peers: n.Peers,
	})
	p.Routes = slices.Concat(released.DataKeys(p.Keys), released.Rotation(p.Rotator))
	p.Loops = []feature.Loop{p.Keys.Run, p.Rotator.Run, p.ClusterKey.Run}
	return p, nil
}
