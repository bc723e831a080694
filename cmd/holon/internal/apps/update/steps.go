package update

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/internal/typed"
	"holon/node/api/holonv1"
)

// A step gives one container another image.
type step struct {
	holonv1.ContainerImage
	target  string
	object  *unstructured.Unstructured // its workload
	fetched holonv1.ImageFetched
}

func (t *step) project() string { return t.object.GetLabels()[convert.ProjectLabel] }

func resourceOf(w holonv1.AppWorkload) client.Resource {
	return client.MustResource(strings.ToLower(w.Kind))
}

func refOf(w holonv1.AppWorkload) string { return strings.ToLower(w.Kind) + "/" + w.Name }

func (s *session) pathOf(w holonv1.AppWorkload) string {
	return resourceOf(w).Path(s.app.Namespace, w.Name)
}

func (s *session) get(ctx context.Context, w holonv1.AppWorkload) (*unstructured.Unstructured, error) {
	return typed.Object(ctx, s.client, s.pathOf(w))
}

// workloadsOf lists each once.
func workloadsOf(steps []*step) (all []holonv1.AppWorkload) {
	for _, t := range steps {
		if !slices.Contains(all, t.Workload) {
			all = append(all, t.Workload)
		}
	}
	return all
}

// vet fails for a step that would be refused or undone, or would lose data.
func (s *session) vet(ctx context.Context, steps []*step) (err error) {
	for _, t := range steps {
		if namespace, name, followed := strings.Cut(t.Source, "/"); followed {
			return fmt.Errorf("the cluster follows a repository for %s, which would undo this; give it the image %s there, or first run: "+
				"holon follow suspend %s -n %s", t.Name, t.target, name, namespace)
		} else if t.Fixed != "" {
			return errors.New(t.Fixed)
		}
		if t.object, err = s.get(ctx, t.Workload); err != nil {
			return err
		}
		if paths, _ := convert.Loose(t.object); len(paths) > 0 {
			return fmt.Errorf("a new container of %s would lose what this one has in %s; 'holon compose up' says how to keep that",
				t.Name, strings.Join(paths, ", "))
		}
	}
	return s.patch(ctx, steps, true)
}

// setImages changes the workloads.
func (s *session) setImages(ctx context.Context, steps []*step, back bool) error {
	if err := s.pin(ctx, steps, back); err != nil {
		return err
	}
	return s.patch(ctx, steps, false)
}

func (s *session) patch(ctx context.Context, steps []*step, dryRun bool) error {
	for _, w := range workloadsOf(steps) {
		var patch []map[string]any
		for _, t := range steps {
			if t.Workload == w {
				patch = append(patch, t.patch()...)
			}
		}
		if err := typed.Patch(ctx, s.client, s.pathOf(w), patch, typed.As(types.JSONPatchType), typed.DryRun(dryRun)); err != nil {
			return fmt.Errorf("cannot change %s: %w", refOf(w), err)
		}
	}
	return nil
}

// patch fails at the node if somebody else has changed the container's image meanwhile.
func (t *step) patch() []map[string]any {
	at, c := containerIn(t.object, t.Container)
	return []map[string]any{
		{"op": "test", "path": at + "/name", "value": t.Container},
		{"op": "test", "path": at + "/image", "value": t.Image},
		{"op": "add", "path": at + "/image", "value": t.target},
		{"op": "add", "path": at + "/imagePullPolicy", "value": convert.PinnedPolicy(c.ImagePullPolicy)},
	}
}

// containerIn finds a container of a workload, and its JSON pointer. Both are empty if there is none.
func containerIn(workload *unstructured.Unstructured, name string) (string, corev1.Container) {
	path := "spec/template/spec"
	if workload.GetKind() == "CronJob" {
		path = "spec/jobTemplate/" + path
	}
	var spec corev1.PodSpec
	fields, _, _ := unstructured.NestedMap(workload.Object, strings.Split(path, "/")...)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &spec) // it has passed validation
	for field, list := range map[string][]corev1.Container{"containers": spec.Containers, "initContainers": spec.InitContainers} {
		if i := slices.IndexFunc(list, func(c corev1.Container) bool { return c.Name == name }); i >= 0 {
			return fmt.Sprintf("/%s/%s/%d", path, field, i), list[i]
		}
	}
	return "", corev1.Container{}
}

// unmounted lists the VOLUMEs that only the new image of a Compose service has. `compose up` would give them claims.
func (t *step) unmounted(old []string) (paths []string) {
	_, c := containerIn(t.object, t.Container)
	for _, volume := range t.fetched.Volumes {
		covered := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool {
			return strings.HasPrefix(path.Join("/", volume)+"/", path.Clean(m.MountPath)+"/")
		})
		if !covered && !slices.Contains(old, volume) && t.project() != "" {
			paths = append(paths, volume)
		}
	}
	return paths
}

// warnOfFiles says what would undo the change of workloads that are not Compose's.
func (s *session) warnOfFiles(steps []*step) {
	var images []string
	for _, t := range steps {
		if t.project() == "" {
			images = append(images, "\n  "+t.Name+": "+t.target)
		}
	}
	if len(images) > 0 && s.app.Kind == holonv1.HelmRelease {
		s.printf("The next 'helm upgrade' sets the chart's images again. To keep these, put them into its values:%s", strings.Join(images, ""))
	} else if len(images) > 0 {
		s.printf("The next 'holon apply' sets the manifest's images again. To keep these, put them there:%s", strings.Join(images, ""))
	}
}
