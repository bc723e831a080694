package compose

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/compose/internal/saved"
	"holon/cmd/holon/compose/internal/source"
	"holon/cmd/holon/term"
)

// File is a Compose file.
type File = source.File

// IsFile tells a Compose file from a manifest.
func IsFile(text []byte) bool { return source.IsFile(text) }

// project is a loaded project with the files that it came from.
type project struct {
	*types.Project
	files    []File
	named    []string // the services that the user named, or all active ones
	selected []string // these with the services that share their pods, and with their dependencies unless --no-deps is given
	leftOut  []string // those that need no image
}

// load reads the project as Docker Compose would. Naming a service enables its profiles.
func (c *commands) load(ctx context.Context, services []string, dependencies bool) (*project, error) {
	p, err := c.read(ctx, false)
	if err != nil {
		return nil, err
	}
	for _, name := range services {
		if known := append(p.ServiceNames(), p.DisabledServiceNames()...); !slices.Contains(known, name) {
			return nil, term.Usagef("the project has no service %q%s", name, term.Suggest(name, known))
		}
		c.profiles = slices.Concat(c.profiles, p.Profiles, p.DisabledServices[name].Profiles)
	}
	if len(services) == 0 {
		services = p.ServiceNames()
	} else if p, err = c.read(ctx, false); err != nil { // anew, because the loader checks active services only
		return nil, err
	}
	if p.named = services; len(services) == 0 {
		return nil, errors.New("the project has no active service; enable a profile with --profile")
	}
	seen := map[string]bool{}
	for queue := slices.Clone(services); len(queue) > 0; queue = queue[1:] {
		service, active := p.Services[queue[0]]
		if !active || seen[service.Name] {
			continue
		}
		seen[service.Name], p.selected = true, append(p.selected, service.Name)
		if queue = append(queue, convert.Podmates(p.Project, service.Name)...); dependencies {
			queue = append(queue, service.GetDependencies()...)
		}
	}
	slices.Sort(p.selected)
	return p, nil
}

// projectName is all that ps and logs need of the files.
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
func (c *commands) skim(ctx context.Context) (*project, error) { return c.read(ctx, true) }

func (c *commands) read(ctx context.Context, skim bool) (*project, error) {
	o := source.Options{
		Name: c.name, Directory: c.directory, Profiles: c.profiles, EnvFiles: c.envFiles, Skim: skim, Decode: c.verbs.Decode, Warn: c.Warn,
	}
	if skim {
		o.Warn = func(string) {}
	}
	loaded, err := c.origin.load(ctx, o)
	if err != nil {
		return nil, err
	}
	return &project{Project: loaded, files: c.files}, nil
}

// loadLocal reads the files of this machine, and takes what that lacks from those that the cluster keeps.
func (c *commands) loadLocal(ctx context.Context, o source.Options) (*types.Project, error) {
	if err := c.findFiles(ctx, o); err != nil {
		return nil, err
	}
	if err := c.openShelf(ctx, o); err != nil {
		return nil, err
	}
	o.Directory = c.directory
	c.lend(&o)
	if len(c.files) == 0 {
		return nil, errors.New("there is no compose.yaml or docker-compose.yml here or above; name a file with -f")
	}
	return source.Load(ctx, c.files, o)
}

// findFiles fills c.files.
func (c *commands) findFiles(ctx context.Context, o source.Options) (err error) {
	if len(c.files) > 0 {
		return nil
	}
	sources := c.sources
	if len(sources) == 0 {
		if sources, err = source.Discover(o); err != nil {
			return err
		}
	}
	for _, name := range sources {
		files, err := c.verbs.Read(ctx, shortPath(name))
		if err != nil {
			return err
		}
		c.files = append(c.files, files...)
	}
	return nil
}

func shortPath(path string) string {
	if here, err := os.Getwd(); err == nil {
		return strings.TrimPrefix(path, here+"/")
	}
	return path
}

// notesMax bounds the warnings, and the errors, that are printed.
const notesMax = 200

// localFiles is what the conversion of a project on this machine may read.
func (c *commands) localFiles(warn func(string)) fs.FS {
	return overlay{c.shelf, func(name string) { c.borrowed(warn, name) }}
}

// options completes those of a conversion with what this command knows.
func (c *commands) options(p *project, known *convert.Options, warn func(string)) convert.Options {
	o := *known
	o.OwnerOf, o.Namespace, o.Selected = saved.OwnerOf, c.namespace(p.Name), p.selected
	c.origin.place(&o, warn)
	return o
}

// plan converts the selected services, and tells what is not honoured.
func (c *commands) plan(p *project, o convert.Options, warn func(string)) (*convert.Plan, error) {
	plan := convert.Project(p.Project, c.options(p, &o, warn))
	var err error
	lines, told := source.NewLocator(p.files), map[bool]int{}
	for _, note := range plan.Notes {
		if told[note.Fatal]++; told[note.Fatal] > notesMax {
			continue
		}
		if text := lines.Locate(note.Path, note.Item) + ": " + note.String(); note.Fatal {
			c.PrintError(c.shelf.unscratched(text))
			err = term.ErrPrinted
		} else {
			warn(text)
		}
	}
	if more := told[false] - notesMax; more > 0 {
		warn("there are " + term.Plural(more, "more warning"))
	}
	return plan, err
}

func (c *commands) namespace(project string) string {
	return cmp.Or(c.Namespace, convert.Name(project))
}
