package valid

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

const (
	// DevicesAnnotation of a pod is SOURCE[:TARGET[:ACCESS]],... as in Docker. A SOURCE is a path of the node or a CDI name. See ForContainer.
	DevicesAnnotation = "holon.dev/devices"
	// DeviceNamesAnnotation of a Node lists, with commas, the sources that it has.
	DeviceNamesAnnotation = "holon.dev/device-names"
)

// DeviceWishesMax bounds the entries of a DevicesAnnotation, and how many of one extended resource a container asks for.
const DeviceWishesMax = 32

// DeviceWish is one entry of a DevicesAnnotation.
type DeviceWish struct {
	Source string
	Target string // empty for a CDI name, whose spec says where things go
	Access string // some of r, w and m; empty for a CDI name
}

var cdiNameRE = regexp.MustCompile(`^[a-zA-Z][\w.-]*/[a-zA-Z][\w.-]*=[a-zA-Z0-9][\w.:-]*$`)

// CDIName reports whether a name is that of the Container Device Interface, such as nvidia.com/gpu=all.
func CDIName(name string) bool { return cdiNameRE.MatchString(name) }

// ExtendedResource reports whether a resource is one that nodes may offer as devices.
func ExtendedResource(name string) bool {
	domain, _, qualified := strings.Cut(name, "/")
	return qualified && !strings.HasSuffix("."+domain, ".kubernetes.io") && len(validation.IsQualifiedName(name)) == 0
}

// ParseDeviceWish reads SOURCE[:TARGET[:ACCESS]].
func ParseDeviceWish(text string) (DeviceWish, error) {
	if CDIName(text) {
		return DeviceWish{Source: text}, nil
	}
	const partsMax = 3
	parts := strings.Split(text, ":")
	if len(parts) > partsMax || strings.Contains(text, ",") {
		return DeviceWish{}, errors.New("a path must not contain a colon or a comma")
	}
	parts = append(parts, "", "")
	if parts[1] != "" && parts[2] == "" && strings.Trim(parts[1], "rwm") == "" { // SOURCE:ACCESS
		parts[1], parts[2] = "", parts[1]
	}
	w := DeviceWish{Source: path.Clean(parts[0]), Target: path.Clean(cmp.Or(parts[1], parts[0])), Access: cmp.Or(parts[2], "rwm")}
	switch {
	case !path.IsAbs(w.Source):
		return DeviceWish{}, errors.New("must be a path such as /dev/ttyUSB0, or a CDI name such as nvidia.com/gpu=all")
	case !path.IsAbs(w.Target) || w.Target == "/":
		return DeviceWish{}, errors.New("the path in the container must be absolute, and not /")
	case strings.Trim(w.Access, "rwm") != "" || len(slices.Compact(slices.Sorted(slices.Values([]byte(w.Access))))) != len(w.Access):
		return DeviceWish{}, errors.New("the permissions must be some of r, w and m")
	}
	return w, nil
}

func parseDeviceWishes(text string) (wishes []DeviceWish, err error) {
	if text == "" {
		return nil, nil
	}
	if strings.Count(text, ",") >= DeviceWishesMax {
		return nil, fmt.Errorf("must name at most %d devices", DeviceWishesMax)
	}
	for entry := range strings.SplitSeq(text, ",") {
		w, err := ParseDeviceWish(strings.TrimSpace(entry))
		if err != nil {
			return nil, fmt.Errorf("%q: %w", entry, err)
		}
		wishes = append(wishes, w)
	}
	return wishes, nil
}

// Devices are those that a container names by path or CDI name.
func (e Extras) Devices(container string) []DeviceWish {
	if len(e) == 0 {
		return nil
	}
	wishes, _ := parseDeviceWishes(e.of(DevicesAnnotation, container))
	return wishes
}

// validateExtended checks the resources besides Kubernetes' own. An amount of zero asks for nothing, and charts write that for any name.
func validateExtended(r *corev1.ResourceRequirements, at *field.Path) (errs field.ErrorList) {
	for i, list := range []corev1.ResourceList{r.Limits, r.Requests} {
		for _, name := range slices.Sorted(maps.Keys(list)) {
			q, key := list[name], at.Child([]string{"limits", "requests"}[i]).Key(string(name))
			limit, limited := r.Limits[name]
			switch {
			case q.Sign() <= 0 || name == corev1.ResourceCPU || name == corev1.ResourceMemory || name == corev1.ResourceEphemeralStorage:
			case !ExtendedResource(string(name)):
				errs = append(errs, field.Forbidden(key, "holon places pods by cpu, memory and devices, whose names are like nvidia.com/gpu"))
			case q.CmpInt64(DeviceWishesMax) > 0 || q.CmpInt64(q.Value()) != 0:
				errs = append(errs, field.Invalid(key, q.String(), fmt.Sprintf("must be a whole number, at most %d", DeviceWishesMax)))
			case !limited:
				errs = append(errs, field.Required(at.Child("limits").Key(string(name)), "Limit must be set for non overcommitable resources"))
			case q.Cmp(limit) < 0:
				errs = append(errs, field.Invalid(key, q.String(), "must be equal to "+string(name)+" limit of "+limit.String()))
			}
		}
	}
	return errs
}
