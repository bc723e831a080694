package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/offsite"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/internal/typed"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// periods are the fields of a Retention, with their defaults.
var periods = []struct {
	name, usage string
	fallback    int
	of          func(*state.Retention) *int
}{
	{"last", "keep the `N` newest backups", 3, func(r *state.Retention) *int { return &r.Last }},
	{"hourly", "keep one backup for each of `N` hours", 0, func(r *state.Retention) *int { return &r.Hourly }},
	{"daily", "keep one backup for each of `N` days", 7, func(r *state.Retention) *int { return &r.Daily }},
	{"weekly", "keep one backup for each of `N` weeks", 4, func(r *state.Retention) *int { return &r.Weekly }},
	{"monthly", "keep one backup for each of `N` months", 6, func(r *state.Retention) *int { return &r.Monthly }},
	{"yearly", "keep one backup for each of `N` years", 0, func(r *state.Retention) *int { return &r.Yearly }},
}

// A setup is one run of `holon backup to`.
type setup struct {
	app         *client.App
	flags       *pflag.FlagSet
	credentials *offsite.Flags
	name        string
	anew        bool
	spec        state.BackupTargetSpec // what the flags say, with their defaults
}

func toCommand(a *client.App) *cobra.Command {
	s := &setup{app: a}
	c := &cobra.Command{
		Use:   "to URL",
		Short: "Back up everything to a place, now and on a schedule",
		Long: `Back up all claims, present and future, and the cluster's objects to a URL:

` + offsite.Help + `

This tries the URL, stores it as a BackupTarget, and makes the first backup.
Unless you give a password, it makes one and shows it. Keep that outside the
cluster: nobody can read the backups without it.

Run it again with the same URL to change settings or credentials; what you leave
out stays as it is. Another URL adds a second target.

A target that has lost its backups is refused, since its disk may only be
unmounted. After you have replaced or emptied it, use --anew.`,
		Example: `  holon backup to dir:nas:/srv/backups
  holon backup to s3:https://s3.example.com/backups --keep-monthly 12
  holon backup to sftp:me@nas.example.com:holon --ssh-key ~/.ssh/id_ed25519
  holon backup to dir:nas:/srv/backups --schedule '0 */6 * * *'`,
		Args: term.Args(1, 1, "a URL: dir:NODE:/PATH, s3:https://HOST/BUCKET or sftp:USER@HOST:PATH"),
		RunE: connected(a, func(ctx context.Context, c *client.Client, args []string) error { return s.run(ctx, c, args[0]) }),
	}
	s.flags = c.Flags()
	s.flags.StringVar(&s.spec.Schedule, "schedule", state.DefaultBackupSchedule, "when to back up, as a `CRON` line")
	s.flags.StringVar(&s.spec.TimeZone, "time-zone", "", "`ZONE` of the schedule, such as Europe/Paris (default: UTC)")
	for _, p := range periods {
		s.flags.IntVar(p.of(&s.spec.Keep), "keep-"+p.name, p.fallback, p.usage)
	}
	s.flags.StringVar(&s.name, "name", "", "`NAME` of a new target (default: its node, bucket or server)")
	s.flags.BoolVar(&s.anew, "anew", false, "go on although the target has lost its backups")
	s.credentials = offsite.AddFlags(c)
	return c
}

func (s *setup) run(ctx context.Context, c *client.Client, typed string) error {
	place, err := offsite.Locate(ctx, c, typed)
	if err != nil {
		return err
	}
	all, err := list[state.BackupTarget](ctx, c, targets, "")
	if err != nil {
		return err
	}
	t, err := s.target(all, place)
	if err != nil {
		return err
	}
	secret, err := getSecret(ctx, c, t.Spec.SecretRef)
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	access, err := s.credentials.Access(ctx, s.app, place, holonv1.BackupAccess{HostKey: t.Spec.HostKey, Secret: secret.Data})
	if err != nil {
		return err
	}
	t.Spec.HostKey = access.HostKey
	made := len(access.Secret[state.BackupPassword]) == 0
	if made {
		access.Secret[state.BackupPassword] = []byte(rand.Text())
	}
	trial := *t
	if err := storeTarget(ctx, c, &trial, url.Values{"dryRun": {metav1.DryRunAll}}); err != nil {
		return err
	}
	found, err := s.probe(ctx, c, access, secret.Data[state.BackupPassword], made)
	if err != nil {
		return err
	}
	if err := storeSecret(ctx, c, t.Spec.SecretRef, &secret, access.Secret); err != nil {
		return err
	}
	if made { // before anything is encrypted with it
		term.Fprintf(s.app.Out, "The password of these backups is\n\n    %s\n\n"+
			"Keep it and the URL outside this cluster, such as in a password manager.\n"+
			"If the machines are lost, nobody can read the backups without it.\n\n", access.Secret[state.BackupPassword])
	}
	store := storeTarget
	if s.anew && t.UID != "" {
		store = replaceTarget
	}
	if err := store(ctx, c, t, nil); err != nil {
		return err
	}
	printTarget(s.app.Out, t)
	return s.firstBackups(ctx, c, t.Name, found.Full)
}

