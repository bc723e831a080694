package valid

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Annotations of pods for what Compose files can say and a pod's spec cannot.
const (
	// UserAnnotation is USER or USER:GROUP as the image names them. It takes the place of the image's own user. See ForContainer.
	UserAnnotation = "holon.dev/user"
	// PopulateAnnotation lists volumes, with commas. While one is empty, it gets what the image has at its mount point.
	PopulateAnnotation = "holon.dev/populate"
	// SysctlsAnnotation is NAME=VALUE,... for any kernel parameter that CheckSysctl accepts. A value may contain commas.
	SysctlsAnnotation = "holon.dev/sysctls"
	// UlimitsAnnotation is NAME=SOFT[:HARD],... with -1 for no limit. See ForContainer.
	UlimitsAnnotation = "holon.dev/ulimits"
	// TmpfsAnnotation is VOLUME=MODE[:UID:GID],... for emptyDirs in memory, with the mode in octal.
	TmpfsAnnotation = "holon.dev/tmpfs"
	// FilesAnnotation is the same for the files of a volume that is a Secret or a ConfigMap.
	FilesAnnotation = "holon.dev/files"
	// HostnameAnnotation is a host name that may have dots. It takes the place of spec.hostname inside the pod.
	HostnameAnnotation = "holon.dev/hostname"
)

// ForContainer names the form of UserAnnotation, UlimitsAnnotation, DevicesAnnotation or a backup hook that applies to one container, in place of the pod's.
func ForContainer(annotation, container string) string { return annotation + "." + container }

// splitExtra is the reverse of ForContainer. ok is false for an annotation that is none of the above.
func splitExtra(name string) (annotation, container string, ok bool) {
	for _, annotation := range []string{UserAnnotation, UlimitsAnnotation, DevicesAnnotation, BackupBeforeAnnotation, BackupAfterAnnotation} {
		if name == annotation {
			return annotation, "", true
		}
		if container, ok := strings.CutPrefix(name, annotation+"."); ok {
			return annotation, container, true
		}
	}
	return name, "", slices.Contains([]string{PopulateAnnotation, SysctlsAnnotation, TmpfsAnnotation, FilesAnnotation, HostnameAnnotation, MountOptionsAnnotation}, name)
}

// IsExtra reports whether an annotation is one of these.
func IsExtra(name string) bool {
	_, _, ok := splitExtra(name)
	return ok
}

// Extras reads these annotations of a pod. Malformed ones are refused when they are written, and count as absent here.
type Extras map[string]string

func (e Extras) of(annotation, container string) string {
	if text, ok := e[ForContainer(annotation, container)]; ok {
		return text
	}
	return e[annotation]
}

// User is as whom a container runs; empty: as its image says.
func (e Extras) User(container string) string { return e.of(UserAnnotation, container) }

// Populates reports whether a volume starts with the image's files.
func (e Extras) Populates(volume string) bool {
	return slices.Contains(strings.Split(e[PopulateAnnotation], ","), volume)
}

// Ulimits are the resource limits of a container's processes.
func (e Extras) Ulimits(container string) map[string]Ulimit {
	limits, _ := parsePairs(e.of(UlimitsAnnotation, container), parseUlimit)
	return limits
}

// Tmpfs says how the top directories of volumes in memory are made.
func (e Extras) Tmpfs() map[string]Tmpfs {
	all, _ := parsePairs(e[TmpfsAnnotation], parseTmpfs)
	return all
}

// Files says whose the files of volumes are, and which mode they have.
func (e Extras) Files() map[string]Tmpfs {
	all, _ := parsePairs(e[FilesAnnotation], parseTmpfs)
	return all
}

// Sysctls are all the kernel parameters that a pod asks for, by their dotted names. Its spec overrides the annotation.
func (e Extras) Sysctls(pod *corev1.PodSpec) map[string]string {
	asked, _ := parseSysctls(e[SysctlsAnnotation], pod)
	all := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(asked)) {
		all[dotted(name)] = asked[name]
	}
	for _, s := range Deref(pod.SecurityContext).Sysctls {
		all[dotted(s.Name)] = s.Value
	}
	return all
}

