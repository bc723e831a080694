package convert

import (
	"testing"

	"holon/crdt/state/defaults"
)

func TestServicesThatShareAVolumeAreFreeToMoveOnceThatIsAdopted(t *testing.T) {
	const file = "services: {php: {image: php, volumes: ['site:/www']}, web: {image: web, volumes: ['site:/www']}}\nvolumes: {site: {}}"
	s := newSite(t)
	pinned := func() bool {
		return s.pod("web").Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil
	}
	s.Defaults = nil
	if s.expect("an earlier project", file, "php web"); !pinned() {
		t.Error("a project that has adopted nothing is not tied to its node")
	}
	s.Defaults = defaults.New(defaults.Project)
	if s.expect("it is adopted", file, "php web"); pinned() {
		t.Error("the services are still tied to the project's node")
	}
}
