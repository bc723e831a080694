package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/spf13/cobra"

	"holon/cmd/holon/compose/convert"
	"holon/cmd/holon/compose/internal/source"
	"holon/cmd/holon/internal/operation"
	"holon/cmd/holon/term"
	"holon/internal/intent"
	"holon/runtime"
)

// tagLength is how much of an image's ID is its tag. Nodes fetch images by name, so each build needs a name of its own.
const tagLength = 12

func (c *commands) buildCommand() *cobra.Command {
	var noCache, pull bool
	var arguments []string
	cmd := &cobra.Command{
		Use:     "build [SERVICE...]",
		Short:   "Build the services' images for the next 'up'",
		Example: "  holon compose build --pull && holon compose up",
		RunE: func(cmd *cobra.Command, services []string) error {
			p, err := c.load(cmd.Context(), services, false)
			if err != nil {
				return err
			}
			for name := range p.Services {
				if b := p.Services[name].Build; b != nil {
					b.NoCache, b.Pull, b.Args = b.NoCache || noCache, b.Pull || pull, maps.Collect(maps.All(b.Args))
					maps.Copy(b.Args, types.NewMappingWithEquals(arguments).Resolve(p.Environment.Resolve))
				}
			}
			return c.buildForLater(cmd.Context(), p)
		},
	}
	cmd.Flags().BoolVar(&noCache, "no-cache", false, "use no layer of an earlier build")
	cmd.Flags().BoolVar(&pull, "pull", false, "pull newer base images")
	cmd.Flags().StringArrayVar(&arguments, "build-arg", nil, "NAME=VALUE for the Dockerfile")
	return cmd
}

// buildForLater builds images, and notes them where the next up looks.
func (c *commands) buildForLater(ctx context.Context, p *project) error {
	k, err := c.connect(p.Name)
	if err != nil {
		return err
	}
	s, err := c.look(ctx, k, p, "")
	if err != nil {
		return err
	}
	built := map[string]string{}
	if err := c.buildImages(ctx, p, built, true); err != nil || len(built) == 0 {
		return err
	}
	first := c.newStarter(k, convert.Project(p.Project, c.options(p, &s.Options, func(string) {})), nil)
	if err := first.applyNamespace(ctx); err != nil {
		return err
	}
	return c.operate(ctx, k, intent.Up, func(ctx context.Context, _ *operation.Operation) error {
		record, err := k.record(ctx) // again, since an up may have changed the flags during the build
		var stored settings
		if record != nil {
			stored = settingsOf(record.GetAnnotations())
		} else if err == nil && s.New {
			err = first.apply(ctx, first.plan.Record)
		}
		if err != nil {
			return err
		}
		stored.Built = maps.Collect(maps.All(stored.Built))
		maps.Copy(stored.Built, built)
		return k.remember(ctx, map[string]string{settingsAnnotation: stored.String()})
	})
}

// buildImages adds to built the images that the selected services lack, or all of theirs again.
func (c *commands) buildImages(ctx context.Context, p *project, built map[string]string, again bool) error {
	fresh := map[string]bool{}
	for _, user := range p.selected {
		name := convert.Builder(p.Project, user)
		if fresh[name] || !p.builds(user, built, again) {
			continue
		}
		term.Fprintf(c.Err, "building %s\n", name)
		image, err := c.build(ctx, p.Project, p.Services[name])
		if err != nil {
			return fmt.Errorf("%s: cannot build %s: %w", source.Locate(p.files, []string{"services", name, "build"}, ""), name, err)
		}
		if err := c.verbs.LoadImage(ctx, image); err != nil {
			return err
		}
		// As with Docker, other projects can run it by the name in the file. Written in full, that is not taken for ./web.
		if public, err := runtime.ParseImageName(p.Services[name].Image); err == nil {
			if err := c.verbs.LoadImage(ctx, cmp.Or(public.Local, public.Full)); err != nil {
				return err
			}
		}
		built[name], fresh[name] = image, true
	}
	return nil
}

// builds reports whether the image of a service has to be built.
func (p *project) builds(service string, built map[string]string, again bool) bool {
	name := convert.Builder(p.Project, service)
	return name != "" && !slices.Contains(p.leftOut, service) && (built[name] == "" || again || p.Services[name].PullPolicy == types.PullPolicyBuild)
}

// checkBuilt is for the console, which must not build from the files of the machine that serves it.
func (p *project) checkBuilt(built map[string]string) error {
	for _, service := range p.selected {
		if name := convert.Builder(p.Project, service); p.builds(service, built, false) {
			return fmt.Errorf("%s: services.%s.build: the console cannot build; name an image instead, or use 'holon compose up'",
				source.Locate(p.files, []string{"services", name, "build"}, ""), name)
		}
	}
	return nil
}

