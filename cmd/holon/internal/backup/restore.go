package backup

import (
	"context"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/api/resource"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/offsite"
	"holon/cmd/holon/term"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1"
)

// recoverOptions are the flags of `holon restore`.
type recoverOptions struct {
	choice  holonv1.BackupChoice
	at      string
	place   *offsite.Flags
	dryRun  bool
	yes     bool
	wait    bool
	timeout time.Duration

	nodes      map[string]string
	replace    bool
	allowEmpty bool

	from, as    string
	path, to    string
	class, size string
}

// app has the methods that the steps of a restore share.
type app struct{ *client.App }

// NewRestoreCommand is `holon restore`, which brings back what `holon backup` has saved.
func NewRestoreCommand(shared *client.App) *cobra.Command {
	a := &app{shared}
	var o recoverOptions
	c := &cobra.Command{
		Use:   "restore (URL | [URL] ns/NAME | pvc/NAME)",
		Short: "Bring back a cluster, a namespace, a volume or files from a backup",
		Long: `Bring back what 'holon backup' has saved. A pod starts only when all of its
data is there, and no restore deletes anything.

  URL          everything: objects, Secrets and volumes. Make a new cluster
               first. It needs only the URL, its credentials and the password.
  ns/NAME      a namespace with its data, also after it was deleted.
  pvc/NAME     the data of a claim. Its pods stop, and start again on the
               restored data. The old volume is kept: see 'holon volume ls'.
               A deleted claim is created again. With --as, the claim stays as
               it is, and with --path, files are copied to this machine.
               No pod stops unless the backup fits its volume and its node.

For a cluster or a namespace, what exists already stays as it is, unless you
use --replace. So you can repeat the command after an interruption.

` + offsite.Help,
		Example: `  holon restore s3:https://s3.example.com/backups
  holon restore ns/blog
  holon restore pvc/db --at 2026-03-01
  holon restore pvc/db --backup 3f9a1c2e --as db-copy
  holon restore pvc/db --class replicated --size 20Gi
  holon restore pvc/uploads --path 2026/02/photo.jpg --to .`,
		Args: term.Args(1, 2, "a URL, ns/NAME or pvc/NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			what, err := parseRestored(args)
			if err == nil {
				err = o.check(cmd, what, time.Now())
			}
			if err != nil {
				return err
			}
			return a.recover(cmd.Context(), what, o)
		},
	}
	f := c.Flags()
	o.place = offsite.AddFlags(c)
	f.VisitAll(func(flag *pflag.Flag) { flag.Annotations = map[string][]string{needsURL: nil} })
	f.StringVar(&o.at, "at", "", "use the last backup before this `TIME`: 2026-03-01 (its end), '2026-03-01 14:30', or an age such as 36h or 7d")
	f.StringVar(&o.choice.Target, "target", "", "the BackupTarget to restore from (default: the only one; for a claim, any)")
	f.StringVar(&o.choice.Cluster, "cluster", "", "`ID` of the cluster that made the backup, where several have the same URL")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show what would be restored")
	f.BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	f.BoolVar(&o.wait, "wait", true, "wait until the volumes are filled")
	f.DurationVar(&o.timeout, "timeout", 0, "how long to wait for the volumes; the nodes go on after that; 0: no limit")
	f.StringToStringVar(&o.nodes, "node", nil, "for a cluster or namespace: which node takes the place of an old one, as `OLD=NEW`")
	f.BoolVar(&o.replace, "replace", false, "for a cluster or namespace: also overwrite the objects and restore the claims that exist")
	f.BoolVar(&o.allowEmpty, "allow-empty", false, "for a cluster or namespace: let claims without a backup start empty")
	f.StringVar(&o.choice.ID, "backup", "", "for a claim: the `ID` of the backup, see 'holon backup ls' (default: the newest)")
	f.StringVar(&o.from, "from", "", "for a claim: use a backup of another one, `[NAMESPACE/]CLAIM`")
	f.StringVar(&o.as, "as", "", "for a claim: restore into a new claim of this `NAME`")
	f.StringVar(&o.size, "size", "", "for a claim: its request of storage from now on, which may also be lower, such as 10Gi")
	f.StringVar(&o.class, "class", "", "the kind of the restored volumes: replicated or local (default: the class of each claim)")
	f.StringVar(&o.path, "path", "", "for a claim: copy only this file or directory of the volume to this machine")
	f.StringVar(&o.to, "to", "", "with --path: the `DIRECTORY` to put it in; - writes a tar archive to stdout")
	_ = c.MarkFlagDirname("to")
	return c
}

// needsURL marks the flags for the credentials of a place.
const needsURL = "holon-needs-url"

// restored is what the user asked to restore. If namespace and claim are empty, that is everything.
type restored struct{ url, namespace, claim string }