// parsePairs reads NAME=VALUE,... A comma that no NAME= follows is part of a value.
func parsePairs[T any](text string, parse func(name, value string) (T, error)) (map[string]T, error) {
	all := map[string]T{}
	for parts := strings.Split(text, ","); text != "" && len(parts) > 0; {
		end := 1
		for end < len(parts) && !strings.Contains(parts[end], "=") {
			end++
		}
		name, value, ok := strings.Cut(strings.Join(parts[:end], ","), "=")
		name, parts = strings.TrimSpace(name), parts[end:]
		if _, twice := all[name]; twice || !ok {
			return nil, errors.New("must be NAME=VALUE,... with each name once")
		}
		var err error
		if all[name], err = parse(name, strings.TrimSpace(value)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, nil
}

func parseSysctls(text string, pod *corev1.PodSpec) (map[string]string, error) {
	return parsePairs(text, func(name, value string) (string, error) { return value, CheckSysctl(name, pod) })
}

// Ulimit is a limit of setrlimit(2); math.MaxUint64 is none.
type Ulimit struct{ Soft, Hard uint64 }

var ulimitNames = strings.Fields("core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack")

func parseUlimit(name, value string) (Ulimit, error) {
	if !slices.Contains(ulimitNames, name) {
		return Ulimit{}, fmt.Errorf("must be one of %s", strings.Join(ulimitNames, ", "))
	}
	number := func(text string) (uint64, error) {
		if text == "-1" {
			return math.MaxUint64, nil
		}
		return strconv.ParseUint(text, 10, 63)
	}
	softText, hardText, _ := strings.Cut(value, ":")
	soft, softErr := number(softText)
	hard, hardErr := number(cmp.Or(hardText, softText))
	if softErr != nil || hardErr != nil || soft > hard {
		return Ulimit{}, errors.New("must be SOFT or SOFT:HARD, with SOFT at most HARD and -1 for no limit")
	}
	return Ulimit{soft, hard}, nil
}

// Tmpfs is the mode, as chmod(1) takes it, and the owner of a volume in memory.
type Tmpfs struct{ Mode, UID, GID uint32 }

func parseTmpfs(_, value string) (Tmpfs, error) {
	modeText, owner, _ := strings.Cut(value, ":")
	uidText, gidText, _ := strings.Cut(cmp.Or(owner, "0:0"), ":")
	mode, modeErr := strconv.ParseUint(modeText, 8, 12)
	uid, uidErr := strconv.ParseUint(uidText, 10, 31)
	gid, gidErr := strconv.ParseUint(gidText, 10, 31)
	if cmp.Or(modeErr, uidErr, gidErr) != nil {
		return Tmpfs{}, errors.New("must be MODE or MODE:UID:GID, such as 750:1000:1000")
	}
	return Tmpfs{uint32(mode), uint32(uid), uint32(gid)}, nil
}

// validateExtras checks the annotations against the pod's spec. at is the path of its metadata.
func validateExtras(annotations map[string]string, pod *corev1.PodSpec, at *field.Path) (errs field.ErrorList) {
	for _, name := range slices.Sorted(maps.Keys(annotations)) {
		if err := checkExtra(name, annotations[name], pod); err != nil {
			errs = append(errs, field.Invalid(at.Child("annotations").Key(name), annotations[name], err.Error()))
		}
	}
	return errs
}

func checkExtra(name, text string, pod *corev1.PodSpec) (err error) {
	annotation, container, _ := splitExtra(name)
	named := func(c corev1.Container) bool { return c.Name == container }
	if container != "" && !slices.ContainsFunc(pod.Containers, named) && !slices.ContainsFunc(pod.InitContainers, named) {
		return fmt.Errorf("the pod has no container %q", container)
	}
	switch annotation {
	case BackupBeforeAnnotation, BackupAfterAnnotation:
		_, err = parseCommand(text)
	case DevicesAnnotation:
		_, err = parseDeviceWishes(text)
	case MountOptionsAnnotation:
		err = checkMountOptionsOf(text, pod)
	case SysctlsAnnotation:
		_, err = parseSysctls(text, pod)
	case UlimitsAnnotation:
		_, err = parsePairs(text, parseUlimit)
	case HostnameAnnotation:
		if !IsHostname(text) {
			err = fmt.Errorf("must be a host name of at most %d characters", validation.DNS1123LabelMaxLength)
		}
	case FilesAnnotation:
		_, err = parsePairs(text, func(volume, value string) (Tmpfs, error) {
			if !slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == volume && (v.Secret != nil || v.ConfigMap != nil) }) {
				return Tmpfs{}, errors.New("must be a volume of the pod that is a Secret or a ConfigMap")
			}
			return parseTmpfs(volume, value)
		})
	case TmpfsAnnotation:
		_, err = parsePairs(text, func(volume, value string) (Tmpfs, error) {
			if !slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool {
				return v.Name == volume && Deref(v.EmptyDir).Medium == corev1.StorageMediumMemory
			}) {
				return Tmpfs{}, errors.New("must be an emptyDir of the pod with medium Memory")
			}
			return parseTmpfs(volume, value)
		})
	}
	return err
}

// IsHostname reports whether HostnameAnnotation takes a name. Like Docker, it allows capitals and underscores.
func IsHostname(name string) bool {
	plain := strings.ReplaceAll(strings.ToLower(name), "_", "-")
	return len(validation.IsDNS1123Subdomain(plain)) == 0 && len(name) <= validation.DNS1123LabelMaxLength
}
