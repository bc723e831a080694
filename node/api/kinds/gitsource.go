package kinds

import (
	"cmp"
	"io/fs"
	"regexp"
	"strings"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/fields"
)

var gitSourceKind = served(state.GitSources, Kind{
	Verbs:    allVerbs,
	Make:     func() runtime.Object { return &state.GitSource{} },
	Fields:   fields.GitSource,
	Validate: on(validGitSource),
	columns:  []metav1.TableColumnDefinition{nameColumn, column("URL"), column("Commit"), column("State"), column("Age")},
	row:      row(gitSourceRow),
})

func gitSourceRow(g *state.GitSource) []any {
	s := g.Summary()
	return []any{g.Name, g.Spec.URL, cmp.Or(s.Run.Commit.Short(), "<none>"), s.State, age(g.CreationTimestamp)}
}

const gitTextMax = 255 // bytes of a branch, a path or a request

var (
	gitBranch = regexp.MustCompile(`^[\pL\pN_][\pL\pN_./+@#=,-]*$`)
	gitCommit = regexp.MustCompile(`^[0-9a-f]{7,64}$`)
)

func validGitSource(g *state.GitSource) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&g.ObjectMeta, true, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	at, spec := field.NewPath("spec"), &g.Spec
	errs = append(errs, validRemote(at, spec.URL, spec.Branch, spec.Interval, spec.SecretName)...)
	if spec.ServiceAccountName == "" {
		errs = append(errs, field.Required(at.Child("serviceAccountName"), "the ServiceAccount with whose rights the objects are applied"))
	}
	if err := state.CheckGitValues(spec.Values.Map()); err != nil {
		errs = append(errs, field.Invalid(at.Child("values"), field.OmitValueType{}, err.Error()))
	}
	if spec.Release != "" && spec.Branch != "" {
		errs = append(errs, field.Forbidden(at.Child("branch"), "the hub chooses the commits of a release"))
	}
	return append(errs, validTexts(at, []textRule{
		{"path", spec.Path, fs.ValidPath(spec.Path), "a path inside the repository, such as apps/shop"},
		{"serviceAccountName", spec.ServiceAccountName, validation.IsDNS1123Subdomain(spec.ServiceAccountName) == nil, "the name of a ServiceAccount"},
		{"envSecretName", spec.EnvSecretName, validation.IsDNS1123Subdomain(spec.EnvSecretName) == nil, "the name of a Secret"},
		{"targetNamespace", spec.TargetNamespace, validation.IsDNS1123Label(spec.TargetNamespace) == nil, "the name of a namespace"},
		pruneRule(spec.Prune), commitRule(spec.Commit),
		{"release", spec.Release, validation.IsDNS1123Label(spec.Release) == nil, "the name of a release"},
		{"valuesFrom", spec.ValuesFrom, validation.IsDNS1123Subdomain(spec.ValuesFrom) == nil, "the name of a ConfigMap"},
		{"sync", spec.Sync, true, ""}, {"rewind", spec.Rewind, true, ""},
	}...)...)
}

// validRemote checks the fields that a GitSource and a Release have in common.
func validRemote(at *field.Path, url, branch, interval, secret string) (errs field.ErrorList) {
	switch remote, err := state.ParseGitURL(url); {
	case err != nil: // without the value, which may hold a password
		errs = append(errs, field.Invalid(at.Child("url"), field.OmitValueType{}, err.Error()))
	case remote.Scheme == "ssh" && secret == "":
		errs = append(errs, field.Required(at.Child("secretName"), "SSH needs a Secret with "+state.GitSSHKey+" and "+state.GitKnownHosts))
	case remote.Scheme != "ssh" && remote.Scheme != "https" && secret != "":
		errs = append(errs, field.Forbidden(at.Child("secretName"), "credentials are only sent over HTTPS and SSH"))
	}
	period, _ := time.ParseDuration(interval)
	return append(errs, validTexts(at, []textRule{
		{"branch", branch, gitBranch.MatchString(branch) && !strings.Contains(branch, ".."), "the name of a branch"},
		{"interval", interval, period >= state.GitIntervalMin && period <= state.GitIntervalMax, "a duration from 5s to 24h, such as 1m"},
		{"secretName", secret, validation.IsDNS1123Subdomain(secret) == nil, "the name of a Secret"},
	}...)...)
}

// textRule is about a short field that may be empty.
type textRule struct {
	name, value string
	good        bool
	want        string
}

func pruneRule(value string) textRule {
	return textRule{"prune", value, gitCommit.MatchString(value), "7 or more digits of a commit's hash"}
}

func commitRule(value string) textRule {
	return textRule{"commit", value, state.IsCommitHash(value), "the full hash of a commit, as 'git rev-parse' prints it"}
}

func validTexts(at *field.Path, rules ...textRule) (errs field.ErrorList) {
	for _, f := range rules {
		if len(f.value) > gitTextMax {
			errs = append(errs, field.TooLong(at.Child(f.name), "", gitTextMax))
		} else if f.value != "" && !f.good {
			errs = append(errs, field.Invalid(at.Child(f.name), f.value, "must be "+f.want))
		}
	}
	return errs
}
