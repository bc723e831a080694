package convert

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/compose/internal/layout"
	"holon/crdt/state/valid"
)

// claimSize is there because a claim must have one. It is enforced only for a replicated volume.
const claimSize = "1Gi"

// onEveryNode are host paths that do not tie a service to a node.
var onEveryNode = []string{"/etc/localtime", "/etc/timezone"}

func (s *service) mounts() {
	for _, from := range s.VolumesFrom {
		if strings.HasPrefix(from, types.ContainerPrefix) {
			s.refuse("volumes_from", from, "%s is outside the project; use an external volume", from)
		}
	}
	for _, m := range s.c.mountsOf(s.Name) {
		at := corev1.VolumeMount{MountPath: m.Target, ReadOnly: m.ReadOnly, SubPath: subPathOf(&m)}
		if _, sorted := s.c.layout.Uses[layout.At{Service: s.Name, Target: m.Target}]; sorted {
			s.c.refuseClass(m.Source, "the volume is a directory of the host")
			s.mountBind(&m, at)
			continue
		}
		switch m.Type {
		case types.VolumeTypeVolume:
			s.volume(m, at)
		case types.VolumeTypeBind:
			s.bind(m, at)
		case types.VolumeTypeTmpfs:
			options := valid.Deref(m.Tmpfs)
			if name := s.memory(at, options.Size); options.Mode != 0 {
				s.tune(valid.TmpfsAnnotation, name, strconv.FormatUint(uint64(options.Mode), 8))
			}
		default:
			s.refuse("volumes", m.Target, "mounts of type %s are not supported; use volume, bind or tmpfs", m.Type)
		}
	}
	for _, entry := range s.Tmpfs {
		s.tmpfs(entry)
	}
	if s.ShmSize > 0 {
		s.memory(corev1.VolumeMount{MountPath: "/dev/shm"}, s.ShmSize)
	}
}

func subPathOf(m *mount) string { return valid.Deref(m.Volume).Subpath }

// attach mounts a volume, and returns its name in the pod.
func (s *service) attach(at corev1.VolumeMount, source corev1.VolumeSource) string {
	volumes := &s.pod.Spec.Volumes
	same := slices.IndexFunc(*volumes, func(v corev1.Volume) bool { return reflect.DeepEqual(v.VolumeSource, source) })
	if same >= 0 && source.EmptyDir == nil {
		at.Name = (*volumes)[same].Name
	} else {
		at.Name = Name(strings.Trim(at.MountPath, "/"))
		if slices.ContainsFunc(*volumes, func(v corev1.Volume) bool { return v.Name == at.Name }) {
			at.Name = Name(at.Name + "-" + digest(at.MountPath))
		}
		if slices.ContainsFunc(*volumes, func(v corev1.Volume) bool { return v.Name == at.Name }) { // by another container
			at.Name = Name(at.Name + "-" + s.Name)
		}
		*volumes = append(*volumes, corev1.Volume{Name: at.Name, VolumeSource: source})
	}
	s.container.VolumeMounts = append(s.container.VolumeMounts, at)
	return at.Name
}

func (s *service) volume(m mount, at corev1.VolumeMount) {
	declared := s.c.project.Volumes[m.Source]
	var source corev1.VolumeSource
	switch options := declared.DriverOpts; {
	case isBind(options):
		s.c.refuseClass(m.Source, "the volume is a directory of the host")
		s.hostPath(options["device"], corev1.HostPathDirectory, at)
		return
	case isNFS(declared):
		s.c.refuseClass(m.Source, "the volume is on NFS")
		s.share(m.Source, declared, at)
		return
	case !isDirectory(declared):
		text := "a volume is a directory of a node or on NFS; mount this storage on the node, and use a bind mount"
		s.c.note(Note{Path: []string{"volumes", m.Source}, Text: text, Fatal: true})
		return
	case s.c.isScratch(s.Name, &m):
		source.EmptyDir = &corev1.EmptyDirVolumeSource{}
	case s.c.global(s.Name):
		s.refuse("volumes", m.Target, "the volume %s is on one node, and a global service on all; use a bind mount", m.Source)
		return
	case s.borrow(&m, at):
		s.c.refuseClass(m.Source, "the volume belongs to another project")
		return
	case s.gatherVolume(&m, at):
		return
	case m.anonymous:
		source.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: s.anonymousClaim(m)}
	default:
		source.PersistentVolumeClaim = &corev1.PersistentVolumeClaimVolumeSource{ClaimName: s.claim(m, declared)}
	}
	if name := s.attach(at, source); !valid.Deref(m.Volume).NoCopy {
		s.populate(name)
	}
}

// isDirectory reports whether a volume is one that Docker would keep itself.
func isDirectory(v types.VolumeConfig) bool {
	return len(v.DriverOpts) == 0 && cmp.Or(v.Driver, "local") == "local"
}

// isScratch reports whether each container of a service has its own volume at a mount.
func (c *converter) isScratch(service string, m *mount) bool {
	return m.anonymous && (c.replicated(service) || m.owner == c.OneOff)
}