// replaceTarget makes the cluster forget what a target had, which is recorded under its UID.
func replaceTarget(ctx context.Context, c *client.Client, t *state.BackupTarget, query url.Values) error {
	if len(t.Finalizers) > 0 {
		return fmt.Errorf("the target %s has finalizers, so it cannot be made anew; remove them first", t.Name)
	}
	ctx, cancel := operation.Regardless(ctx) // or Ctrl-C would leave no target
	defer cancel()
	if err := typed.Delete(ctx, c, targets.Path("", t.Name)); err != nil {
		return err
	}
	t.ObjectMeta = metav1.ObjectMeta{Name: t.Name, Labels: t.Labels, Annotations: t.Annotations, OwnerReferences: t.OwnerReferences}
	delete(t.Annotations, state.BackupRequest)
	if err := storeTarget(ctx, c, t, query); err != nil {
		return fmt.Errorf("the target %s was deleted but not made again, so no backups are made; repeat this command with all its settings: %w", t.Name, err)
	}
	return nil
}

// target is the one that has the URL, or else a new one, with the settings of the flags.
func (s *setup) target(all []state.BackupTarget, place holonv1.BackupPlace) (*state.BackupTarget, error) {
	if at := slices.IndexFunc(all, func(t state.BackupTarget) bool { return t.Spec.URL == place.URL }); at >= 0 {
		t := &all[at]
		if s.name != "" && s.name != t.Name {
			return nil, fmt.Errorf("this URL is the target %s already; leave out --name", t.Name)
		}
		s.change(&t.Spec)
		return t, nil
	}
	taken := func(name string) bool {
		return slices.ContainsFunc(all, func(t state.BackupTarget) bool { return t.Name == name })
	}
	if taken(s.name) {
		return nil, fmt.Errorf("the target %s has another URL, which cannot be changed; choose another --name", s.name)
	}
	t := &state.BackupTarget{Spec: s.spec}
	t.APIVersion, t.Kind, t.Name = targets.APIVersion(), targets.Kind, cmp.Or(s.name, nameOf(place))
	for n := 2; taken(t.Name); n++ {
		t.Name = fmt.Sprintf("%s-%d", nameOf(place), n)
	}
	// The Secret's name comes from the URL, so setting up the same target again finds its password, and other targets never do.
	sum := sha256.Sum256([]byte(place.URL))
	t.Spec.URL, t.Spec.SecretRef = place.URL, corev1.SecretReference{Namespace: metav1.NamespaceSystem, Name: fmt.Sprintf("backup-%x", sum[:8])}
	return t, nil
}