func (c *commands) build(ctx context.Context, p *types.Project, service types.ServiceConfig) (image string, err error) {
	if _, err := exec.LookPath("podman"); err != nil {
		return "", errors.New("podman is not installed on this machine; install it, or run this on a node")
	}
	scratch, err := os.MkdirTemp("", "holon-build")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(scratch)
	args, files := buildArguments(p, service, scratch)
	env := os.Environ()
	if config, ok := searchingDockerHub(registriesConf()); ok {
		path := filepath.Join(scratch, "registries.conf")
		files[path], env = config, append(env, registriesVariable+"="+path)
	}
	for path, text := range files {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	podman := func(args ...string) error {
		cmd := exec.CommandContext(ctx, "podman", args...)
		cmd.Env, cmd.Stdout, cmd.Stderr = env, term.Exact(c.Err), term.Exact(c.Err)
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("podman %s: %w", args[0], err)
		}
		return nil
	}
	idFile := filepath.Join(scratch, "id")
	if err := podman(append([]string{"build", "--iidfile=" + idFile}, args...)...); err != nil {
		return "", err
	}
	text, err := os.ReadFile(idFile)
	if err != nil {
		return "", err
	}
	id := strings.TrimPrefix(strings.TrimSpace(string(text)), "sha256:")
	image = fmt.Sprintf("%s:%.*s", convert.BuiltImage(p.Name, service.Name), tagLength, id)
	return image, podman("tag", id, image)
}

// buildArguments returns those of `podman build`, and the files that it expects in a scratch directory.
func buildArguments(p *types.Project, service types.ServiceConfig, scratch string) (args []string, files map[string]string) {
	b := service.Build
	args, files = []string{"--format=docker", "--layers"}, map[string]string{} // the OCI format has no SHELL instruction
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				args = append(args, flag+"="+value)
			}
		}
	}
	addPairs := func(flag string, pairs map[string]string) {
		for _, key := range slices.Sorted(maps.Keys(pairs)) {
			add(flag, key+"="+pairs[key])
		}
	}
	write := func(text string) string {
		path := filepath.Join(scratch, strconv.Itoa(len(files)))
		files[path] = text
		return path
	}
	switch {
	case b.DockerfileInline != "":
		add("--file", write(b.DockerfileInline))
	case b.Dockerfile == "Dockerfile": // the default, with which Podman also finds a Containerfile
	case filepath.IsAbs(b.Context) && !filepath.IsAbs(b.Dockerfile):
		add("--file", filepath.Join(b.Context, b.Dockerfile))
	default:
		add("--file", b.Dockerfile)
	}
	add("--tag", append([]string{convert.BuiltImage(p.Name, service.Name), service.Image}, b.Tags...)...)
	add("--target", b.Target)
	add("--platform", service.Platform)
	add("--network", b.Network)
	add("--add-host", b.ExtraHosts.AsList(":")...)
	addPairs("--build-arg", b.Args.ToMapping())
	addPairs("--label", b.Labels)
	addPairs("--build-context", b.AdditionalContexts)
	for _, use := range b.Secrets {
		secret := p.Secrets[use.Source]
		if secret.File == "" {
			secret.File = write(p.Environment[secret.Environment])
		}
		add("--secret", "id="+cmp.Or(use.Target, use.Source)+",src="+secret.File)
	}
	if b.NoCache {
		args = append(args, "--no-cache")
	}
	if b.Pull {
		args = append(args, "--pull-always")
	}
	return append(args, b.Context), files
}

const registriesVariable = "CONTAINERS_REGISTRIES_CONF"

// registriesConf is the text of the registries.conf that Podman would read.
func registriesConf() string {
	const name = "containers/registries.conf"
	for _, path := range []string{os.Getenv(registriesVariable), filepath.Join(os.Getenv("HOME"), ".config", name), "/etc/" + name} {
		if text, err := os.ReadFile(path); err == nil {
			return string(text)
		}
	}
	return ""
}

var searchSetting = regexp.MustCompile(`(?m)^\s*(unqualified-search-registries|\[registries\.)`)

// searchingDockerHub makes "FROM nginx" mean what it means to Docker, unless a registries.conf has its own idea. Debian's has none.
func searchingDockerHub(config string) (string, bool) {
	name, err := runtime.ParseImageName("nginx")
	hub, _, _ := strings.Cut(name.Full, "/")
	return fmt.Sprintf("unqualified-search-registries = [%q]\n%s", hub, config), err == nil && !searchSetting.MatchString(config)
}
