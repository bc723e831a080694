package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

const (
	pollInterval = 200 * time.Millisecond
	// claimNameMax leaves room for a time in the name of a VolumeSnapshot.
	claimNameMax = 200
)

func nowCommand(a *client.App) *cobra.Command {
	var to string
	var keep bool
	c := &cobra.Command{
		Use:   "now [[NAMESPACE/]CLAIM...]",
		Short: "Make a backup, and wait for it",
		Long: `Back up the named claims, or all claims and the cluster's objects, and wait until
that is done. If you interrupt this, the backups that have begun go on.`,
		Example: "  holon backup now\n  holon backup now shop/store-db-0 --keep   # before an upgrade",
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) error {
			r := newRound(a, c)
			r.keep = keep
			if err := r.run(ctx, to, args); err != nil || r.failed == 0 {
				return err
			}
			return fmt.Errorf("%s failed", term.Plural(r.failed, "backup"))
		}),
	}
	c.Flags().StringVar(&to, "target", "", "back up only to this `TARGET` (default: all that are not stopped)")
	c.Flags().BoolVar(&keep, "keep", false, "keep each claim's backup until you delete its VolumeSnapshot")
	return c
}

// A round makes backups and reports each. One that fails is counted, and does not hold up the others.
type round struct {
	app    *client.App
	client *client.Client
	bar    *cli.Bar
	gauge  gauge
	keep   bool
	failed int

	annotations map[string]string // of its VolumeSnapshots
}

func newRound(a *client.App, c *client.Client) *round {
	return &round{app: a, client: c, bar: cli.NewBar(a.Err), gauge: gauge{client: c}}
}

