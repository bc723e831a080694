// Package ownmount tells a user's PersistentVolume from the directory that is left in its place while its disk is not
// mounted. The first pod or backup that uses the volume notes its mount point in an annotation, and later ones need that.
package ownmount

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/runtime"
)

// A Guard looks after the volumes of one node.
type Guard struct {
	Node   string
	Cache  *cache.Cache
	Mutate func(context.Context, holonv1.Mutation) (cache.Object, error)

	points func() ([]string, error) // in place of mountPoints, for tests
}

// CheckPod checks the PersistentVolumes of a pod. It fails with runtime.BadMount.
func (g *Guard) CheckPod(ctx context.Context, spec *runtime.Spec) error {
	for _, v := range spec.Volumes {
		if v.Claim == "" || v.HostPath == nil {
			continue
		}
		if err := cmp.Or(g.Check(ctx, v.Claim, v.HostPath.Path), g.checkFile(spec, &v)); err != nil {
			return &runtime.Error{Kind: runtime.BadMount, Op: "show " + v.HostPath.Path, Err: err}
		}
	}
	return nil
}

// checkFile is for a volume that stands for one file. A pod gets nothing else of the directory around it, and no new directory in its place.
func (g *Guard) checkFile(spec *runtime.Spec, v *runtime.Volume) error {
	stored, ok := g.Cache.Get(cache.Key{Resource: state.Volumes, Name: v.Claim})
	if !ok {
		return nil
	}
	file := cache.Annotations(stored.Value())[state.FileAnnotation]
	if file == "" {
		return nil
	}
	for i := range spec.Containers {
		if slices.ContainsFunc(spec.Containers[i].Mounts, func(m runtime.Mount) bool { return m.Volume == v.Name && m.SubPath != file }) {
			return fmt.Errorf("PersistentVolume %s has only the file %s; mount that with subPath", v.Claim, file)
		}
	}
	_, err := os.Stat(filepath.Join(v.HostPath.Path, file))
	return err
}

// Check fails if the disk that a PersistentVolume was on is not mounted. Otherwise it notes which one it is on now.
func (g *Guard) Check(ctx context.Context, volume, path string) error {
	stored, ok := g.Cache.Get(cache.Key{Resource: state.Volumes, Name: volume})
	if !ok {
		return nil
	}
	pv := &unstructured.Unstructured{Object: stored.Value()}
	_, _ = os.Stat(path + "/.") // wakes an automounter
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real
	}
	list := mountPoints
	if g.points != nil {
		list = g.points
	}
	points, err := list()
	if err != nil {
		return fmt.Errorf("cannot tell whether the disk of PersistentVolume %s is mounted: %w", volume, err)
	}
	was, noted := strings.CutPrefix(pv.GetAnnotations()[valid.VolumeMount], g.Node+":")
	now, mounted := "", false
	for _, point := range points {
		if mounted = mounted || point == was; len(point) > len(now) && strings.HasPrefix(path+"/", point+"/") {
			now = point
		}
	}
	if noted && !mounted {
		return fmt.Errorf("the disk of PersistentVolume %s is not mounted at %s. Mount it, or if the data has moved, run 'holon annotate pv %s %s-'",
			volume, was, volume, valid.VolumeMount)
	}
	if now != "" && (!noted || now != was) { // the root file system is always there
		next := pv.DeepCopy()
		_ = unstructured.SetNestedField(next.Object, g.Node+":"+now, "metadata", "annotations", valid.VolumeMount) // it is a valid object
		// A failure is no reason to hold up a pod whose disk is there; the next use tries again.
		_, _ = g.Mutate(ctx, holonv1.Mutation{Key: stored.Key, UID: string(pv.GetUID()), Old: pv.Object, New: next.Object})
	}
	return nil
}

// mountPoints leaves out the placeholders of an automounter, which are there without their disks.
func mountPoints() (points []string, err error) {
	mounts, err := mountinfo.GetMounts(nil)
	for _, m := range mounts {
		if m.FSType != "autofs" {
			points = append(points, m.Mountpoint)
		}
	}
	return points, err
}
