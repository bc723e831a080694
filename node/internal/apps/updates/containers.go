package updates

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/internal/apps/members"
	"holon/node/internal/kube/updaterecord"
	"holon/node/internal/shell/object"
	"holon/runtime"
)

// container is one of a workload's template, during a check.
type container struct {
	holonv1.ContainerImage
	names     []string // all by which --image finds it
	secrets   []string
	neverPull bool
	instances []instance
	wanted    string // by --image
}

// instance is a container on a node.
type instance struct{ node, id string }

func containersOf(s *cache.State, app *members.App) (all []*container) {
	for i := range app.Workloads {
		w := &app.Workloads[i]
		spec := &w.Template.Spec
		for _, c := range slices.Concat(spec.InitContainers, spec.Containers) {
			next := &container{secrets: secretsOf(s, w), neverPull: c.ImagePullPolicy == corev1.PullNever, instances: instancesOf(w, &c)}
			next.ContainerImage = holonv1.ContainerImage{
				Workload: holonv1.AppWorkload{Kind: w.Kind, Name: w.Name}, Container: c.Name, Image: c.Image, Fixed: whyFixed(w), Source: sourceOf(s, w),
			}
			switch service := w.Labels[defaults.ServiceLabel]; {
			case service != "" && c.Name == w.Name:
				next.names = []string{service, w.Name}
			case service != "": // a service that shares the pod of another
				next.names = []string{c.Name}
			case len(spec.Containers) == 1 && c.Name == spec.Containers[0].Name:
				next.names = []string{w.Name}
			}
			next.names = append(next.names, w.Name+"/"+c.Name, w.Ref()+"/"+c.Name)
			next.Name, all = next.names[0], append(all, next)
		}
	}
	return all
}

// instancesOf leaves out the pods of an earlier revision.
func instancesOf(w *members.Workload, c *corev1.Container) (all []instance) {
	for _, p := range w.Pods {
		same := slices.ContainsFunc(slices.Concat(p.Spec.InitContainers, p.Spec.Containers), func(o corev1.Container) bool {
			return o.Name == c.Name && o.Image == c.Image
		})
		for _, status := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			if _, id, made := strings.Cut(status.ContainerID, "://"); same && made && status.Name == c.Name {
				all = append(all, instance{p.Spec.NodeName, id})
			}
		}
	}
	return all
}

// secretsOf names the pull secrets of a workload's pods: their own, or else their ServiceAccount's.
func secretsOf(s *cache.State, w *members.Workload) []string {
	return pullSecrets(s, w.Namespace, w.Template.Spec.ServiceAccountName, namesOf(w.Template.Spec.ImagePullSecrets))
}

// pullSecrets are a pod's own, or else those of its ServiceAccount.
func pullSecrets(s *cache.State, namespace, account string, own []string) []string {
	typed, err := object.Find[corev1.ServiceAccount](s, cache.Key{Resource: state.ServiceAccounts, Namespace: namespace, Name: cmp.Or(account, "default")})
	if len(own) > 0 || err != nil || typed == nil {
		return own
	}
	return namesOf(typed.ImagePullSecrets)
}

func namesOf(refs []corev1.LocalObjectReference) (names []string) {
	for _, ref := range refs {
		names = append(names, ref.Name)
	}
	return names
}

func whyFixed(w *members.Workload) string {
	o := &unstructured.Unstructured{Object: w.Value()}
	paused, _, _ := unstructured.NestedBool(o.Object, "spec", "paused")
	strategy, _, _ := unstructured.NestedString(o.Object, "spec", "updateStrategy", "type")
	switch owner := metav1.GetControllerOf(o); {
	case owner != nil:
		return fmt.Sprintf("%s belongs to the %s %s; change the image there", w.Ref(), owner.Kind, owner.Name)
	case updaterecord.Resources[w.Kind] == "":
		return fmt.Sprintf("%s is a %s, which is not run again; change the image in its file", w.Title(), w.Kind)
	case paused:
		return fmt.Sprintf("%s is paused; 'holon rollout resume' ends that", w.Ref())
	case strategy == "OnDelete":
		return fmt.Sprintf("%s has the strategy OnDelete, so it would keep its pods; use 'holon set image'", w.Ref())
	}
	return ""
}

// sourceOf names the repository that a workload comes from, unless nobody follows that now.
func sourceOf(s *cache.State, w *members.Workload) string {
	mark := w.Labels[state.GitLabel]
	if mark == "" {
		return ""
	}
	for _, o := range s.List(state.GitSources, "") {
		value := o.Value()
		suspended, _, _ := unstructured.NestedBool(value, "spec", "suspend")
		if !suspended && mark == state.GitMark(cache.UIDOf(value), w.Resource, w.Namespace, w.Name) {
			return o.Namespace + "/" + o.Name
		}
	}
	return ""
}

// want gives containers the images that a user has named for them.
func want(all []*container, images map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(images)) {
		found := slices.DeleteFunc(slices.Clone(all), func(c *container) bool { return !slices.Contains(c.names, name) })
		if len(found) != 1 {
			var names []string
			for _, c := range all {
				if len(found) == 0 {
					names = append(names, c.Name)
				} else if slices.Contains(found, c) {
					names = append(names, c.names[len(c.names)-1])
				}
			}
			return fmt.Errorf("--image %s: name one of %s", name, strings.Join(names, ", "))
		}
		if _, err := runtime.ParseImageName(images[name]); err != nil {
			return fmt.Errorf("--image %s: %w", name, err)
		} else if found[0].wanted != "" {
			return fmt.Errorf("--image names %s twice", found[0].Name)
		}
		found[0].wanted = images[name]
	}
	return nil
}
