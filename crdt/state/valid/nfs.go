package valid

import (
	"errors"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// MountOptionsAnnotation of a pod is VOLUME=OPTION,OPTION,... for each of its nfs volumes that has options, separated by spaces.
const MountOptionsAnnotation = "holon.dev/mount-options"

var (
	serverRE      = regexp.MustCompile(`^[a-zA-Z0-9][\w.-]*$`)
	mountOptionRE = regexp.MustCompile(`^[a-z_][\w-]*(=[\w.:%/@+-]+)?$`)
	// notForNFS make mount(8) do something else than to mount the share, or return before it has.
	notForNFS = []string{"bind", "rbind", "move", "remount", "loop", "bg", "helper", "uhelper"}
)

// CheckMountOptions checks options of an NFS mount that are separated by commas.
func CheckMountOptions(options string) error {
	for option := range strings.SplitSeq(options, ",") {
		name, _, _ := strings.Cut(option, "=")
		switch {
		case !mountOptionRE.MatchString(option):
			return fmt.Errorf("%q is not a mount option such as nfsvers=4.1", option)
		case slices.Contains(notForNFS, name):
			return fmt.Errorf("the option %s is not supported: holon mounts the share itself, and tries again until that works", name)
		}
	}
	return nil
}

func parseMountOptions(text string) (map[string]string, error) {
	all := map[string]string{}
	for entry := range strings.FieldsSeq(text) {
		volume, options, ok := strings.Cut(entry, "=")
		if !ok || all[volume] != "" {
			return nil, errors.New("must be VOLUME=OPTION,... for each volume once, separated by spaces")
		}
		if err := CheckMountOptions(options); err != nil {
			return nil, err
		}
		all[volume] = options
	}
	return all, nil
}

// MountOptions are those of an nfs volume of the pod.
func (e Extras) MountOptions(volume string) []string {
	all, _ := parseMountOptions(e[MountOptionsAnnotation])
	return strings.FieldsFunc(all[volume], func(r rune) bool { return r == ',' })
}

func checkMountOptionsOf(text string, pod *corev1.PodSpec) error {
	all, err := parseMountOptions(text)
	for _, v := range pod.Volumes {
		if v.NFS != nil {
			delete(all, v.Name)
		}
	}
	if len(all) > 0 {
		return errors.New("must name nfs volumes of the pod only")
	}
	return err
}

func validateNFS(n *corev1.NFSVolumeSource, at *field.Path) (errs field.ErrorList) {
	if n == nil {
		return nil
	}
	switch _, err := netip.ParseAddr(strings.Trim(n.Server, "[]")); {
	case n.Server == "":
		errs = append(errs, field.Required(at.Child("server"), ""))
	case err != nil && !serverRE.MatchString(n.Server):
		errs = append(errs, field.Invalid(at.Child("server"), n.Server, "must be a host name or an IP address"))
	}
	switch {
	case n.Path == "":
		errs = append(errs, field.Required(at.Child("path"), ""))
	case !path.IsAbs(n.Path):
		errs = append(errs, field.Invalid(at.Child("path"), n.Path, "must be an absolute path"))
	}
	return errs
}

func validateMountOptions(s *corev1.PersistentVolumeSpec, at *field.Path) (errs field.ErrorList) {
	if len(s.MountOptions) > 0 && s.NFS == nil {
		return field.ErrorList{field.Forbidden(at, "may not specify mount options for this volume type")}
	}
	for i, options := range s.MountOptions {
		if err := CheckMountOptions(options); err != nil {
			errs = append(errs, field.Invalid(at.Index(i), options, err.Error()))
		}
	}
	return errs
}
