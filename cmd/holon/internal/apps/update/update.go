package update

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/backup"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/term"
	"holon/internal/intent"
	"holon/node/api/holonv1"
)

func (s *session) update(ctx context.Context, images map[string]string) error {
	if r := s.app.Rollback; r != nil && len(r.Stopped) > 0 {
		return fmt.Errorf("a rollback of %s was interrupted; finish it first: holon apps rollback %s --data", s.app.Name, s.name)
	} else if s.app.Stopped {
		return fmt.Errorf("%s is stopped, so nothing would show whether an update works; start it first", s.app.Name)
	}
	report, err := s.report(ctx, holonv1.ImageCheck{Tags: len(images) == 0, Images: images})
	if err != nil {
		return err
	}
	steps, err := s.plan(&report, len(images) > 0)
	if err != nil || len(steps) == 0 {
		return err
	}
	prepared, err := s.prepare(ctx, steps)
	if err != nil {
		return err
	}
	var broken []string
	if prepared.earlier != nil {
		broken = replaced(steps, prepared.earlier.Changes)
	}
	begun := false
	err = s.operate(ctx, intent.Update, steps, func(ctx context.Context, _ *operation.Operation) error {
		if err := s.storeWayBack(ctx, steps, prepared); err != nil {
			return err
		}
		begun = true
		ctx, cancel := operation.Regardless(ctx)
		defer cancel()
		return s.setImages(ctx, steps, false)
	})
	if !begun {
		return err
	}
	if err == nil {
		s.printf("%s has the new images", s.app.Name)
		if term.IsTerminal(s.In) {
			term.Fprintf(s.Err, "Ctrl-C stops waiting for it, and shows the way back.\n")
		}
		err = s.await(ctx, steps, broken)
	}
	if err != nil {
		return s.fail(ctx, err)
	}
	return s.succeed(ctx, steps)
}

// plan goes on without a tag that cannot be looked up, but not without an image that the user has named.
func (s *session) plan(report *holonv1.ImageReport, named bool) (steps []*step, _ error) {
	unknown := 0
	for _, c := range report.Containers {
		switch {
		case c.Error != "" && named:
			return nil, fmt.Errorf("nothing was changed: %s: %s", c.Name, c.Error)
		case c.Error != "":
			s.Warn(c.Name + " stays as it is: " + c.Error)
			unknown++
		case c.New != "" && c.Fixed != "" && !named:
			s.Warn(c.Fixed)
		case c.New != "":
			steps = append(steps, &step{ContainerImage: c, target: c.New})
		}
	}
	if len(steps) == 0 && unknown > 0 {
		return nil, fmt.Errorf("nothing was updated, and %s could not be checked", term.Plural(unknown, "image"))
	} else if len(steps) == 0 {
		s.printf("%s has no new image", s.app.Name)
	}
	for _, c := range report.Containers {
		if named && c.Workload.Kind == "Job" && slices.ContainsFunc(steps, func(t *step) bool { return t.Image == c.Image }) {
			s.Warn(c.Fixed) // it may be the migration that the new version needs
		}
	}
	return steps, nil
}

// A preparation is what the way back is made of.
type preparation struct {
	claims  []string // to back up
	target  string
	earlier *holonv1.Rollback // of an update from which the application has not recovered; nil: none
}

// prepare asks, and fetches the images. It leaves the running application as it is.
func (s *session) prepare(ctx context.Context, steps []*step) (*preparation, error) {
	if err := s.vet(ctx, steps); err != nil {
		return nil, err
	}
	claims, target, err := s.planBackups(ctx)
	if err != nil {
		return nil, err
	}
	for _, t := range steps {
		s.printf("%s: %s -> %s", t.Name, short(t.Runs), short(t.target))
	}
	earlier := s.app.Rollback
	if earlier != nil && earlier.State != holonv1.Updated && s.look(ctx, changedBy(earlier)).why != "" {
		s.printf("%s has not recovered from the update of %s, so the way back still leads to before that one.", s.app.Name, shown(earlier.Time))
	} else if earlier = nil; s.app.Answers.Answer == holonv1.No {
		s.Warn(s.app.Name + " does not answer now, and the update counts as failed unless it does afterwards")
	}
	if err := s.confirm(ctx, "Update "+s.app.Name+"?"); err != nil {
		return nil, err
	}
	if err := s.fetchBoth(ctx, steps); err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}
	return &preparation{claims, target, earlier}, nil
}

func (s *session) storeWayBack(ctx context.Context, steps []*step, p *preparation) error {
	until := time.Now().Add(keptFor).UTC().Truncate(time.Second)
	backups, err := backup.Keep(ctx, s.App, s.client, p.target, p.claims, until)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w; fix that, or update with --no-backup", err)
	}
	next := wayBack(p.earlier, steps, holonv1.Rollback{Time: time.Now().UTC().Truncate(time.Second), Until: until, Backups: backups})
	if err := s.replaceRollback(ctx, next); err != nil {
		return fmt.Errorf("nothing was changed, because the way back cannot be stored: %w", err)
	}
	return nil
}

