package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/putback"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
)

// recoverObjects brings back a namespace or a cluster. A node makes the plan, and the writes are the user's own.
func (a *app) recoverObjects(ctx context.Context, c *client.Client, what restored, o recoverOptions) error {
	request := holonv1.RecoveryRequest{BackupChoice: o.choice, Namespace: what.namespace, Nodes: o.nodes, Replace: o.replace, AllowEmpty: o.allowEmpty}
	if what.url != "" {
		access, err := o.place.Open(ctx, a.App, c, what.url)
		if err != nil {
			return err
		}
		request.Access = &access
	}
	plan, err := a.fetchPlan(ctx, c, request)
	if err != nil {
		return err
	}
	changes := a.showPlan(plan, o.dryRun)
	if err := prepareClaims(ctx, c, plan.Steps, o); err != nil || o.dryRun {
		return err
	}
	if changes {
		if err := a.ask(ctx, o, "Restore this?"); err != nil {
			return err
		}
	}
	for _, node := range slices.Sorted(maps.Keys(plan.Labels)) {
		if err := typed.Patch(ctx, c, client.MustResource("nodes").Path("", node), map[string]any{"metadata": map[string]any{"labels": plan.Labels[node]}}); err != nil {
			return fmt.Errorf("node %s did not get its labels: %w", node, err)
		}
	}
	volumes, failed, err := a.takeSteps(ctx, c, plan.Steps, o)
	if err != nil {
		return err
	}
	if err := a.resumeBackups(ctx, c, plan.Resume, failed); err != nil {
		return err
	}
	err = a.awaitVolumes(ctx, c, volumes, o)
	if err == nil && failed > 0 {
		err = fmt.Errorf("%s could not be restored; mend what is named above, and repeat the command", term.Plural(failed, "object"))
	}
	return err
}

// prepareClaims gives new claims the class that was asked for. It checks all that are restored in place before the first one's pods stop.
func prepareClaims(ctx context.Context, c *client.Client, steps []holonv1.RecoveryStep, o recoverOptions) error {
	for _, step := range steps {
		switch u := (unstructured.Unstructured{Object: step.Object}); {
		case step.Refill:
			var claim corev1.PersistentVolumeClaim
			claim.Namespace, claim.Name = u.GetNamespace(), u.GetName()
			if err := checkRefill(ctx, c, &claim, step.Data, o); err != nil {
				return fmt.Errorf("claim %s/%s: %w", claim.Namespace, claim.Name, err)
			}
		case step.Data != nil && step.Write:
			o.shape(step.Object)
		}
	}
	return nil
}

func (a *app) fetchPlan(ctx context.Context, c *client.Client, request holonv1.RecoveryRequest) (*holonv1.Recovery, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	wait := a.StartProgress("opening the backups")
	defer wait.Stop()
	answer, err := c.Stream(ctx, client.Request{Method: http.MethodPost, Path: holonv1.RecoveriesPath, Body: body})
	if err != nil {
		return nil, withoutBackups(c, err)
	}
	defer answer.Close()
	lines := json.NewDecoder(answer)
	lines.UseNumber() // an integer in an object must stay the same
	for {
		var line holonv1.RecoveryLine
		switch err := lines.Decode(&line); {
		case err != nil:
			return nil, fmt.Errorf("nothing was restored: %w", c.Explain(err))
		case line.Error != "":
			return nil, errors.New(line.Error)
		case line.Recovery != nil:
			return line.Recovery, nil
		}
		wait.Update("%s", line.Progress)
	}
}

