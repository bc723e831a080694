package backup

import (
	"context"

	"holon/cmd/holon/client"
	"holon/node/api/holonv1"
)

// A gauge finds out how far the backup of a claim has come. It shows nothing to a user who may not ask, and a
// failure is no reason to stop waiting.
type gauge struct {
	client *client.Client
	sizes  map[claim]int64 // nil until a backup is seen under way, since the nodes walk their volumes to measure them

	of    request // that was last seen under way
	bytes int64
	again bool // a later pass has begun, which takes only what has changed
}

// read gives a total of 0 unless the node is reading this claim.
func (g *gauge) read(ctx context.Context, q request) (label string, done, total int64) {
	var p holonv1.BackupProgress
	if g.client.Get(ctx, holonv1.BackupProgressPath+"/"+q.node, nil, &p) != nil || (claim{p.Namespace, p.Claim}) != q.claim {
		return "", 0, 0
	}
	if g.sizes == nil {
		var list holonv1.VolumeList
		_ = g.client.Get(ctx, holonv1.VolumesPath, nil, &list)
		g.sizes = map[claim]int64{}
		for _, v := range list.Items {
			if v.State == "bound" {
				g.sizes[claim{v.Namespace, v.Claim}] = v.Bytes
			}
		}
	}
	g.again = g.of == q && (g.again || p.Bytes < g.bytes)
	g.of, g.bytes, label = q, p.Bytes, q.claim.String()
	if g.again {
		label += " (changes)"
	}
	return label, p.Bytes, max(p.Bytes, g.sizes[q.claim])
}