// populate has a volume of the pod filled from the image while it is empty.
func (s *service) populate(volume string) {
	list := strings.TrimPrefix(s.pod.Annotations[valid.PopulateAnnotation]+","+volume, ",")
	metav1.SetMetaDataAnnotation(&s.pod.ObjectMeta, valid.PopulateAnnotation, list)
}

// claim adds the claim of a volume, and returns its name. An external volume gets one only if its data is about to come.
func (s *service) claim(m mount, declared types.VolumeConfig) string {
	key := m.Source
	_, dockers := s.c.dockerVolume(&m)
	comes := dockers || layout.Counting(s.c.contents, s.c.volumeKey(&m)) >= 0
	s.pod.hasClaims = true
	written := cmp.Or(declared.Name, key)
	name := claimName(s.c.project, written)
	if other, taken := s.c.claims[name]; taken && other != key && s.c.project.Volumes[other].Name != written {
		s.c.note(collision("volumes", key, other))
	}
	s.c.claims[name] = key
	if annotations := s.c.backupPolicy(key, declared); !bool(declared.External) || comes && s.c.ownClaim(&m) == nil {
		annotations[volumeAnnotation] = written
		s.addClaim(name, s.c.request(key, name, annotations), annotations)
	} else {
		s.c.refuseClass(key, "the volume is external; see 'holon volume convert'")
	}
	return name
}

func (s *service) addClaim(name string, r request, annotations map[string]string) {
	meta := s.placedMeta(name)
	for key, value := range annotations {
		metav1.SetMetaDataAnnotation(&meta, key, value)
	}
	delete(meta.Labels, ServiceLabel) // data outlives the services that use it
	s.add("PersistentVolumeClaim", &corev1.PersistentVolumeClaim{ObjectMeta: meta, Spec: s.c.claimSpec(name, r)})
}

// claimName drops the prefix that Compose gives a volume: the namespace does its job.
func claimName(project *types.Project, volume string) string {
	return Name(strings.TrimPrefix(volume, project.Name+"_"))
}

// bind is mountBind for a project whose bind mounts get no claims.
func (s *service) bind(m mount, at corev1.VolumeMount) {
	source, kind := path.Clean(m.Source), corev1.HostPathUnset
	if path.Ext(source) == ".sock" {
		kind = corev1.HostPathSocket // a directory in place of a missing socket would break its server
	}
	relative, inProject := strings.CutPrefix(source+"/", s.c.project.WorkingDir+"/")
	elsewhere := s.c.Node.Remote || s.pod.owner.placesItself()
	info, err := fs.Stat(s.c.Files, inFS(source))
	switch {
	case elsewhere && inProject:
		if err == nil && (m.ReadOnly || info.Mode().IsRegular()) && s.copyOf(source, at) {
			return
		}
		s.warn("volumes", m.Target, "./%s is not copied from this machine: the container gets %s of its node", path.Clean(relative), source)
	case !elsewhere && errors.Is(err, fs.ErrNotExist) && (m.Bind == nil || !bool(m.Bind.CreateHostPath)):
		s.refuse("volumes", m.Target, "%s does not exist; create it, or set bind.create_host_path", source)
	}
	s.hostPath(s.c.onNode(source), kind, at)
}

func (s *service) hostPath(source string, kind corev1.HostPathType, at corev1.VolumeMount) {
	s.pod.usesHost = s.pod.usesHost || !slices.Contains(onEveryNode, source)
	volume := &corev1.HostPathVolumeSource{Path: source}
	if kind != corev1.HostPathUnset {
		volume.Type = &kind
	}
	s.attach(at, corev1.VolumeSource{HostPath: volume})
}

// tmpfs mounts an entry such as /run:size=64m,mode=750.
func (s *service) tmpfs(entry string) {
	target, options, _ := strings.Cut(entry, ":")
	var size types.UnitBytes
	var ignored []string
	owned := map[string]string{}
	for option := range strings.SplitSeq(options, ",") {
		switch key, value, _ := strings.Cut(option, "="); {
		case key == "mode" || key == "uid" || key == "gid":
			owned[key] = value
		case option == "" || option == "rw" || option == "exec" || key == "size" && size.DecodeMapstructure(value) == nil:
		default:
			ignored = append(ignored, option)
		}
	}
	if ignored != nil {
		s.warn("tmpfs", entry, "%s of %s is ignored: only size, mode, uid and gid can be set", strings.Join(ignored, ","), target)
	}
	if name := s.memory(corev1.VolumeMount{MountPath: target}, size); len(owned) > 0 {
		mode := strings.Join([]string{cmp.Or(owned["mode"], "1777"), cmp.Or(owned["uid"], "0"), cmp.Or(owned["gid"], "0")}, ":")
		s.tune(valid.TmpfsAnnotation, name, mode)
	}
}

func (s *service) memory(at corev1.VolumeMount, size types.UnitBytes) (name string) {
	dir := &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}
	if size > 0 {
		dir.SizeLimit = resource.NewQuantity(int64(size), resource.BinarySI)
	}
	return s.attach(at, corev1.VolumeSource{EmptyDir: dir})
}
