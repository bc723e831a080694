package podspec

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/runtime"
)

// file is one of a volume, and where its content comes from if the shell adds it.
type file struct {
	runtime.File
	use *SealedUse
}

// volumeOf makes a volume of its files and says which of them are sealed. Of two files
// with one path the later one counts, as in Kubernetes.
func volumeOf(name string, secret bool, files []file) (runtime.Volume, []SealedUse) {
	out := runtime.Volume{Name: name, Files: []runtime.File{}, Secret: secret}
	var sealed []SealedUse
	for i, f := range files {
		if slices.ContainsFunc(files[i+1:], func(later file) bool { return later.Path == f.Path }) {
			continue
		}
		if f.use != nil {
			use := *f.use
			use.InFile, use.File = true, len(out.Files)
			sealed = append(sealed, use)
		}
		out.Files = append(out.Files, f.File)
	}
	return out, sealed
}

// mapped gives the keys of an object the paths and modes that a volume asks for: all of
// them under their own names if it names none.
func mapped(items []corev1.KeyToPath, keys []string, mode *int32, absent func(key string) error, content func(key string) file) ([]file, error) {
	if len(items) == 0 {
		for _, key := range keys {
			items = append(items, corev1.KeyToPath{Key: key, Path: key})
		}
	}
	var files []file
	for _, item := range items {
		if !slices.Contains(keys, item.Key) {
			if err := absent(item.Key); err != nil {
				return nil, err
			}
			continue
		}
		f := content(item.Key)
		f.Path, f.Mode = item.Path, fileMode(mode, item.Mode)
		files = append(files, f)
	}
	return files, nil
}

// fileMode is the mode of one file: its own, else that of its volume, else 0644.
func fileMode(volume, own *int32) uint32 {
	for _, mode := range []*int32{own, volume} {
		if mode != nil && *mode != 0 { // 0 means 0644 to a runtime
			return uint32(*mode)
		}
		if mode != nil {
			return 0o400
		}
	}
	return uint32(corev1.ConfigMapVolumeSourceDefaultMode)
}

func (p *Pod) configMapFiles(volume string, source *corev1.ConfigMapProjection, mode *int32) ([]file, error) {
	cm, err := p.configMap(source.Name)
	if err != nil || cm == nil {
		return nil, missing(err, source.Optional, "volume %s: configmap %q not found", volume, source.Name)
	}
	data := map[string][]byte{}
	for key, text := range cm.Data {
		data[key] = []byte(text)
	}
	maps.Copy(data, cm.BinaryData)
	return mapped(source.Items, slices.Sorted(maps.Keys(data)), mode, func(key string) error {
		return missing(nil, source.Optional, "volume %s: configmap %q has no key %q", volume, source.Name, key)
	}, func(key string) file { return file{File: runtime.File{Data: data[key]}} })
}

func (p *Pod) secretFiles(volume string, source *corev1.SecretProjection, mode *int32) ([]file, error) {
	uses, err := p.secretUses(source.Name, source.Optional)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", volume, err)
	}
	var keys []string
	for _, use := range uses {
		keys = append(keys, use.name)
	}
	return mapped(source.Items, keys, mode, func(key string) error {
		return missing(nil, source.Optional, "volume %s: secret %q has no key %q", volume, source.Name, key)
	}, func(key string) file { return file{use: &uses[slices.Index(keys, key)].SealedUse} })
}

// downwardFiles are files with fields of the pod itself.
func (p *Pod) downwardFiles(items []corev1.DownwardAPIVolumeFile, mode *int32) ([]file, error) {
	var files []file
	for i := range items {
		item := &items[i]
		var value string
		var err error
		switch {
		case item.FieldRef != nil:
			value, err = p.fieldOf(item.FieldRef.FieldPath)
		case item.ResourceFieldRef != nil:
			value, err = p.resourceOf("", item.ResourceFieldRef)
		}
		if err != nil {
			return nil, fmt.Errorf("file %s: %w", item.Path, err)
		}
		files = append(files, file{File: runtime.File{Path: item.Path, Data: []byte(value), Mode: fileMode(mode, item.Mode)}})
	}
	return files, nil
}

// tokenFile is a file with a token of the pod's ServiceAccount. There is none without a time
// for its end, nor of an account that is not there; that each namespace is given is not stored.
func (p *Pod) tokenFile(volume string, source *corev1.ServiceAccountTokenProjection, mode *int32) (file, error) {
	account := accountOf(p.Template)
	if account != state.DefaultAccount && p.Record(state.MakeKey(state.ServiceAccounts, p.Workload.Namespace, account)).Live() == nil {
		return file{}, fmt.Errorf("volume %s: serviceaccount %q not found", volume, account)
	}
	if !p.Timed() {
		return file{}, fmt.Errorf("volume %s: cannot create a token until a reachable node knows what time it is", volume)
	}
	perm := fileMode(mode, nil)
	if hasOneUser(&p.Template.Spec) { // kubelet gives that user the file; nobody else is there to read it
		perm |= 0o444
	}
	return file{
		File: runtime.File{Path: source.Path, Mode: perm},
		use:  &SealedUse{Token: &AccountToken{Account: account, Audience: source.Audience, Life: tokenLife(source)}},
	}, nil
}

// Shows reports whether a pod has files of an object; of any, if name is empty.
func Shows(template *corev1.PodTemplateSpec, resource, name string) bool {
	is := func(of, called string) bool { return name == "" || of == resource && called == name }
	for i := range template.Spec.Volumes {
		switch v := &template.Spec.Volumes[i]; {
		case v.ConfigMap != nil && is(state.ConfigMaps, v.ConfigMap.Name), v.Secret != nil && is(state.Secrets, v.Secret.SecretName):
			return true
		case v.Projected != nil:
			for _, s := range v.Projected.Sources {
				switch {
				case s.ConfigMap != nil && is(state.ConfigMaps, s.ConfigMap.Name), s.Secret != nil && is(state.Secrets, s.Secret.Name),
					s.ServiceAccountToken != nil && is(state.ServiceAccounts, accountOf(template)):
					return true
				}
			}
		}
	}
	return false
}

// ShowsMarks reports whether a pod has files with its own labels, annotations or resources, which can change while it runs.
func ShowsMarks(template *corev1.PodTemplateSpec) bool {
	var items []corev1.DownwardAPIVolumeFile
	for i := range template.Spec.Volumes {
		v := &template.Spec.Volumes[i]
		items = append(items, valid.Deref(v.DownwardAPI).Items...)
		for _, s := range valid.Deref(v.Projected).Sources {
			items = append(items, valid.Deref(s.DownwardAPI).Items...)
		}
	}
	return slices.ContainsFunc(items, func(f corev1.DownwardAPIVolumeFile) bool {
		return f.FieldRef == nil || strings.HasPrefix(f.FieldRef.FieldPath, "metadata.labels") || strings.HasPrefix(f.FieldRef.FieldPath, "metadata.annotations")
	})
}
