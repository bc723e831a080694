package manifests

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/mergepatch"
	"sigs.k8s.io/yaml"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
)

// editRoundsMax bounds how often the editor is opened: it may be a script that never gets it right.
const editRoundsMax = 20

// editNote is the first line of the file. An error replaces it, so its line numbers stay true.
var editNote = regexp.MustCompile(`\A# holon: .*\n`)

func NewEditCommand(a *client.App) *cobra.Command {
	return &cobra.Command{
		Use:   "edit KIND/NAME",
		Short: "Edit an object in your editor",
		Long: `Open an object in $KUBE_EDITOR, $VISUAL, $EDITOR or vi, and save the fields that
you change. If the result is invalid, the editor opens again with the reason. If
somebody changed the same field meanwhile, nothing is saved and your file is
kept.`,
		Example:           "  holon edit deploy/web\n  EDITOR=nano holon edit configmap settings",
		Args:              client.OneTargetArg,
		ValidArgsFunction: a.CompleteTargets,
		RunE:              func(cmd *cobra.Command, args []string) error { return edit(cmd.Context(), a, args) },
	}
}

func edit(ctx context.Context, a *client.App, args []string) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	r, name, err := c.FindOne(ctx, args)
	if err != nil {
		return err
	}
	item := client.Item{Resource: r}
	if item.Object, err = typed.Object(ctx, c, r.Path(c.NamespaceOf(r), name)); err != nil {
		return err
	}
	original, err := yaml.Marshal(writtenFields(item.Object).Object)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp("", "holon-edit-*.yaml")
	if err != nil {
		return err
	}
	f.Close()
	saved, err := editUntilValid(ctx, a, c, item, f.Name(), string(original))
	if text, readErr := readEdit(f.Name()); err != nil && readErr == nil && text != string(original) {
		a.PrintError(fmt.Sprintf("%s; your changes are in %s", client.ErrorText(err), f.Name()))
		return term.ErrPrinted
	}
	os.Remove(f.Name())
	switch {
	case err != nil:
		return err
	case !saved:
		term.Fprintf(a.Err, "Edit cancelled, no changes made.\n")
		return nil
	}
	return cli.Report(a, "", r, item.Object, "edited")
}

func editUntilValid(ctx context.Context, a *client.App, c *client.Client, item client.Item, file, text string) (saved bool, refusal error) {
	note := "save and quit to apply your changes; an empty file cancels"
	for range editRoundsMax {
		edited, err := runEditor(a, file, "# holon: "+note+"\n"+text)
		if err != nil || edited == text {
			return false, cmp.Or(err, refusal)
		}
		saved, refusal = saveEdit(ctx, c, item, file)
		if !apierrors.IsInvalid(refusal) && !apierrors.IsBadRequest(refusal) {
			return saved, refusal
		}
		text, note = edited, "NOT SAVED: "+strings.Join(strings.Fields(refusal.Error()), " ")
	}
	return false, refusal
}

func runEditor(a *client.App, file, text string) (string, error) {
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return "", err
	}
	editor := cmp.Or(os.Getenv("KUBE_EDITOR"), os.Getenv("VISUAL"), os.Getenv("EDITOR"), "vi")
	cmd := exec.Command("sh", "-c", editor+` "$1"`, "sh", file) // through a shell, as git does: it may have arguments
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.In, os.Stdout, term.Exact(a.Err)
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("the editor %q failed (%v); set $EDITOR to choose another", editor, err)
	}
	return readEdit(file)
}

func readEdit(file string) (string, error) {
	text, err := os.ReadFile(file)
	return string(editNote.ReplaceAll(text, nil)), err
}

// saveEdit sends what the file changes. What another round in the editor can mend is a bad request.
func saveEdit(ctx context.Context, c *client.Client, item client.Item, file string) (saved bool, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return false, err
	}
	docs, err := parseManifest(filepath.Base(file), text)
	if err != nil {
		return false, apierrors.NewBadRequest(err.Error())
	}
	if len(docs) == 0 {
		return false, nil
	}
	before, after := item.Object, docs[0].object
	if len(docs) > 1 || after.GroupVersionKind() != before.GroupVersionKind() ||
		after.GetName() != before.GetName() || after.GetNamespace() != before.GetNamespace() {
		return false, apierrors.NewBadRequest("the file must contain one object, with the same apiVersion, kind, name and namespace")
	}
	patch, err := changedFields(before, after)
	if err != nil || len(patch) == 0 {
		return false, err
	}
	for range client.MaxConflictRetries {
		if err = patchUnlessChanged(ctx, c, item, patch); !apierrors.IsConflict(err) {
			break
		}
	}
	return err == nil, err
}

// patchUnlessChanged sends a merge patch, unless others have changed its fields since item was read.
func patchUnlessChanged(ctx context.Context, c *client.Client, item client.Item, patch map[string]any) error {
	current, err := typed.Object(ctx, c, item.Path())
	if err != nil {
		return err
	}
	theirs, err := changedFields(item.Object, current)
	if err != nil {
		return err
	}
	if clash, err := mergepatch.HasConflicts(patch, theirs); err != nil || clash {
		return cmp.Or(err, errors.New("somebody changed the same field meanwhile, so nothing was saved; edit the object again"))
	}
	(&unstructured.Unstructured{Object: patch}).SetResourceVersion(current.GetResourceVersion())
	body, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	_, err = c.Do(ctx, client.Request{
		Method: http.MethodPatch, Path: item.Path(), ContentType: string(types.MergePatchType), Body: body,
		Query: url.Values{"fieldManager": {"kubectl-edit"}, "fieldValidation": {"Strict"}},
	})
	return err
}

// changedFields is the merge patch from one object to another.
func changedFields(before, after *unstructured.Unstructured) (patch map[string]any, err error) {
	from, err := writtenFields(before).MarshalJSON()
	if err != nil {
		return nil, err
	}
	to, err := writtenFields(after).MarshalJSON()
	if err != nil {
		return nil, err
	}
	data, err := jsonpatch.CreateMergePatch(from, to)
	if err == nil {
		err = utiljson.Unmarshal(data, &patch)
	}
	return patch, err
}

// writtenFields is a copy of an object without the fields that the node maintains.
func writtenFields(o *unstructured.Unstructured) *unstructured.Unstructured {
	o = o.DeepCopy()
	delete(o.Object, "status")
	for _, field := range []string{"managedFields", "resourceVersion", "generation", "uid", "creationTimestamp"} {
		unstructured.RemoveNestedField(o.Object, "metadata", field)
	}
	return o
}
