package workloads

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
)

func NewSetCommand(a *client.App) *cobra.Command {
	var s cli.Selection
	var output string
	image := &cobra.Command{
		Use:   "image KIND/NAME CONTAINER=IMAGE...",
		Short: "Change the image of containers",
		Example: `  holon set image deploy/web web=shop:2
  holon set image deploy -l app=shop '*=shop:2'   # of all containers`,
		ValidArgsFunction: a.CompleteTargets,
		RunE:              func(cmd *cobra.Command, args []string) error { return setImage(cmd.Context(), a, s, args, output) },
	}
	s.AddFlags(image)
	term.AddOutputFlag(image, &output, "name", "json", "yaml")
	return term.GroupCommand("set", "Change the image of a workload", "", "  holon set image deploy/web web=shop:2", image)
}

func setImage(ctx context.Context, a *client.App, s cli.Selection, args []string, output string) error {
	var targets []string
	images := map[string]string{}
	for _, arg := range args {
		switch container, image, ok := strings.Cut(arg, "="); {
		case !ok:
			targets = append(targets, arg)
		case container == "" || image == "":
			return term.Usagef("%q is not CONTAINER=IMAGE", arg)
		default:
			images[container] = image
		}
	}
	if len(images) == 0 {
		return term.Usagef("expected KIND/NAME CONTAINER=IMAGE, such as deploy/web web=shop:2")
	}
	c, err := a.Connect()
	if err != nil {
		return err
	}
	found, missing, err := s.Pick(ctx, c, targets)
	if err != nil {
		return err
	}
	if len(found)+len(missing) == 0 {
		cli.PrintNothingFound(a, c, nil)
	}
	patches := make([][]patchStep, len(found))
	for i, p := range found { // first, so that a wrong name changes nothing
		if patches[i], err = imagePatch(p, images); err != nil {
			return err
		}
	}
	for i, p := range found {
		if len(patches[i]) == 0 {
			err = cli.Report(a, output, p.Resource, p.Object, "unchanged")
		} else {
			err = cli.PatchOne(ctx, a, c, p, types.JSONPatchType, patches[i], output, "image updated")
		}
		if err != nil {
			return err
		}
	}
	return cli.ReportMissing(a, missing)
}

// patchStep is one operation of a JSON patch.
type patchStep struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value string `json:"value"`
}

// imagePatch sets images by container name, or "*". It fails if the containers were reordered meanwhile.
func imagePatch(p client.Item, images map[string]string) (patch []patchStep, err error) {
	spec := "spec/template/spec"
	switch p.Kind {
	case "Pod":
		spec = "spec"
	case "CronJob":
		spec = "spec/jobTemplate/" + spec
	}
	var names []string
	for _, list := range []string{spec + "/containers", spec + "/initContainers"} {
		containers, _, _ := unstructured.NestedSlice(p.Object.Object, strings.Split(list, "/")...)
		for i, item := range containers {
			container, _ := item.(map[string]any)
			name, _ := container["name"].(string)
			names = append(names, name)
			if image := cmp.Or(images[name], images["*"]); image != "" && image != container["image"] {
				at := fmt.Sprintf("/%s/%d", list, i)
				patch = append(patch, patchStep{"test", at + "/name", name}, patchStep{"add", at + "/image", image})
			}
		}
	}
	if len(names) == 0 {
		return nil, term.Usagef("%s have no containers", p.Plural)
	}
	for _, name := range slices.Sorted(maps.Keys(images)) {
		if name != "*" && !slices.Contains(names, name) {
			return nil, fmt.Errorf("%s has no container %q; it has %s", p.Name(p.Object.GetName()), name, strings.Join(names, ", "))
		}
	}
	return patch, nil
}
