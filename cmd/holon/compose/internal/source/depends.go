package source

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
)

// The loader looks for cycles by walking every path through depends_on, and 30 services can have a billion of those.
// So it gets the model without depends_on, which is checked here.

func takeDependencies(model map[string]any) (map[string]types.DependsOnConfig, error) {
	all := map[string]types.DependsOnConfig{}
	services, _ := model["services"].(map[string]any)
	for name, service := range services {
		fields, _ := service.(map[string]any)
		if fields["depends_on"] == nil {
			continue
		}
		var dependencies types.DependsOnConfig
		if err := loader.Transform(fields["depends_on"], &dependencies); err != nil {
			return nil, fmt.Errorf("services.%s.depends_on: %w", name, err)
		}
		all[name] = dependencies
		delete(fields, "depends_on")
	}
	return all, nil
}

func putDependencies(project *types.Project, all map[string]types.DependsOnConfig) error {
	for _, services := range []types.Services{project.Services, project.DisabledServices} {
		for name, service := range services {
			service.DependsOn = all[name]
			services[name] = service
		}
	}
	checked := map[string]bool{}
	for _, name := range project.ServiceNames() {
		if err := checkDependencies(project, []string{name}, checked); err != nil {
			return err
		}
	}
	return nil
}

// checkDependencies checks the last service of a path, and all that it depends on.
func checkDependencies(project *types.Project, path []string, checked map[string]bool) error {
	name := path[len(path)-1]
	if checked[name] {
		return nil
	}
	dependencies := project.Services[name].DependsOn
	for _, other := range slices.Sorted(maps.Keys(dependencies)) {
		_, active := project.Services[other]
		inactive, known := project.DisabledServices[other]
		switch at := slices.Index(path, other); {
		case at >= 0:
			return fmt.Errorf("services.%s.depends_on: dependency cycle detected: %s -> %s", name, strings.Join(path[at:], " -> "), other)
		case active:
			if err := checkDependencies(project, append(path, other), checked); err != nil {
				return err
			}
		case !known:
			return fmt.Errorf("service %q depends on undefined service %q", name, other)
		case dependencies[other].Required:
			return fmt.Errorf("service %q depends on %q, which is not active; add --profile %s", name, other, inactive.Profiles[0])
		}
	}
	checked[name] = true
	return nil
}
