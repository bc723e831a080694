package podspec

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/runtime"
)

// volumesOf are those that the pod asks for, its claims included.
func (p *Pod) volumesOf() []corev1.Volume {
	return p.Workload.PodSpec(p.Template, p.Slot.Index).Volumes
}

// volumes adds those of a pod that can be had, and says which of their files are sealed, and
// what is the matter with the first of the others.
func (p *Pod) volumes(spec *runtime.Spec, from []corev1.Volume) (sealed []SealedUse, err error) {
	for i := range from {
		v, uses, failed := p.volume(&from[i])
		if failed != nil {
			err = cmp.Or(err, failed)
			continue
		}
		if owned, ok := p.extras().Files()[v.Name]; ok {
			for j := range v.Files {
				v.Files[j].Mode, v.Files[j].UID, v.Files[j].GID = owned.Mode, owned.UID, owned.GID
			}
		}
		for _, use := range uses {
			use.Volume = len(spec.Volumes)
			sealed = append(sealed, use)
		}
		spec.Volumes = append(spec.Volumes, v)
	}
	shareWith(spec.FSGroup, spec.Volumes)
	return sealed, err
}

func hasFiles(volumes []runtime.Volume) bool {
	return slices.ContainsFunc(volumes, func(v runtime.Volume) bool { return v.Files != nil })
}

// volume makes the files of a volume, and says which of them are sealed.
func (p *Pod) volume(v *corev1.Volume) (out runtime.Volume, sealed []SealedUse, err error) {
	var files []file
	switch {
	case v.PersistentVolumeClaim != nil:
		kept, err := p.Volume(&state.ClaimUse{Volume: v.Name, Claim: state.MakeKey(state.Claims, p.Workload.Namespace, v.PersistentVolumeClaim.ClaimName)})
		out = runtime.Volume{Name: v.Name, Claim: kept, Made: true}
		if err == nil && state.WrittenVolume(kept) {
			out, err = p.writtenVolume(v.Name, kept)
		}
		out.ReadOnly = out.ReadOnly || v.PersistentVolumeClaim.ReadOnly
		return out, nil, err
	case v.Projected != nil:
		return p.projectedVolume(v.Name, v.Projected)
	case v.Secret != nil:
		s := v.Secret
		files, err = p.secretFiles(v.Name, &corev1.SecretProjection{
			LocalObjectReference: corev1.LocalObjectReference{Name: s.SecretName}, Items: s.Items, Optional: s.Optional,
		}, s.DefaultMode)
	case v.ConfigMap != nil:
		m := v.ConfigMap
		files, err = p.configMapFiles(v.Name, &corev1.ConfigMapProjection{
			LocalObjectReference: m.LocalObjectReference, Items: m.Items, Optional: m.Optional,
		}, m.DefaultMode)
	case v.DownwardAPI != nil:
		files, err = p.downwardFiles(v.DownwardAPI.Items, v.DownwardAPI.DefaultMode)
	case v.NFS != nil:
		return share(v.Name, v.NFS, p.extras().MountOptions(v.Name)), nil, nil
	case v.HostPath != nil:
		return hostPath(v), nil, nil
	default:
		return p.emptyDir(v), nil, nil
	}
	if err != nil {
		return runtime.Volume{}, nil, err
	}
	out, sealed = volumeOf(v.Name, v.Secret != nil, files)
	return out, sealed, nil
}

// projectedVolume puts the files of several sources into one directory. It is kept in
// memory as a whole if one of them is a Secret or a token.
func (p *Pod) projectedVolume(name string, from *corev1.ProjectedVolumeSource) (runtime.Volume, []SealedUse, error) {
	var files []file
	secret := false
	for i := range from.Sources {
		source := &from.Sources[i]
		var more []file
		var err error
		switch {
		case source.ConfigMap != nil:
			more, err = p.configMapFiles(name, source.ConfigMap, from.DefaultMode)
		case source.Secret != nil:
			secret = true
			more, err = p.secretFiles(name, source.Secret, from.DefaultMode)
		case source.DownwardAPI != nil:
			more, err = p.downwardFiles(source.DownwardAPI.Items, from.DefaultMode)
		case source.ServiceAccountToken != nil:
			secret, more = true, make([]file, 1)
			more[0], err = p.tokenFile(name, source.ServiceAccountToken, from.DefaultMode)
			if err != nil && name == accessVolume {
				more, err = nil, nil
			}
		default:
			err = fmt.Errorf("volume %s: source %d is of a kind that is not supported", name, i)
		}
		if err != nil {
			return runtime.Volume{}, nil, err
		}
		files = append(files, more...)
	}
	volume, sealed := volumeOf(name, secret, files)
	return volume, sealed, nil
}

func hostPath(v *corev1.Volume) runtime.Volume {
	h := &runtime.HostPath{Path: v.HostPath.Path}
	if v.HostPath.Type != nil {
		h.Type = string(*v.HostPath.Type)
	}
	return runtime.Volume{Name: v.Name, HostPath: h}
}

// share names no Claim, even for a PersistentVolume: the node keeps nothing of it, and any number of pods may have it.
func share(name string, from *corev1.NFSVolumeSource, options []string) runtime.Volume {
	return runtime.Volume{Name: name, ReadOnly: from.ReadOnly, NFS: &runtime.NFS{Server: from.Server, Path: from.Path, Options: options}}
}

func (p *Pod) emptyDir(v *corev1.Volume) runtime.Volume {
	out := runtime.Volume{Name: v.Name}
	if e := v.EmptyDir; e != nil && e.Medium == corev1.StorageMediumMemory {
		out.Memory = true
		if e.SizeLimit != nil {
			out.Limit = e.SizeLimit.Value()
		}
		if top, ok := p.extras().Tmpfs()[v.Name]; ok {
			out.Top = new(runtime.Ownership(top))
		}
	}
	return out
}

// writtenVolume is a PersistentVolume that a user has written. That of type local has to be there,
// as in Kubernetes.
func (p *Pod) writtenVolume(name, volume string) (runtime.Volume, error) {
	key := state.MakeKey(state.Volumes, "", volume)
	v, err := state.DecodeVolume(key, p.Record(key))
	switch {
	case err != nil:
		return runtime.Volume{}, err
	case v == nil:
		return runtime.Volume{}, fmt.Errorf("persistentvolume %q not found", volume)
	case v.Remote():
		return share(name, v.Spec.NFS, v.Spec.MountOptions), nil
	}
	out := runtime.Volume{Name: name, Claim: volume, Local: v.Spec.Local != nil}
	if v.Spec.Local != nil {
		out.HostPath = &runtime.HostPath{Path: v.Spec.Local.Path, Type: string(corev1.HostPathDirectory)}
	} else {
		out.HostPath = hostPath(&corev1.Volume{VolumeSource: corev1.VolumeSource{HostPath: v.Spec.HostPath}}).HostPath
	}
	return out, nil
}
