package update

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/duration"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/backup"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/internal/intent"
	"holon/internal/power"
	"holon/node/api/holonv1"
)

func (s *session) rollBack(ctx context.Context) error {
	r := s.app.Rollback
	switch {
	case r == nil:
		return fmt.Errorf("%s has no update to undo: none was made with 'holon apps update' in the last %d days, or it is undone already",
			s.app.Name, keptFor/(24*time.Hour))
	case s.data && len(r.Backups) == 0:
		return fmt.Errorf("no backup was made for the update of %s; leave out --data, and see 'holon backup ls' for earlier ones", s.app.Name)
	}
	steps, err := s.planBack(ctx)
	if err != nil {
		return err
	}
	var refill *backup.Refill
	if s.data {
		if refill, err = backup.NewRefill(ctx, s.App, s.client, r.Backups); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	if s.printPlan(steps); s.dryRun {
		s.printf("Nothing was changed (dry run).")
		return nil
	}
	if err := s.confirm(ctx, "Roll "+s.app.Name+" back?"); err != nil {
		return err
	}
	for _, t := range steps {
		if !strings.Contains(t.target, "sha256:") {
			continue // no node had it at the update either
		}
		if t.fetched, err = s.fetch(ctx, holonv1.ImageFetch{Workload: t.Workload, Image: t.target}); err != nil {
			return fmt.Errorf("nothing was changed: %w; bring back a node that has it, or use 'holon image load'", err)
		}
	}
	err = s.operate(ctx, intent.Rollback, steps, func(ctx context.Context, turn *operation.Operation) error {
		if s.data {
			return s.backWithData(ctx, turn, steps, refill)
		}
		return s.backWithoutData(ctx, turn, steps)
	})
	if err != nil {
		return err
	}
	if s.data {
		if err := refill.Await(ctx); err != nil {
			return err
		}
		if err := s.replaceRollback(ctx, nil); err != nil {
			return err
		}
	}
	return s.awaitBack(ctx, steps, r)
}

func (s *session) planBack(ctx context.Context) (steps []*step, _ error) {
	report, err := s.report(ctx, holonv1.ImageCheck{})
	if err != nil {
		return nil, err
	}
	for _, change := range s.app.Rollback.Changes {
		at := slices.IndexFunc(report.Containers, func(c holonv1.ContainerImage) bool {
			return c.Workload == change.Workload && c.Container == change.Container
		})
		if at < 0 {
			return nil, fmt.Errorf("%s no longer has the container %s/%s, which ran %s; create it again first", s.app.Name, change.Workload.Name,
				change.Container, change.From)
		}
		steps = append(steps, &step{ContainerImage: report.Containers[at], target: change.From})
	}
	return steps, s.vet(ctx, steps)
}

func (s *session) printPlan(steps []*step) {
	r := s.app.Rollback
	s.printf("This undoes the update of %s.", shown(r.Time))
	for _, t := range steps {
		if t.Image == t.target {
			s.printf("%s: has %s again already", t.Name, short(t.target))
		} else {
			s.printf("%s: %s -> %s", t.Name, short(t.Image), short(t.target))
		}
	}
	if !s.data && len(r.Stopped) > 0 {
		s.Warn("a rollback with --data was interrupted, so only some claims may have the old data; --data finishes it")
	} else if !s.data && len(s.app.Claims) > 0 {
		s.printf("The data stays as it is.")
	}
	if !s.data {
		return
	}
	for _, b := range r.Backups {
		s.printf("%s: loses what was written since %s (%s ago)", b.Claim, shown(b.Time), duration.HumanDuration(max(time.Since(b.Time), 0)))
	}
	for _, claim := range s.app.Claims {
		if !slices.ContainsFunc(r.Backups, func(b holonv1.RollbackBackup) bool { return b.Claim == claim }) {
			s.printf("%s: has no backup from then, and stays as it is", claim)
		}
	}
	if s.noBackup {
		s.printf("%s stops until its data is back.", s.app.Name)
	} else {
		s.printf("The present data is backed up first. Then %s stops until its data is back.", s.app.Name)
	}
}

func (s *session) backWithoutData(ctx context.Context, turn *operation.Operation, steps []*step) error {
	r := s.app.Rollback
	if err := s.advance(ctx, holonv1.RollingBack, r.Stopped); err != nil {
		return err
	}
	if err := s.setImages(ctx, steps, true); err != nil {
		return err
	}
	if err := s.startAgain(ctx, turn); err != nil {
		return err
	}
	if len(r.Backups) == 0 {
		return s.replaceRollback(ctx, nil)
	}
	return s.advance(ctx, holonv1.ImagesRolledBack, nil)
}

// backWithData stops the application first. A pod of the new version would spoil the restored data again. Its intent is the list
// of stopped workloads in the way back.
func (s *session) backWithData(ctx context.Context, turn *operation.Operation, steps []*step, refill *backup.Refill) error {
	r := s.app.Rollback
	workloads, err := turn.Read(ctx, s.stoppable())
	if err != nil {
		return err
	}
	stopped := map[string]int64{}
	for _, o := range workloads {
		if !power.IsStopped(o) {
			stopped[keyOf(o)] = power.Replicas(o)
		}
	}
	if !s.noBackup && (len(r.Stopped) == 0 || len(stopped) > 0) { // or else an interrupted command has done it, and nothing runs
		if err := s.keepPresent(ctx, refill); err != nil {
			return fmt.Errorf("nothing was changed, because the present data cannot be backed up: %w; fix that, or add --no-backup", err)
		}
	}
	maps.Copy(stopped, r.Stopped)
	if err := s.advance(ctx, holonv1.RollingBack, stopped); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx) // Ctrl-C must not leave it stopped
	for _, do := range []func() error{
		func() error { _, err := turn.Stop(ctx, workloads, power.ForRollback); return err },
		func() error { return s.setImages(ctx, steps, true) },
		func() error { return s.awaitGone(ctx, workloads, replaced(steps, r.Changes)) },
		func() error { return refill.Begin(ctx) },
		func() error { return s.startAgain(ctx, turn) },
	} {
		if err := do(); err != nil {
			term.Fprintf(s.Err, "%s stays stopped until you repeat this command, with or without --data.\n", s.app.Name)
			return err
		}
	}
	return s.advance(ctx, holonv1.RollingBack, nil)
}

