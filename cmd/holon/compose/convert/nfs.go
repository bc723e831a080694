package convert

import (
	"cmp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state/valid"
)

func isNFS(v types.VolumeConfig) bool {
	return cmp.Or(v.Driver, "local") == "local" && (v.DriverOpts["type"] == "nfs" || v.DriverOpts["type"] == "nfs4")
}

// share mounts a volume that is on an NFS server. It gets no claim, so 'down --volumes' has nothing to delete.
func (s *service) share(key string, declared types.VolumeConfig, at corev1.VolumeMount) {
	source, options, problem := shareOf(declared.DriverOpts)
	if problem != "" {
		s.c.note(Note{Path: []string{"volumes", key}, Text: problem, Fatal: true})
		return
	}
	if declared.Extensions[extension] != nil {
		s.c.note(Note{Path: []string{"volumes", key, extension}, Text: "ignored: holon does not back up what is on an NFS server"})
	}
	s.pod.writesShare = s.pod.writesShare || !at.ReadOnly && !source.ReadOnly
	known := len(s.pod.Spec.Volumes)
	name := s.attach(at, corev1.VolumeSource{NFS: &source})
	text := strings.Join(options, ",")
	if len(s.pod.Spec.Volumes) == known { // the pod has the share already
		if strings.Join(valid.Extras(s.pod.Annotations).MountOptions(name), ",") != text {
			s.warn("volumes", at.MountPath, "%s is mounted with the options of the other volume that has its server and path", key)
		}
	} else if text != "" {
		list := strings.TrimSpace(s.pod.Annotations[valid.MountOptionsAnnotation] + " " + name + "=" + text)
		metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, valid.MountOptionsAnnotation, list)
	}
}

// shareOf reads driver_opts such as {type: nfs, o: "addr=192.0.2.5,rw", device: ":/export"}.
func shareOf(opts types.Options) (source corev1.NFSVolumeSource, options []string, problem string) {
	for _, key := range sortedKeys(opts) {
		if key != "type" && key != "o" && key != "device" {
			return source, nil, "driver_opts." + key + " is not an option of an NFS volume; those are type, o and device"
		}
	}
	source.Path = opts["device"]
	if server, rest, ok := strings.Cut(source.Path, ":/"); ok && !strings.HasPrefix(server, "/") {
		source.Server, source.Path = strings.Trim(server, "[]"), "/"+rest
	}
	for option := range strings.SplitSeq(opts["o"], ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(option), "="); name {
		case "", "bg": // holon tries again by itself
		case "addr":
			source.Server = value
		case "ro", "rw":
			source.ReadOnly = name == "ro"
		default:
			options = append(options, strings.TrimSpace(option))
		}
	}
	versioned := slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(strings.TrimPrefix(o, "nfs"), "vers=") })
	if opts["type"] == "nfs4" && !versioned {
		options = append(options, "nfsvers=4")
	}
	if source.Server == "" || !strings.HasPrefix(source.Path, "/") {
		return source, nil, `an NFS volume needs a server and a path, as in o: addr=192.0.2.5 and device: ":/export"`
	}
	if len(options) > 0 {
		if err := valid.CheckMountOptions(strings.Join(options, ",")); err != nil {
			return source, nil, err.Error()
		}
	}
	return source, options, ""
}

// guardShare keeps a split from starting a second container on the files of a service that is meant to have one.
// Its deploy.labels may say otherwise.
func (s *service) guardShare(meta *metav1.ObjectMeta) {
	if _, said := meta.Annotations[valid.StandInAnnotation]; !said && s.pod.writesShare && !s.c.replicated(s.Name) {
		metav1.SetMetaDataAnnotation(meta, valid.StandInAnnotation, valid.StandInNever)
	}
}