func (s *session) planBackups(ctx context.Context) (claims []string, target string, err error) {
	if s.noBackup {
		return nil, "", nil
	}
	claims, left, err := backup.Choose(ctx, s.client, s.app.Claims)
	if err != nil {
		return nil, "", err
	}
	if len(left) > 0 {
		s.Warn("no backup is made of " + strings.Join(left, ", ") + ", so that data cannot go back")
	}
	if len(claims) > 0 {
		if target, err = backup.Target(ctx, s.client); err != nil {
			err = fmt.Errorf("the data of %s cannot be backed up first: %w, or update with --no-backup", s.app.Name, err)
		}
	}
	return claims, target, err
}

// fetchBoth secures the old images too, which may be on one node only and about to lose their last container.
func (s *session) fetchBoth(ctx context.Context, steps []*step) (err error) {
	for _, t := range steps {
		var old holonv1.ImageFetched
		if strings.Contains(t.Runs, "sha256:") {
			if old, err = s.fetch(ctx, holonv1.ImageFetch{Workload: t.Workload, Image: t.Runs}); err != nil && len(t.Tagged) > 0 {
				return err
			}
		}
		if len(old.IDs) == 0 {
			s.Warn(fmt.Sprintf("no node in reach has %s, so a rollback has to find it by its name", short(t.Runs)))
		}
		if t.fetched, err = s.fetch(ctx, holonv1.ImageFetch{Workload: t.Workload, Image: t.target}); err != nil {
			return err
		}
		if paths := t.unmounted(old.Volumes); len(paths) > 0 {
			return fmt.Errorf("%s keeps data in %s, where %s has no volume; mount one there in the file, and run 'holon compose up'",
				short(t.target), strings.Join(paths, ", "), t.Name)
		}
	}
	return nil
}

// wayBack adds to that of an earlier update from which the application has not recovered: its broken images are nothing to go back to.
func wayBack(earlier *holonv1.Rollback, steps []*step, next holonv1.Rollback) *holonv1.Rollback {
	if earlier != nil {
		next = *earlier
		next.Changes = slices.Clone(earlier.Changes)
	}
	next.State = holonv1.Updating
	for _, t := range steps {
		at := slices.IndexFunc(next.Changes, func(c holonv1.ImageChange) bool { return c.Workload == t.Workload && c.Container == t.Container })
		if at >= 0 {
			next.Changes[at].To = t.target
		} else {
			next.Changes = append(next.Changes, holonv1.ImageChange{Workload: t.Workload, Container: t.Container, From: t.Runs, To: t.target})
		}
	}
	return &next
}

func changedBy(r *holonv1.Rollback) (all []holonv1.AppWorkload) {
	for _, c := range r.Changes {
		all = append(all, c.Workload)
	}
	return all
}

func (s *session) succeed(ctx context.Context, steps []*step) error {
	if err := s.advance(ctx, holonv1.Updated, nil); err != nil {
		return err
	}
	for _, t := range steps { // a manifest that names only the tag must not bring the old image back
		if t.project() != "" {
			continue
		}
		if _, err := s.fetch(ctx, holonv1.ImageFetch{Workload: t.Workload, Image: t.target, MoveTag: true}); err != nil {
			s.Warn("its tag may still stand for the old image: " + client.ErrorText(err))
		}
	}
	s.printAnswer(ctx, "is updated")
	s.warnOfFiles(steps)
	s.printf("To undo this, until %s: holon apps rollback %s", s.app.Rollback.Until.Local().Format(time.DateOnly), s.name)
	return nil
}

func (s *session) printAnswer(ctx context.Context, what string) {
	s.printf("%s %s.", s.app.Name, what)
	if app, err := apps.Find(ctx, s.client, s.app.Namespace+"/"+s.app.Name, false); err == nil {
		app.Updates = nil // what was just rolled back is nothing to recommend
		apps.PrintVerdict(s.Out, app)
	}
}

// fail says why, and offers the way back. The command fails even if that is taken.
func (s *session) fail(ctx context.Context, why error) error {
	if ctx.Err() != nil {
		term.Fprintf(s.Err, "\nThe update goes on without this command.\n")
		s.offer()
		return why
	}
	s.PrintError(fmt.Sprintf("the update of %s has failed: %s", s.app.Name, client.ErrorText(why)))
	if err := s.advance(ctx, holonv1.UpdateFailed, nil); err != nil {
		s.Warn(client.ErrorText(err))
	}
	if !s.asks() || s.confirm(ctx, "Go back to the old images?") != nil {
		s.offer()
		return term.ErrPrinted
	}
	if backups := s.app.Rollback.Backups; len(backups) > 0 {
		s.data = s.confirm(ctx, fmt.Sprintf("Also to the data of %s? What was written since is lost, but for a backup.", shown(oldest(backups)))) == nil
	}
	s.yes, s.noBackup = true, false
	return cmp.Or(s.rollBack(ctx), term.ErrPrinted)
}

func (s *session) offer() {
	term.Fprintf(s.Err, "To go back to the old images:\n    holon apps rollback %s\n", s.name)
	if backups := s.app.Rollback.Backups; len(backups) > 0 {
		term.Fprintf(s.Err, "To the old images with the data of %s:\n    holon apps rollback %s --data\n", shown(oldest(backups)), s.name)
	}
}

func oldest(backups []holonv1.RollbackBackup) time.Time {
	return slices.MinFunc(backups, func(a, b holonv1.RollbackBackup) int { return a.Time.Compare(b.Time) }).Time
}