// change sets only what the user named.
func (s *setup) change(spec *state.BackupTargetSpec) {
	spec.Suspend = false
	if s.flags.Changed("schedule") {
		spec.Schedule = s.spec.Schedule
	}
	if s.flags.Changed("time-zone") {
		spec.TimeZone = s.spec.TimeZone
	}
	for _, p := range periods {
		if s.flags.Changed("keep-" + p.name) {
			*p.of(&spec.Keep) = *p.of(&s.spec.Keep)
		}
	}
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// nameLengthMax keeps a target's name short: it may get a number, and VolumeSnapshot names contain it and a claim's name.
const nameLengthMax = 30

func nameOf(place holonv1.BackupPlace) string {
	name := notInNames.ReplaceAllString(strings.ToLower(place.Name), "-")
	return cmp.Or(strings.Trim(name[:min(len(name), nameLengthMax)], "-"), "backups")
}

// probe has the node try the place. A stored password gives way only to one that opens the backups there.
func (s *setup) probe(ctx context.Context, c *client.Client, access holonv1.BackupAccess, stored []byte, made bool) (found holonv1.BackupProbe, _ error) {
	progress := s.app.StartProgress("trying %s", access.URL)
	defer progress.Stop()
	if err := offsite.Post(ctx, c, holonv1.ProbeBackupsPath, access, &found); err != nil {
		return found, err
	}
	given := len(stored) > 0 && !bytes.Equal(stored, access.Secret[state.BackupPassword])
	switch {
	case found.Lost && !s.anew:
		return found, fmt.Errorf("%s no longer has the backups that were made there. If its disk is not mounted, mount it. "+
			"If they are gone for good, add --anew", access.URL)
	case found.WrongPassword && made:
		return found, fmt.Errorf("this cluster has backups at %s already; give their password with --password-file", access.URL)
	case given && (found.WrongPassword || !found.Used):
		return found, fmt.Errorf("the backups at %s have another password, which cannot be changed; leave out --password-file, "+
			"and unset $RESTIC_PASSWORD and $RESTIC_PASSWORD_FILE", access.URL)
	case found.WrongPassword:
		return found, fmt.Errorf("wrong password: it does not open this cluster's backups at %s; give the right one with --password-file", access.URL)
	case found.Others > 0 && made:
		s.app.Warn(fmt.Sprintf("%s has the backups of %s too. They stay as they are, and keep their own password.",
			access.URL, term.Plural(found.Others, "other cluster")))
	}
	if found.Versioned {
		s.app.Warn("this bucket keeps old versions, so removing backups frees nothing and it grows for ever. " +
			"Give it a lifecycle rule that expires noncurrent versions, or turn versioning off.")
	}
	return found, nil
}

// storeSecret writes data into a Secret that was read before, or makes it if it has no name.
func storeSecret(ctx context.Context, c *client.Client, ref corev1.SecretReference, secret *corev1.Secret, data map[string][]byte) error {
	if maps.EqualFunc(secret.Data, data, bytes.Equal) {
		return nil
	}
	r := client.Request{Method: http.MethodPut, Path: secrets.Path(ref.Namespace, ref.Name)}
	if secret.Name == "" {
		r = client.Request{Method: http.MethodPost, Path: secrets.Path(ref.Namespace, "")}
		secret.APIVersion, secret.Kind, secret.Namespace, secret.Name = "v1", secrets.Kind, ref.Namespace, ref.Name
	}
	secret.Data = data
	return c.Exchange(ctx, r, secret, secret)
}

func storeTarget(ctx context.Context, c *client.Client, t *state.BackupTarget, query url.Values) error {
	// A backup that ends meanwhile changes the version, and is no reason to fail.
	t.ResourceVersion, t.Status = "", state.BackupTargetStatus{}
	if t.UID == "" {
		return c.Exchange(ctx, client.Request{Method: http.MethodPost, Path: targets.Path("", ""), Query: query}, t, t)
	}
	return c.Exchange(ctx, client.Request{Method: http.MethodPut, Path: targets.Path("", t.Name), Query: query}, t, t)
}

// firstBackups backs up whatever is not current at a target, so that trouble shows now and not at night.
//
// At a full one it backs up everything, since retention follows a backup. What has failed gets a second try, because
// another claim may have made the room.
func (s *setup) firstBackups(ctx context.Context, c *client.Client, name string, full bool) error {
	r := newRound(s.app, c)
	err := r.everything(ctx, name, func(b *state.BackupState) bool { return full || b.Phase != state.BackupCurrent })
	if err == nil && full && r.failed > 0 {
		r.failed = 0
		err = r.everything(ctx, name, func(b *state.BackupState) bool { return b.Phase != state.BackupCurrent })
	}
	if err != nil {
		return err
	}
	var t state.BackupTarget
	err = c.Get(ctx, targets.Path("", name), nil, &t)
	cli.PrintUnsaved(ctx, s.app.Out, c)
	if warnOfSameNode(s.app, &t); r.failed > 0 {
		return fmt.Errorf("the target is set up, but %s failed; mend the cause, and run 'holon backup now'", term.Plural(r.failed, "backup"))
	}
	return err
}
