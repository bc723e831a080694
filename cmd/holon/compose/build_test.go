package compose

import (
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
)

func TestBuildArguments(t *testing.T) {
	p := &types.Project{Name: "shop", Secrets: types.Secrets{"npm": {Environment: "TOKEN"}}, Environment: types.Mapping{"TOKEN": "t0ken"}}
	service := types.ServiceConfig{Name: "web"}
	service.Build = &types.BuildConfig{
		Context: "/srv/web", Dockerfile: "docker/Prod", Target: "final", Args: types.MappingWithEquals{"A": new("$(b)"), "UNSET": nil},
		Secrets: []types.ServiceSecretConfig{{Source: "npm"}},
	}
	const want = "--format=docker --layers --file=/srv/web/docker/Prod --tag=localhost/shop/web --target=final --build-arg=A=$(b) " +
		"--secret=id=npm,src=/scratch/0 /srv/web"
	if args, files := buildArguments(p, service, "/scratch"); strings.Join(args, " ") != want || files["/scratch/0"] != "t0ken" {
		t.Errorf("got %q with the files %v", args, files)
	}
}

func TestTheUsersRegistriesCount(t *testing.T) {
	for config, want := range map[string]bool{
		"# unqualified-search-registries = []\n[[registry]]\n": true,
		"unqualified-search-registries = []\n":                 false,
		"[registries.search]\n":                                false,
	} {
		if text, added := searchingDockerHub(config); added != want || !strings.HasSuffix(text, config) {
			t.Errorf("%q becomes %q, %v", config, text, added)
		}
	}
}
