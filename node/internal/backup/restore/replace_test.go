package restore

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
	"holon/node/internal/shell/peers"
	"holon/runtime"
)

// disk has 10 GiB, of which the node keeps 1,088 MiB.
type disk struct {
	runtime.VolumeStore
	free, images int64
	unable       string
}

func (d disk) SpareForImages() (int64, string) { return d.images, d.unable }

func (d disk) Space(context.Context) (runtime.Space, error) {
	return runtime.Space{Free: d.free, Total: 10 << 30}, nil
}

func TestARestoreChecksItsRoom(t *testing.T) {
	const local, replicated = valid.LocalClass, valid.ReplicatedClass
	for _, c := range []struct {
		class, size         string
		files, free, images int64 // in MiB
		unable, want        string
	}{
		{local, "", 900, 2000, 0, "", "<nil>"},
		{local, "", 1000, 2000, 0, "", "it needs 1000Mi on the disk of n1"},
		{replicated, "", 900, 4000, 2900, "", "<nil>"},
		{replicated, "", 900, 2500, 1400, "", "it needs 1924Mi"},
		{replicated, "", 900, 2500, 9000, "", "<nil>"},
		{replicated, "", 900, 4000, 1000, "", "can spare 1000Mi for images"},
		{replicated, "", 1000, 9000, 7900, "", "--size 1149Mi"},
		{replicated, "1149Mi", 1000, 9000, 7900, "", "<nil>"},
		{replicated, "", 1, 9000, 7900, "it has no root", "it has no root"},
	} {
		rs := &Restorer{cfg: Config{
			Node: "n1", Store: disk{free: c.free << 20, images: c.images << 20, unable: c.unable}, Peers: peers.New(peers.Config{Node: "n1"}),
		}}
		claim := &corev1.PersistentVolumeClaim{}
		claim.Annotations, claim.Spec.Resources.Requests = map[string]string{state.SelectedNode: "n1"}, corev1.ResourceList{"storage": resource.MustParse("1Gi")}
		r := holonv1.VolumeRestore{Class: c.class}
		if c.size != "" {
			r.Size = new(resource.MustParse(c.size))
		}
		if got := fmt.Sprint(rs.checkRoom(t.Context(), claim, c.files<<20, r)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