func parseRestored(args []string) (what restored, err error) {
	if strings.Contains(args[0], ":") {
		if what.url, args = args[0], args[1:]; len(args) == 0 {
			return what, nil
		}
	}
	kind, name, _ := strings.Cut(strings.Join(args, "/"), "/")
	switch {
	case name == "" || strings.ContainsAny(name, "/:"):
	case kind == "ns" || kind == "namespace" || kind == "namespaces":
		what.namespace = name
		return what, nil
	case kind == "pvc" || kind == "persistentvolumeclaim" || kind == "persistentvolumeclaims":
		if what.claim = name; what.url != "" {
			return what, term.Usagef("a claim is restored from a BackupTarget, not from a URL; choose with --target and --cluster")
		}
		return what, nil
	}
	return what, term.Usagef("name what to restore: a URL such as dir:NODE:/PATH, ns/NAME, or pvc/NAME with -n NAMESPACE; " +
		"for a snapshot file use 'holon snapshot restore'")
}

// check refuses the flags that would do nothing, and reads --at.
func (o *recoverOptions) check(cmd *cobra.Command, what restored, now time.Time) (err error) {
	refuse := func(when bool, why string, flags ...string) {
		for _, name := range flags {
			if when && err == nil && cmd.Flags().Changed(name) {
				err = term.Usagef("--%s %s", name, why)
			}
		}
	}
	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		_, marked := flag.Annotations[needsURL]
		refuse(marked && what.url == "", "only works with a URL", flag.Name)
	})
	refuse(what.url != "", "cannot be used with a URL", "target")
	refuse(what.claim == "", "only works with pvc/NAME", "backup", "from", "as", "size", "path", "to")
	refuse(what.claim == "" && what.namespace == "", "does not narrow down a restore; use 'holon restore URL ns/NAME'", "namespace")
	refuse(what.claim != "", "does not work with pvc/NAME", "node", "replace", "allow-empty")
	refuse(o.path != "", "cannot be used with --path", "as", "from", "size", "class", "wait", "timeout")
	refuse(o.path == "", "only works with --path", "to")
	refuse(o.to == "", "needs --to DIRECTORY, or --to - for a tar archive", "path")
	refuse(o.choice.ID != "", "cannot be used with --backup", "at")
	refuse(o.from != "", "cannot be used with --from; name the new claim as pvc/NAME", "as")
	refuse(o.class != valid.ReplicatedClass && o.class != valid.LocalClass, "must be replicated or local", "class")
	refuse(o.request() == nil, "must be a size such as 10Gi", "size")
	if err == nil && cmd.Flags().Changed("at") {
		o.choice.At, err = parseTime(o.at, now)
	}
	return err
}

// request returns the size that --size asks for, or nil if none was given.
func (o *recoverOptions) request() *resource.Quantity {
	if size, err := resource.ParseQuantity(o.size); err == nil && size.Sign() > 0 {
		return &size
	}
	return nil
}

var daysRE = regexp.MustCompile(`^([0-9]{1,5})d$`)

// parseTime reads a time in the zone of now, or an age. A time stands for its last instant, so that the time
// which is shown for a backup selects that backup.
func parseTime(text string, now time.Time) (time.Time, error) {
	if m := daysRE.FindStringSubmatch(text); m != nil {
		days, _ := strconv.Atoi(m[1])
		return now.AddDate(0, 0, -days), nil
	}
	if age, err := time.ParseDuration(text); err == nil && age >= 0 {
		return now.Add(-age), nil
	}
	if day, err := time.ParseInLocation(time.DateOnly, text, now.Location()); err == nil {
		return day.AddDate(0, 0, 1).Add(-1), nil
	}
	for layout, unit := range map[string]time.Duration{
		"2006-01-02 15:04": time.Minute, time.DateTime: time.Second, "2006-01-02 15:04:05Z07:00": time.Second,
	} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, "T", " ", 1), now.Location()); err == nil {
			return t.Add(unit - 1), nil
		}
	}
	return time.Time{}, term.Usagef("--at %q is neither a time such as 2026-03-01 or '2026-03-01 14:30', nor an age such as 36h or 7d", text)
}

func shownTime(t time.Time) string { return t.Local().Format(time.DateTime) }

func (a *app) recover(ctx context.Context, what restored, o recoverOptions) error {
	c, err := a.Connect()
	switch {
	case err != nil:
		return err
	case what.claim == "":
		return a.recoverObjects(ctx, c, what, o)
	case o.path != "":
		return a.recoverFiles(ctx, c, what.claim, o)
	}
	return a.recoverClaim(ctx, c, what.claim, o)
}

// ask has a person at a terminal confirm; a script has said what it wants.
func (a *app) ask(ctx context.Context, o recoverOptions, question string) error {
	return cli.Question{Text: question, Yes: o.yes}.Ask(ctx, a.App)
}
