package nodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/core"
)

// drainOptions are the flags of drain.
type drainOptions struct {
	timeout time.Duration
	dryRun  bool
	wait    bool
	output  string
	move    volume.MoveChoice
}

func NewDrainCommand(a *client.App) *cobra.Command {
	var o drainOptions
	c := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move the pods of a node to other nodes",
		Long: `Cordon a node and move its pods to other nodes. Each pod keeps running until its
replacement is ready. Without --output one line is printed for each pod.

The drain is recorded in the Node object. So you can ask any node for it, even
if the drained one is unreachable, and it stays in effect until
'holon uncordon', even if this command is interrupted.

Some pods stay. Bare Pods and Deployments annotated holon.dev/stand-in: never
must not run twice, and other pods may fit on no other node. When only such pods
are left, the command lists them with the reason and fails.

Pods of a StatefulSet must not run twice either, but they do move: each one
stops first and then starts elsewhere, one pod of a set at a time. Pods of
DaemonSets belong to the node; they stay and are not waited for.

Pods with a claim stay where its data is. With --move-volumes the data moves too,
one claim after the other, as with 'holon volume move'; --timeout begins after
that. On a terminal you are asked whether it should. Copies of replicated volumes
stay on the node.

PodDisruptionBudgets are not checked, because no other healthy pod stops before
its replacement is ready.`,
		Example: `  holon drain n2 && ssh n2 reboot
  holon drain n2 --timeout 30m
  holon drain n2 --move-volumes
  holon drain n2 --dry-run        # list the pods on n2
  holon uncordon n2`,
		Args: term.Args(1, 1, "the name of a node"), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error { return drainNodes(cmd.Context(), a, args, o) },
	}
	c.Flags().DurationVar(&o.timeout, "timeout", 5*time.Minute, "how long to wait; the drain goes on after that; 0: no limit")
	c.Flags().BoolVar(&o.dryRun, "dry-run", false, "only list the pods that run on the node")
	c.Flags().BoolVar(&o.wait, "wait", false, "wait until the timeout even if no pod can move")
	o.move.AddFlag(c)
	term.AddOutputFlag(c, &o.output, "json", "yaml")
	return c
}

// drainReport is what drain prints with -o.
type drainReport struct {
	Node  string      `json:"node"`
	Moved []drainMove `json:"moved"`
	Left  []drainLeft `json:"left"`
	// Volumes are the moves of --move-volumes.
	Volumes []holonv1.VolumeMove `json:"volumes,omitempty"`
}

type drainMove struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	To        string `json:"to,omitempty"` // empty: it ended, and nothing took its place
	As        string `json:"as,omitempty"` // the pod there
}

type drainLeft struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Why       string `json:"why,omitempty"`
}

func drainNodes(ctx context.Context, a *client.App, args []string, o drainOptions) error {
	c, err := a.Connect()
	if err != nil {
		return err
	}
	var s cli.Selection
	found, missing, err := s.Pick(ctx, c, nodeTargets(args))
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return cli.ReportMissing(a, missing)
	}
	volumes, err := o.move.Claims(ctx, a, c, found[0].Object.GetName(), !o.dryRun && o.output == "")
	if err != nil {
		return err
	}
	d := newDrain(a, found[0].Object.GetName(), o)
	defer func() { d.progress.Stop() }()
	pods, _, err := listPods(ctx, c)
	if err != nil {
		return err
	}
	d.look(pods)
	if o.dryRun {
		d.progress.Stop()
		if len(volumes) > 0 {
			d.say("%s has the data of %s (dry run)", d.report.Node, volume.ClaimsText(volumes))
		}
		return d.finish(ctx, c, "")
	}
	if err := d.cordon(ctx, c, found[0]); err != nil {
		return err
	}
	unmoved := d.moveVolumes(ctx, c, volumes)
	gaveUp, err := d.empty(ctx, c)
	if err != nil {
		return err
	}
	d.progress.Stop()
	return errors.Join(unmoved, d.finish(ctx, c, gaveUp))
}

// cordon writes the wish that the node be empty.
func (d *drain) cordon(ctx context.Context, c *client.Client, node client.Item) error {
	patch := map[string]any{
		"spec":     map[string]any{"unschedulable": true},
		"metadata": map[string]any{"annotations": map[string]any{state.DrainAnnotation: "true"}},
	}
	if err := typed.Patch(ctx, c, node.Path(), patch); err != nil {
		return err
	}
	d.say("node/%s cordoned", d.report.Node)
	return nil
}

func (d *drain) moveVolumes(ctx context.Context, c *client.Client, volumes []holonv1.VolumeInfo) error {
	if len(volumes) == 0 {
		return nil
	}
	d.progress.Stop() // moves show their own
	defer func() { d.progress = d.a.StartProgress("waiting for the pods on %s", d.report.Node) }()
	return volume.MoveAll(ctx, d.a, c, volumes, func(m holonv1.VolumeMove) {
		d.report.Volumes = append(d.report.Volumes, m)
		d.say("%s", volume.MovedText(m))
	})
}