func (r *round) run(ctx context.Context, to string, args []string) error {
	var named []claim
	for _, arg := range args {
		c, err := parseClaim(r.client, arg)
		if err != nil {
			return err
		}
		named = append(named, c)
	}
	found, err := findTargets(ctx, r.client, to)
	if apierrors.IsForbidden(err) && len(named) > 0 { // rights in the claim's namespace are enough
		return r.claims(ctx, to, named)
	} else if err != nil {
		return err
	}
	if to == "" {
		all := namesOf(found)
		if found = slices.DeleteFunc(found, func(t state.BackupTarget) bool { return t.Spec.Suspend }); len(found) == 0 {
			return fmt.Errorf("backups to %s are stopped; start them with 'holon backup to URL', or make one anyway with --target", all)
		}
	}
	for i := range found {
		if len(named) > 0 {
			err = r.claims(ctx, found[i].Name, named)
		} else {
			err = r.everything(ctx, found[i].Name, func(*state.BackupState) bool { return true })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// everything backs up the objects and the claims that are wanted and not excluded.
func (r *round) everything(ctx context.Context, name string, wanted func(*state.BackupState) bool) error {
	t, err := r.awaitTarget(ctx, name, func(t *state.BackupTarget) bool { return t.Status.Objects.Phase != "" })
	if err != nil {
		return err
	}
	var due []claim
	for i := range t.Status.Claims {
		if c := &t.Status.Claims[i]; c.Phase != state.BackupExcluded && wanted(&c.BackupState) {
			due = append(due, claim{c.Namespace, c.Name})
		}
	}
	asked, err := r.askAll(ctx, name, due)
	if err == nil && wanted(&t.Status.Objects) {
		err = r.objects(ctx, name)
	}
	if err != nil {
		return err
	}
	return r.awaitAll(ctx, asked)
}

func (r *round) objects(ctx context.Context, name string) error {
	defer r.bar.Clear()
	r.bar.Show("backing up the cluster's objects", 0, 0)
	annotations := map[string]any{state.BackupRequest: rand.Text()}
	if err := patchTarget(ctx, r.client, name, map[string]any{"metadata": map[string]any{"annotations": annotations}}); err != nil {
		return err
	}
	// Somebody else's later request takes the place of this one, and serves as well.
	t, err := r.awaitTarget(ctx, name, func(t *state.BackupTarget) bool {
		return t.Status.Objects.Request == t.Annotations[state.BackupRequest]
	})
	if err != nil {
		return err
	}
	if s := t.Status.Objects; s.Phase == state.BackupFailed || s.LastGood == nil {
		r.fail(claim{}, s.Message)
	} else {
		r.report(claim{}, s.LastGood)
	}
	return nil
}

func (r *round) awaitTarget(ctx context.Context, name string, done func(*state.BackupTarget) bool) (t *state.BackupTarget, err error) {
	err = typed.AwaitEvery(ctx, pollInterval, func() (bool, error) {
		t = new(state.BackupTarget)
		err := r.client.Get(ctx, targets.Path("", name), nil, t)
		return done(t), err
	})
	return t, err
}

func (r *round) claims(ctx context.Context, target string, due []claim) error {
	asked, err := r.askAll(ctx, target, due)
	if err != nil {
		return err
	}
	return r.awaitAll(ctx, asked)
}

// askAll comes before any waiting, so that the nodes work side by side.
func (r *round) askAll(ctx context.Context, target string, due []claim) (asked []request, _ error) {
	for _, c := range due {
		q, err := r.ask(ctx, target, c)
		switch {
		case errors.Is(err, client.ErrUnreachable) || ctx.Err() != nil:
			return nil, cmp.Or(ctx.Err(), err)
		case err != nil:
			r.fail(c, err.Error())
		default:
			asked = append(asked, q)
		}
	}
	return asked, nil
}

func (r *round) awaitAll(ctx context.Context, asked []request) error {
	for i, q := range asked {
		if err := r.await(ctx, q, fmt.Sprintf("%s (%d of %d)", q.claim, i+1, len(asked))); err != nil {
			return err
		}
	}
	return nil
}

// A request is a VolumeSnapshot that was created.
type request struct {
	claim      claim
	node, path string
}

func (r *round) ask(ctx context.Context, target string, c claim) (request, error) {
	var pvc corev1.PersistentVolumeClaim
	if err := r.client.Get(ctx, claims.Path(c.namespace, c.name), nil, &pvc); err != nil {
		return request{}, err
	}
	switch pvc.Status.Phase {
	case corev1.ClaimPending:
		return request{}, errors.New("it has no data yet")
	case corev1.ClaimLost:
		return request{}, errors.New("its data is missing; see 'holon status'")
	}
	if onNFS(ctx, r.client, &pvc) {
		return request{}, errors.New("its data is on an NFS server, which holon does not back up; do that on the server")
	}
	s := state.VolumeSnapshot{Spec: state.VolumeSnapshotSpec{Source: state.VolumeSnapshotSource{Claim: c.name}, Class: target}}
	s.APIVersion, s.Kind, s.Annotations = snapshots.APIVersion(), snapshots.Kind, r.annotations
	s.Name = strings.TrimRight(c.name[:min(len(c.name), claimNameMax)], ".-") + time.Now().UTC().Format("-20060102-1504-") + strings.ToLower(rand.Text()[:4])
	if !r.keep {
		s.Labels = map[string]string{state.BackupExpires: "true"}
	}
	err := r.client.Post(ctx, snapshots.Path(c.namespace, ""), &s, &s)
	return request{c, state.DataNode(pvc.Annotations), snapshots.Path(c.namespace, s.Name)}, err
}

func onNFS(ctx context.Context, c *client.Client, pvc *corev1.PersistentVolumeClaim) bool {
	var pv corev1.PersistentVolume // if it cannot be read, the VolumeSnapshot says what it waits for
	return state.DataNode(pvc.Annotations) == "" && c.Get(ctx, client.MustResource("persistentvolumes").Path("", pvc.Spec.VolumeName), nil, &pv) == nil && pv.Spec.NFS != nil
}

func (r *round) await(ctx context.Context, q request, step string) error {
	defer r.bar.Clear()
	return typed.AwaitEvery(ctx, pollInterval, func() (bool, error) {
		var s state.VolumeSnapshot
		switch err := r.client.Get(ctx, q.path, nil, &s); {
		case apierrors.IsNotFound(err):
			r.fail(q.claim, "its VolumeSnapshot was deleted")
		case err != nil:
			return true, err
		case s.Status.ReadyToUse && s.Status.Backup != nil:
			r.report(q.claim, s.Status.Backup)
		case s.Status.Error != nil: // the target's status keeps the error
			return true, r.giveUp(ctx, q, s.Status.Error.Message)
		case strings.HasPrefix(s.Status.Waiting, "there is no "): // such target or claim, which waiting will not change
			return true, r.giveUp(ctx, q, s.Status.Waiting)
		case r.outOfReach(ctx, q.node):
			r.fail(q.claim, fmt.Sprintf("its data is on %s, which is unreachable; the backup is made when that is back", q.node))
		default:
			r.show(ctx, q, step, s.Status.Waiting)
			return false, nil
		}
		return true, nil
	})
}

// giveUp also deletes the VolumeSnapshot, which stands for no backup.
func (r *round) giveUp(ctx context.Context, q request, why string) error {
	r.fail(q.claim, why)
	return typed.DeleteIfThere(ctx, r.client, q.path)
}

// show gives a terminal a bar where there is one to be had, and else says what the backup waits for.
func (r *round) show(ctx context.Context, q request, step, waiting string) {
	if term.IsTerminal(r.app.Err) {
		if label, done, total := r.gauge.read(ctx, q); total > 0 {
			r.bar.Show(label, done, total)
			return
		}
	}
	if waiting != "" {
		r.bar.Show(step+": "+waiting, 0, 0)
	}
}

// outOfReach is false for a user who may not ask.
func (r *round) outOfReach(ctx context.Context, node string) bool {
	var status holonv1.ClusterStatus
	return r.client.Get(ctx, holonv1.StatusPath, nil, &status) == nil &&
		slices.ContainsFunc(status.Members, func(m holonv1.MemberInfo) bool { return m.Name == node && m.State == "unreachable" })
}

func (r *round) fail(c claim, why string) {
	r.bar.Clear()
	r.failed++
	term.Fprintf(r.app.Err, "%s: not backed up: %s\n", c, cmp.Or(why, "see 'holon events'"))
}

func (r *round) report(c claim, b *state.Backup) {
	r.bar.Clear()
	line := fmt.Sprintf("%s: backed up %s to %s, %s added", c, term.FormatBytes(b.Bytes), b.Target, term.FormatBytes(b.Added))
	if b.PausedMillis > 0 {
		line += fmt.Sprintf(", pods paused for %s", paused(b))
	}
	term.Fprintf(r.app.Out, "%s\n", line)
}
