package compose

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/term"
)

// File is a Compose file.
type File struct {
	Name string // a path, a URL or "stdin"
	Text []byte
}

var composeKey = regexp.MustCompile(`\b(services|include)["']?\s*:`)

// IsFile tells a Compose file from a manifest.
func IsFile(text []byte) bool {
	if !composeKey.Match(text) { // spares large manifests a second parse
		return false
	}
	top := parse(text)
	return field(top, "kind") == nil && field(top, "apiVersion") == nil && cmp.Or(field(top, "services"), field(top, "include")) != nil
}

// project is a loaded project with the files that it came from.
type project struct {
	*types.Project
	files    []File
	selected []string // the services that the user named with their dependencies, or all active ones
}

// load reads the project as Docker Compose would. Naming a service enables its profiles.
func (c *commands) load(ctx context.Context, services []string) (*project, error) {
	p, err := c.read(ctx, c.Warn)
	if err != nil {
		return nil, err
	}
	for _, name := range services {
		if known := append(p.ServiceNames(), p.DisabledServiceNames()...); !slices.Contains(known, name) {
			return nil, term.Usagef("the project has no service %q%s", name, term.Suggest(name, known))
		}
		c.profiles = slices.Concat(c.profiles, p.Profiles, p.DisabledServices[name].Profiles)
	}
	if len(services) > 0 { // anew, because the loader checks active services only
		if p, err = c.read(ctx, c.Warn); err != nil {
			return nil, err
		}
	}
	return p, p.ForEachService(services, func(name string, _ *types.ServiceConfig) error {
		p.selected = append(p.selected, name)
		return nil
	})
}

// projectName is all that ps, logs and down need of the files.
func (c *commands) projectName(ctx context.Context) (string, error) {
	if c.name != "" {
		return c.name, nil
	}
	p, err := c.skim(ctx)
	if err != nil {
		return "", errors.New(err.Error() + "; or name the project with -p")
	}
	return p.Name, nil
}

// skim reads the project without warnings, and without its env_files.
func (c *commands) skim(ctx context.Context) (*project, error) {
	return c.read(ctx, func(string) {}, func(o *loader.Options) { o.SkipResolveEnvironment = true })
}

func (c *commands) read(ctx context.Context, warn func(string), more ...func(*loader.Options)) (*project, error) {
	defer logrus.SetFormatter(logrus.StandardLogger().Formatter)
	logrus.SetFormatter(warnings(warn))
	o, err := c.findFiles(ctx)
	if err != nil {
		return nil, err
	}
	details := types.ConfigDetails{WorkingDir: o.WorkingDir, Environment: o.Environment}
	for _, f := range c.files {
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: f.Name, Content: f.Text})
	}
	loaded, err := loader.LoadWithContext(ctx, details, append(more, func(l *loader.Options) {
		name := cmp.Or(c.name, o.Environment[consts.ComposeProjectName])
		l.SetProjectName(cmp.Or(name, loader.NormalizeProjectName(filepath.Base(o.WorkingDir))), name != "")
		if l.Profiles = c.profiles; len(l.Profiles) == 0 {
			l.Profiles = strings.Fields(strings.ReplaceAll(o.Environment[consts.ComposeProfiles], ",", " "))
		}
	})...)
	if err != nil {
		return nil, locateError(c.files, err)
	}
	return &project{Project: loaded, files: c.files}, nil
}

// findFiles fills c.files, and returns the project's directory and variables.
func (c *commands) findFiles(ctx context.Context) (*cli.ProjectOptions, error) {
	options := func(directory string, more ...cli.ProjectOptionsFn) (*cli.ProjectOptions, error) {
		base := []cli.ProjectOptionsFn{cli.WithWorkingDirectory(directory), cli.WithOsEnv, cli.WithEnvFiles(c.envFiles...), cli.WithDotEnv}
		return cli.NewProjectOptions(nil, append(base, more...)...)
	}
	if len(c.files) == 0 {
		sources := c.sources
		if len(sources) == 0 {
			found, err := options(c.directory, cli.WithConfigFileEnv, cli.WithDefaultConfigPath)
			if err != nil {
				return nil, err
			}
			sources = found.ConfigPaths
		}
		for _, source := range sources {
			files, err := c.verbs.Read(ctx, shortPath(source))
			if err != nil {
				return nil, err
			}
			c.files = append(c.files, files...)
		}
	}
	if len(c.files) == 0 {
		return nil, errors.New("there is no compose.yaml or docker-compose.yml here or above; name a file with -f")
	}
	directory := "."
	if info, err := os.Stat(c.files[0].Name); err == nil && info.Mode().IsRegular() {
		directory = filepath.Dir(c.files[0].Name)
	}
	return options(cmp.Or(c.directory, directory))
}

func shortPath(path string) string {
	if here, err := os.Getwd(); err == nil {
		return strings.TrimPrefix(path, here+"/")
	}
	return path
}

// warnings turns what the loader logs into holon's warnings.
type warnings func(string)

func (warn warnings) Format(entry *logrus.Entry) ([]byte, error) {
	if !strings.Contains(entry.Message, "`version` is obsolete") { // true, and harmless
		warn(entry.Message)
	}
	return nil, nil
}

// plan converts the selected services, and prints what is not honoured.
func (c *commands) plan(p *project, o convert.Options) (*convert.Plan, error) {
	o.Files, o.Namespace = os.DirFS("/"), c.namespace(p.Name)
	plan := convert.Project(p.Project, o)
	plan.Services = slices.DeleteFunc(plan.Services, func(s convert.Service) bool { return !slices.Contains(p.selected, s.Name) })
	var err error
	for _, note := range plan.Notes {
		switch text := locate(p.files, note.Path, note.Item) + ": " + note.String(); {
		case note.Path[0] == "services" && !slices.Contains(p.selected, note.Path[1]):
		case note.Fatal:
			c.PrintError(text)
			err = term.ErrPrinted
		default:
			c.Warn(text)
		}
	}
	if len(plan.Services) == 0 {
		return nil, errors.New("the project has no active service; enable a profile with --profile")
	}
	return plan, err
}

func (c *commands) namespace(project string) string {
	return cmp.Or(c.Namespace, convert.Name(project))
}