func (s *session) keepPresent(ctx context.Context, refill *backup.Refill) error {
	claims, err := refill.Due(ctx)
	if err != nil {
		return err
	}
	target, err := backup.Target(ctx, s.client)
	if err == nil {
		_, err = backup.Keep(ctx, s.App, s.client, target, claims, time.Now().Add(keptFor))
	}
	return err
}

func (s *session) stoppable() []holonv1.AppWorkload {
	return slices.DeleteFunc(slices.Clone(s.app.Workloads), func(w holonv1.AppWorkload) bool { return w.Kind != "Deployment" && w.Kind != "StatefulSet" })
}

func keyOf(o *unstructured.Unstructured) string { return o.GetKind() + "/" + o.GetName() }

// startAgain starts what a rollback has stopped. That of 0.4.0 noted the replicas only in the way back.
func (s *session) startAgain(ctx context.Context, turn *operation.Operation) error {
	workloads, err := turn.Read(ctx, s.stoppable())
	if err != nil {
		return err
	}
	_, err = turn.Change(ctx, workloads, func(o *unstructured.Unstructured) (power.Change, error) {
		if power.StoppedFor(o) == power.ForRollback {
			return power.Start(o)
		}
		if replicas, listed := s.app.Rollback.Stopped[keyOf(o)]; listed && power.IsStopped(o) {
			return power.StartWith(o, replicas), nil
		}
		return power.Change{}, nil
	})
	return err
}

// awaitGone waits until the stopped workloads have no pod, and no other pod with a claim has an image that was rolled back.
func (s *session) awaitGone(ctx context.Context, stopped operation.Workloads, broken []string) error {
	defer s.StartProgress("waiting for the pods of %s to stop", s.app.Name).Stop()
	ctx, cancel := client.WithTimeout(ctx, s.timeout)
	defer cancel()
	return typed.Until(ctx, pollInterval, func() error {
		left, err := s.podsLeft(ctx, stopped, broken)
		if err == nil && len(left) > 0 {
			return fmt.Errorf("pod %s has not stopped", left[0].Name)
		}
		return err
	})
}

func (s *session) podsLeft(ctx context.Context, stopped operation.Workloads, broken []string) (left []corev1.Pod, _ error) {
	for _, w := range s.app.Workloads {
		if w.Kind == "DaemonSet" {
			s.removeStuck(ctx, w, broken)
		}
	}
	for _, o := range stopped {
		pods, err := operation.PodsLeft(ctx, s.client, o)
		if err != nil {
			return nil, err
		}
		left = append(left, slices.DeleteFunc(pods, isOver)...)
	}
	var all corev1.PodList
	err := s.client.Get(ctx, client.MustResource("pods").Path(s.app.Namespace, ""), nil, &all)
	return append(left, slices.DeleteFunc(all.Items, func(p corev1.Pod) bool {
		return isOver(p) || !runsAny(&p, broken) || !slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && slices.Contains(s.app.Claims, v.PersistentVolumeClaim.ClaimName)
		})
	})...), err
}

// awaitBack waits for the verdict. r is the way back that was taken.
func (s *session) awaitBack(ctx context.Context, steps []*step, r *holonv1.Rollback) error {
	what := "has the old images"
	if s.data {
		what += " and the old data"
	}
	if s.app.Stopped && len(r.Stopped) == 0 {
		s.printf("%s %s, and stays stopped.", s.app.Name, what)
		return nil
	}
	err := s.await(ctx, steps, replaced(steps, r.Changes))
	if err == nil {
		s.printAnswer(ctx, what)
		s.warnOfFiles(steps)
		return nil
	} else if ctx.Err() != nil {
		return err
	}
	if err = fmt.Errorf("%s %s, but %w", s.app.Name, what, err); !s.data && len(r.Backups) > 0 {
		err = fmt.Errorf("%w\nIf the new version has changed the data, go back to that of %s:\n    holon apps rollback %s --data", err, shown(oldest(r.Backups)), s.name)
	}
	return err
}
