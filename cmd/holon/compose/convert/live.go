package convert

import (
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Live are objects that the cluster has, workloads first.
type Live []*unstructured.Unstructured

func (l Live) where(keep func(*unstructured.Unstructured) bool) Live {
	return slices.DeleteFunc(slices.Clone(l), func(o *unstructured.Unstructured) bool { return !keep(o) })
}

// Labelled selects the objects of a project or of a service.
func (l Live) Labelled(label, name string) Live {
	return l.where(func(o *unstructured.Unstructured) bool { return o.GetLabels()[label] == LabelValue(name) })
}

// Node is the node that the objects were placed for; empty if they do not say.
func (l Live) Node() string {
	for _, o := range l {
		if node := o.GetAnnotations()[NodeAnnotation]; node != "" {
			return node
		}
	}
	return ""
}

// Built lists by service the images in use that were built for a project.
func (l Live) Built(project *types.Project) map[string]string {
	built := map[string]string{}
	for _, o := range l {
		containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
		for _, c := range containers {
			fields, _ := c.(map[string]any)
			image, _ := fields["image"].(string)
			for name := range project.Services {
				if strings.HasPrefix(image, BuiltImage(project.Name, name)+":") && (built[name] == "" || o.GetName() == Name(name)) {
					built[name] = image
				}
			}
		}
	}
	return built
}

// Orphans selects the objects of services that the file no longer has, in any profile. Claims belong to no service.
func (l Live) Orphans(project *types.Project) Live {
	known := []string{""}
	for name := range project.AllServices() {
		known = append(known, LabelValue(name))
	}
	return l.where(func(o *unstructured.Unstructured) bool { return !slices.Contains(known, o.GetLabels()[ServiceLabel]) })
}

// NotExternal drops the claims that the project once made, and that its file now calls external.
func (l Live) NotExternal(project *types.Project) Live {
	var external []string
	for _, volume := range project.Volumes {
		if volume.External {
			external = append(external, claimName(project, volume.Name))
		}
	}
	return l.where(func(o *unstructured.Unstructured) bool { return !slices.Contains(external, o.GetName()) })
}

// Replaced selects the workloads that must go before a service is applied: one of another kind, or a Job that is to run again.
func (l Live) Replaced(s *Service) Live {
	return l.Labelled(ServiceLabel, s.Name).where(func(o *unstructured.Unstructured) bool {
		if o.GetKind() != s.Workload.GetKind() {
			return revision(o) != ""
		}
		_, failed := conditionOf(o, "Failed")
		return o.GetKind() == "Job" && (failed || revision(o) != revision(s.Workload))
	})
}

// Unused selects what earlier versions of the plan's services needed, and this one does not.
func (l Live) Unused(plan *Plan) (unused Live) {
	wanted := plan.Objects()
	for _, s := range plan.Services {
		unused = append(unused, l.Labelled(ServiceLabel, s.Name)...)
	}
	return unused.where(func(o *unstructured.Unstructured) bool { return Find(wanted, o) == nil })
}
