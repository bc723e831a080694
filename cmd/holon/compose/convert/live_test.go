package convert

import (
	"strings"
	"testing"
)

func TestWhatAnUpdateDeletes(t *testing.T) {
	o := options()
	o.Built = map[string]string{"web": "localhost/shop/web:1"}
	live := Live(Project(load(t, `
services:
  changed: {image: old, restart: "no"}
  debug: {image: debug}
  failed: {image: job, restart: "no"}
  my_db: {image: db}
  server: {image: db, restart: on-failure, healthcheck: {test: ping}}
  gone: {image: db, volumes: [/data]}
  once: {image: job}
  same: {image: job, restart: "no"}
  web: {build: ., container_name: front, volumes: [/cache]}`), o).Objects())
	setCondition(live.Labelled(ServiceLabel, "failed")[1], "Failed")
	setCondition(live.Labelled(ServiceLabel, "same")[1], "Complete")
	setCondition(live.Labelled(ServiceLabel, "server")[1], "Complete")
	project := load(t, `
services:
  changed: {image: new, restart: "no"}
  debug: {image: debug, profiles: [debug]}
  failed: {image: job, restart: "no"}
  my-db: {image: db}
  server: {image: db, restart: on-failure, healthcheck: {test: ping}}
  once: {image: job, restart: "no"}
  same: {image: job, restart: "no"}
  web: {build: .}`)
	plan := Project(project, o)
	var replaced Live
	for i := range plan.Services {
		replaced = append(replaced, live.Replaced(&plan.Services[i])...)
	}
	for want, objects := range map[string]Live{
		"Service/gone Deployment/gone":                                       live.Orphans(project),
		"Job/changed Job/failed Deployment/my-db Deployment/once Job/server": replaced,
		"Deployment/once Service/front":                                      live.Unused(plan),
	} {
		var names []string
		for _, o := range objects {
			names = append(names, o.GetKind()+"/"+o.GetName())
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if node, built := live.Node(), live.Built(project); node != "n1" || len(built) != 1 || built["web"] != o.Built["web"] {
		t.Errorf("the objects remember node %q and the images %v", node, built)
	}
}

func TestAVolumeThatBecameExternalIsKept(t *testing.T) {
	const services = "services: {db: {image: db, volumes: ['data:/data', 'cache:/cache']}}\n"
	claims := Live(Project(load(t, services+"volumes: {data: {}, cache: {}}"), options()).Services[0].Objects[1:])
	own := claims.NotExternal(load(t, services+"volumes: {data: {external: true, name: shop_data}, cache: {}}"))
	if len(own) != 1 || own[0].GetName() != "cache" {
		t.Errorf("down -v would delete %v", own)
	}
}