// empty waits until nothing is left, or says why it gave up.
func (d *drain) empty(ctx context.Context, c *client.Client) (gaveUp string, err error) {
	waiting, cancel := client.WithTimeout(ctx, d.timeout)
	defer cancel()
	both, following := errgroup.WithContext(waiting)
	both.Go(func() error {
		defer cancel()
		return followPods(following, c, d.look)
	})
	if !d.wait {
		both.Go(func() error { return d.awaitStuck(following, c) })
	}
	switch err := both.Wait(); {
	case err == nil || ctx.Err() != nil:
		return "", err
	case len(d.left) == 0 && errors.Is(err, errStuck): // the last one went at that moment
		return "", nil
	case errors.Is(err, errStuck):
		return "that cannot move now", nil
	case errors.Is(waiting.Err(), context.DeadlineExceeded):
		return fmt.Sprintf("after %v", d.timeout), nil
	default:
		return "", err
	}
}

// finish says what is left and why, or that nothing is.
func (d *drain) finish(ctx context.Context, c *client.Client, gaveUp string) error {
	for _, key := range slices.Sorted(maps.Keys(d.left)) {
		p := d.left[key]
		left := drainLeft{Namespace: p.namespace, Pod: p.name}
		if d.dryRun {
			d.say("pod/%s runs on %s (dry run)", p.name, p.node)
		} else {
			left.Why = whyStays(ctx, c, p)
			d.a.PrintError(fmt.Sprintf("pod/%s stays: %s", p.name, left.Why))
		}
		d.report.Left = append(d.report.Left, left)
	}
	if d.output != "" {
		if err := term.Print(d.a.Out, d.output, d.report); err != nil {
			return err
		}
	}
	if gaveUp != "" {
		return fmt.Errorf("%s left on %s %s; the drain goes on and they move as soon as they can: to wait, run 'holon drain "+
			"%s --wait'; to cancel, run 'holon uncordon %s'",
			term.Plural(len(d.left), "pod"), d.report.Node, gaveUp, d.report.Node, d.report.Node)
	}
	if !d.dryRun {
		d.say("node/%s drained", d.report.Node)
		d.warnOfCopies(ctx, c)
	}
	return nil
}

// warnOfCopies names the copies that stay on the node, since a drain is mostly followed by switching it off.
func (d *drain) warnOfCopies(ctx context.Context, c *client.Client) {
	list, _ := c.Volumes(ctx) // not every user who may drain may list them
	if copies := volume.InState(&list, d.report.Node, core.VolumeCopy); len(copies) > 0 {
		d.a.Warn(fmt.Sprintf("%s keeps its copy of %s; while it is off, there is one copy fewer", d.report.Node, volume.ClaimsText(copies)))
	}
}

// whyStays is what the node that is asked says of the slot of a pod.
func whyStays(ctx context.Context, c *client.Client, p drainPod) string {
	slot, err := slotOf(ctx, c, p)
	if err != nil {
		return client.ErrorText(err)
	}
	return strings.Join(slot.Reasons, "; ")
}

// drain follows how a node gets empty.
type drain struct {
	drainOptions
	a        *client.App
	report   drainReport
	left     map[string]drainPod        // what still runs there
	idle     atomic.Pointer[[]drainPod] // idlePods of the last look
	progress *term.Progress
}

func newDrain(a *client.App, node string, o drainOptions) *drain {
	return &drain{
		drainOptions: o, a: a, progress: a.StartProgress("listing the pods on %s", node),
		report: drainReport{Node: node, Moved: []drainMove{}, Left: []drainLeft{}},
	}
}

// say is for people: with -o all is printed as a whole in the end.
func (d *drain) say(format string, args ...any) {
	if d.output == "" {
		term.Fprintf(d.a.Out, format+"\n", args...)
	}
}

// look compares with what was there before, and reports whether nothing is left.
func (d *drain) look(pods map[string]drainPod) bool {
	left := map[string]drainPod{}
	for key, p := range pods {
		if p.node != d.report.Node || p.done {
			continue
		}
		if next, _ := successor(pods, p); !p.lost || !next.ready {
			left[key] = p
		}
	}
	for _, key := range slices.Sorted(maps.Keys(d.left)) {
		if _, there := left[key]; !there {
			to, _ := successor(pods, d.left[key])
			d.moved(d.left[key], to)
		}
	}
	d.left = left
	d.idle.Store(new(idlePods(pods, left)))
	d.progress.Update("%s left on %s", term.Plural(len(left), "pod"), d.report.Node)
	return len(left) == 0
}

func (d *drain) moved(from, to drainPod) {
	move := drainMove{Namespace: from.namespace, Pod: from.name, To: to.node, As: to.name}
	d.report.Moved = append(d.report.Moved, move)
	switch {
	case to.name == "":
		d.say("pod/%s is gone", from.name)
	case to.name == from.name:
		d.say("pod/%s moved to %s", from.name, to.node)
	default:
		d.say("pod/%s moved to %s as %s", from.name, to.node, to.name)
	}
}