// showPlan says what will happen, and reports whether that is anything.
func (a *app) showPlan(plan *holonv1.Recovery, each bool) bool {
	term.Fprintf(a.Out, "backup of cluster %s, made %s\n", plan.Cluster, shownTime(plan.Time))
	for _, from := range slices.Sorted(maps.Keys(plan.Nodes)) {
		term.Fprintf(a.Out, "node %s takes the place of %s\n", plan.Nodes[from], from)
	}
	count := map[string]int{}
	for _, step := range plan.Steps {
		u := unstructured.Unstructured{Object: step.Object}
		name := strings.TrimPrefix(u.GetNamespace()+"/"+u.GetName(), "/")
		verb := "create"
		if step.Exists && (step.Write || step.Refill) {
			verb = "overwrite"
		} else if step.Exists {
			verb = "keep"
		}
		count[verb]++
		switch {
		case step.Data != nil && verb == "keep":
			term.Fprintf(a.Out, "claim %s exists and keeps its data; --replace would restore %s\n", name, describePoint(step.Data))
		case step.Data != nil:
			term.Fprintf(a.Out, "claim %s gets %s\n", name, describePoint(step.Data))
		case each:
			term.Fprintf(a.Out, "%s %s %s (dry run)\n", verb, strings.ToLower(u.GetKind()), name)
		}
	}
	for _, note := range plan.Notes {
		a.Warn(note)
	}
	term.Fprintf(a.Out, "%s to create, %d to overwrite, %d to keep as they are\n", term.Plural(count["create"], "object"), count["overwrite"], count["keep"])
	return count["create"]+count["overwrite"] > 0
}

// takeSteps writes the objects, and returns the claims that are being filled. It goes on after a failure, unless
// pods could then start without their data.
func (a *app) takeSteps(ctx context.Context, c *client.Client, steps []holonv1.RecoveryStep, o recoverOptions) (volumes []filling, failed int, err error) {
	wait := a.StartProgress("restoring objects")
	defer wait.Stop()
	for _, step := range steps {
		u := &unstructured.Unstructured{Object: step.Object}
		name := strings.ToLower(u.GetKind()) + " " + strings.TrimPrefix(u.GetNamespace()+"/"+u.GetName(), "/")
		switch err := a.takeStep(ctx, c, step, u, o); {
		case err == nil && step.Data != nil:
			volumes = append(volumes, filling{namespace: u.GetNamespace(), name: u.GetName(), from: step.Data, inPlace: step.Refill, earlier: step.Exists && !step.Refill})
		case err == nil:
		case step.Vital || errors.Is(err, client.ErrUnreachable) || ctx.Err() != nil:
			return nil, 0, fmt.Errorf("the restore stopped at %s, and goes on from there if you repeat the command: %w", name, err)
		default:
			a.PrintError(name + ": " + client.ErrorText(err))
			failed++
		}
	}
	return volumes, failed, nil
}

func (a *app) takeStep(ctx context.Context, c *client.Client, step holonv1.RecoveryStep, u *unstructured.Unstructured, o recoverOptions) error {
	if step.Refill {
		var claim corev1.PersistentVolumeClaim
		if err := c.Get(ctx, claims.Path(u.GetNamespace(), u.GetName()), nil, &claim); err != nil {
			return err
		}
		return a.refill(ctx, c, &claim, step.Data, o)
	}
	if !step.Write {
		return nil
	}
	resource, err := c.ResourceOf(ctx, u.GetAPIVersion(), u.GetKind())
	if err != nil {
		return err
	}
	// Through JSON, because unstructured objects can be compared only if their numbers are int64.
	text, err := json.Marshal(u.Object)
	if err == nil {
		err = u.UnmarshalJSON(text)
	}
	if err == nil {
		_, err = putback.Write(ctx, c, &putback.Change{Item: client.Item{Resource: resource, Object: u}, Desired: u})
	}
	return err
}

// resumeBackups lets a restored cluster make backups of its own, once it has all its objects.
func (a *app) resumeBackups(ctx context.Context, c *client.Client, target string, failed int) error {
	if target == "" {
		return nil
	}
	if failed > 0 {
		a.Warn("the backups to " + target + " stay suspended until all objects are restored")
		return nil
	}
	if err := typed.Patch(ctx, c, client.MustResource("backuptargets").Path("", target), map[string]any{
		"metadata": map[string]any{"labels": map[string]any{holonv1.RestoringLabel: nil}}, "spec": map[string]any{"suspend": nil},
	}); err != nil {
		return fmt.Errorf("the backups to %s are still suspended; repeat the command: %w", target, err)
	}
	term.Fprintf(a.Out, "backups to %s go on, under this cluster's own ID\n", target)
	return nil
}
