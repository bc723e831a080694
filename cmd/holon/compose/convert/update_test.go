package convert

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state/defaults"
	"holon/runtime"
)

// site is a project on a cluster of two nodes that runs whatever is applied, on n1.
type site struct {
	t *testing.T
	Options
}

func newSite(t *testing.T) *site {
	s := &site{t, options()}
	s.Defaults, s.Images, s.Cluster.PodRanges = defaults.New(defaults.Project), map[string]Image{}, []string{"10.244.0.0/14"}
	for _, name := range []string{"n1", "n2"} {
		s.Cluster.Nodes = append(s.Cluster.Nodes, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{corev1.LabelHostname: name}}})
	}
	return s
}

// database makes db stand for an image with a VOLUME and a HEALTHCHECK.
func (s *site) database(id string) {
	s.Images["db"] = Image{Name: "db", IDs: map[string]string{"amd64": id}, Config: &runtime.ImageConfig{
		Volumes: []string{"/data/"}, Healthcheck: &runtime.Healthcheck{Test: []string{"CMD", "ping"}},
	}}
}

// up applies a file unless that is refused. It returns the services that get new containers, and the notes.
func (s *site) up(file string) (replaced, notes string) {
	s.t.Helper()
	plan := Project(load(s.t, file), s.Options)
	s.Recreate, s.Renew = nil, nil
	for _, note := range plan.Notes {
		notes += note.String() + "\n"
	}
	if slices.ContainsFunc(plan.Notes, func(n Note) bool { return n.Fatal }) {
		return "refused", notes
	}
	var names []string
	for _, service := range plan.Services {
		if before := Find(s.Cluster.Live, service.Workload); before == nil || revision(before) != revision(service.Workload) {
			names = append(names, service.Name)
		}
	}
	objects := plan.Objects()[1:]
	for _, o := range objects {
		checkHonoured(s.t, o)
	}
	s.set(append(s.Cluster.Live.Without(objects), objects...))
	return strings.Join(names, " "), notes
}

func (s *site) set(live Live) {
	s.Cluster.Live, s.Cluster.Pods = live, nil
	for _, o := range live.Workloads() {
		template := templateOf(o)
		pod := corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
		if o.GetKind() == "Job" {
			pod.Status.Phase = corev1.PodSucceeded
			setCondition(o, "Complete")
		}
		pod.Namespace, pod.Name, pod.Spec.NodeName = o.GetNamespace(), o.GetName(), "n1"
		s.Cluster.Pods = append(s.Cluster.Pods, pod)
	}
}

// expect runs up, and fails unless it replaces exactly some services and says some things.
func (s *site) expect(why, file, want string, says ...string) {
	s.t.Helper()
	replaced, notes := s.up(file)
	if replaced != want || slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(notes, text) }) {
		s.t.Fatalf("%s: got %q, want %q and the words %q in:\n%s", why, replaced, want, says, notes)
	}
}

func (s *site) pod(service string) corev1.PodTemplateSpec {
	return templateOf(s.Cluster.Live.Workloads().Of(service)[0])
}

func (s *site) expectClaims(why, service string, want ...string) {
	s.t.Helper()
	if pod := s.pod(service); !slices.Equal(claimsOf(&pod.Spec), want) {
		s.t.Fatalf("%s: %s mounts %v, want %v", why, service, claimsOf(&pod.Spec), want)
	}
}

// down does what the command does for a project that renews its anonymous volumes.
func (s *site) down() {
	for _, claim := range s.Cluster.Live.Anonymous("shop", s.Cluster.Live.Services()...) {
		annotate(claim, ReleasedAnnotation)
	}
	s.set(s.Cluster.Live.Claims())
}

func annotate(o *unstructured.Unstructured, key string) {
	annotations := o.GetAnnotations()
	annotations[key] = "true"
	o.SetAnnotations(annotations)
}

// age makes the objects look as if the first version of holon compose had made them.
func (s *site) age() {
	for _, o := range s.Cluster.Live {
		o.SetAnnotations(map[string]string{NodeAnnotation: "n1"})
	}
	s.Defaults = nil
}

var dataClaim = "db-" + digest("/data")

func TestAnImagesVolumeLastsAsLongAsDockerKeepsIt(t *testing.T) {
	const file = "services: {db: {image: db, command: [%s]}}"
	s := newSite(t)
	s.database("one")
	s.expect("the first up", fmt.Sprintf(file, "a"), "db")
	s.expectClaims("at first", "db", dataClaim)
	s.expect("nothing has changed", fmt.Sprintf(file, "a"), "")
	s.database("two")
	s.expect("a new image", fmt.Sprintf(file, "a"), "db")
	s.expect("the same image", fmt.Sprintf(file, "a"), "")
	s.Recreate = []string{"db"}
	s.expect("--force-recreate", fmt.Sprintf(file, "a"), "db")
	s.Images = nil
	s.expect("nobody tells about images", fmt.Sprintf(file, "a"), "")
	s.expect("nor about the next version", "services: {db: {image: 'db:2'}}", "db")
	s.expectClaims("after all that", "db", dataClaim)

	s.Images = map[string]Image{}
	s.database("two")
	s.set(s.Cluster.Live.Claims())
	s.expect("the workload was deleted by hand", fmt.Sprintf(file, "b"), "db")
	s.expectClaims("without a down", "db", dataClaim)
	s.down()
	s.expect("after down", fmt.Sprintf(file, "b"), "db", "kept as pvc/"+dataClaim)
	s.expect("again", fmt.Sprintf(file, "b"), "")
	s.Renew = []string{"db"}
	s.expect("--renew-anon-volumes", fmt.Sprintf(file, "b"), "db")
	s.expectClaims("renewed twice", "db", dataClaim+"-3")
	s.down()
	s.Defaults = nil
	s.expect("the default is declined", fmt.Sprintf(file, "b"), "db")
	s.expectClaims("without the default", "db", dataClaim+"-3")
	s.expect("the file mounts something there", "services: {db: {image: db, tmpfs: [/data]}}", "db", "kept as pvc/"+dataClaim+"-3")
	s.expectClaims("under a tmpfs", "db")
}

func TestAnOldProjectIsLeftAsItRuns(t *testing.T) {
	const file = `
services:
  db: {image: db, command: [%s], networks: [back]}
  once: {image: db, restart: "no"}
  web: {image: web, volumes: [/cache], tmpfs: ["/run:mode=750"], ulimits: {nofile: 9}, sysctls: {net.core.somaxconn: %d}}
networks: {back: {internal: true}}`
	unchanged := fmt.Sprintf(file, "a", 1)
	old := func() *site {
		s := newSite(t)
		s.Defaults, s.Cluster.Outdated = nil, []string{"n2"}
		s.up(unchanged)
		s.age()
		// These are what holon 921c3eb makes of the file.
		for service, want := range map[string]string{"db": "d3bf5fb782", "once": "5ba0265318", "web": "246815bd2b"} {
			if got := s.pod(service).Annotations[RevisionAnnotation]; got != want {
				t.Errorf("%s has the revision %s, want %s", service, got, want)
			}
		}
		s.database("one")
		return s
	}
	s := old()
	s.expect("among old nodes", unchanged, "", "do not apply until holon is updated on n2", "what it has in /data lasts only")
	s.Cluster.Outdated = nil
	s.expect("after the update", unchanged, "", "modes of tmpfs and sysctls and ulimits do not apply", "networks do not isolate")
	if hasPolicy := len(s.Cluster.Live.ofKind("NetworkPolicy")) > 0; hasPolicy {
		t.Error("the project is isolated without having asked")
	}
	s.expect("other sysctls", fmt.Sprintf(file, "a", 2), "web")
	if got := s.pod("web").Annotations; got["holon.dev/sysctls"] != "net.core.somaxconn=2" || got["holon.dev/tmpfs"] != "run=750:0:0" {
		t.Errorf("the new pod has %v", got)
	}

	s = old()
	s.Cluster.Outdated, s.Defaults = nil, defaults.New(defaults.Project)
	s.expect("all defaults are adopted", unchanged, "")
	s.expectClaims("after the adoption", "web", "web-"+digest("/cache"))
	s.database("two")
	s.expect("a new image", unchanged, "once", "with its old image")
	s.expect("still a new image", unchanged, "", "with its old image")
	s.expect("a change of the database", fmt.Sprintf(file, "b", 1), "refused", "would lose what this one has in /data")
	s.expect("no replica", strings.Replace(unchanged, "command:", "scale: 0, command:", 1), "refused")
	s.expect("a volume over its data", strings.Replace(unchanged, "command:", "volumes: ['/srv/db:/data'], command:", 1), "refused")
	s.Recreate = []string{"db"}
	s.expect("--force-recreate", unchanged, "refused")
	s.Renew = []string{"db"}
	s.expect("--renew-anon-volumes", unchanged, "db")
	s.expectClaims("in the end", "db", dataClaim)
}

func TestReplicasHaveNoClaims(t *testing.T) {
	const file = "services: {db: {image: db, command: [%s], deploy: {%s}}}"
	for _, deploy := range []string{"mode: global", "replicas: 2"} {
		s := newSite(t)
		s.database("one")
		s.expect(deploy, fmt.Sprintf(file, "a", deploy), "db")
		s.expect(deploy, fmt.Sprintf(file, "b", deploy), "db")
		s.expectClaims(deploy, "db")
	}
}

func TestNoDepsLeavesADependencyAndItsFollowers(t *testing.T) {
	const file = "services: {db: {image: a, command: [%s]}, web: {image: a, depends_on: {db: {condition: service_started, restart: true}}}}"
	s := newSite(t)
	s.up(fmt.Sprintf(file, "a"))
	s.Selected = []string{"web"}
	s.expect("--no-deps", fmt.Sprintf(file, "b"), "")
	s.Selected = nil
	s.expect("all", fmt.Sprintf(file, "b"), "db web")
}

func TestAPlanThatCannotWorkIsRefused(t *testing.T) {
	const running = `
services:
  db: {image: a, volumes: ["data:/data"]}
  web: {image: a, ports: ["80:80"]}
volumes: {data: {}}`
	for name, tc := range map[string]struct{ file, want, says string }{
		"a renamed service":  {strings.Replace(running, "web", "front", 1), "refused", "port 80 of n1 is taken by web, which the file no longer has"},
		"a renamed database": {strings.Replace(running, "db", "sql", 1), "refused", "db, which the file no longer has, still runs"},
		"a backup":           {strings.Replace(running, "db: {", "backup: {command: [tar], ", 1), "backup", ""},
		"another protocol":   {"services: {dns: {image: a, ports: ['80:80/udp']}}", "dns", ""},
		"a port in use":      {"services: {web: {image: a, ports: ['80:80']}, z: {image: a, ports: ['80:81']}}", "z", "published on another node"},
		"and a bind mount": {
			"services: {web: {image: a, ports: ['80:80']}, z: {image: a, ports: ['80:81'], volumes: ['/srv:/srv']}}", "refused", "taken by pod shop/web",
		},
		"a port twice": {
			"services: {x: &x {image: a, ports: ['81:81'], volumes: ['/srv:/srv']}, z: *x}", "refused", "taken by the service x",
		},
		"too many replicas":  {strings.Replace(running, "ports", "scale: 3, ports", 1), "refused", "there are 2"},
		"an unknown node":    {"services: {x: {image: a, deploy: {placement: {constraints: [node.hostname==n3]}}}}", "refused", "hostname==n3"},
		"away from its data": {strings.Replace(running, "db: {", "db: {deploy: {placement: {constraints: [node.hostname!=n1]}}, ", 1), "refused", "which is on n1"},
		"an external volume": {"services: {x: {image: a, volumes: ['gone:/x']}}\nvolumes: {gone: {external: true}}", "refused", "no PersistentVolumeClaim gone"},
		"an external secret": {"services: {x: {image: a, secrets: [key]}}\nsecrets: {key: {external: true}}", "refused", "no Secret key"},
		"too many mounts": {
			"services: {x: {image: a, tmpfs: [" + manyPaths(entriesMax+1) + "]}}", "refused", "split",
		},
	} {
		s := newSite(t)
		s.up(running)
		s.Cluster.Live.Claims()[0].SetAnnotations(map[string]string{"volume.kubernetes.io/selected-node": "n1"})
		s.expect(name, tc.file, tc.want, tc.says)
	}
	s := newSite(t)
	s.up(running)
	s.Cluster.RemovesOrphans = true
	s.expect("--remove-orphans", strings.NewReplacer("web", "front", "db", "sql").Replace(running), "front sql")
}

func manyPaths(n int) (list string) {
	for i := range n {
		list += fmt.Sprintf("/%d, ", i)
	}
	return list
}

func TestAPortThatMovesIsFreedFirst(t *testing.T) {
	s := newSite(t)
	s.up("services: {api: {image: a}, web: {image: a, ports: ['80:80']}}")
	plan := Project(load(t, "services: {api: {image: a, ports: ['80:80']}, web: {image: a}}"), s.Options)
	if got := plan.Services[0].Evicts; len(plan.Notes) > 0 || len(got) != 1 || got[0].GetName() != "web" {
		t.Errorf("api evicts %v, with the notes %v", got, plan.Notes)
	}
}

func TestAVolumesNameIsTheHosts(t *testing.T) {
	const file = "services: {db: {image: a, volumes: ['data:/data']}}\nvolumes: {data: {name: %s}}"
	claim := func(namespace, project, name, volume string) *unstructured.Unstructured {
		o := &unstructured.Unstructured{Object: map[string]any{}}
		o.SetNamespace(namespace)
		o.SetName(name)
		o.SetLabels(map[string]string{ProjectLabel: project})
		o.SetAnnotations(map[string]string{volumeAnnotation: volume, "volume.kubernetes.io/selected-node": "n2"})
		return o
	}
	claims := Live{
		claim("staging", "shop", "orders", "orders"), claim("a", "a", "orders", "a_orders"), claim("b", "b", "orders", "orders"),
		claim("old", "old", "files", ""),
	}
	for volume, want := range map[string]string{"orders": "b false", "old_files": "old false", "files": "old true", "shop_data": " false", "new": " false"} {
		if e := Namesakes(load(t, fmt.Sprintf(file, volume)), "shop", claims)["data"]; fmt.Sprint(e.Namespace, " ", e.Unsure) != want {
			t.Errorf("%s is %+v, want %s", volume, e, want)
		}
	}

	orders := fmt.Sprintf(file, "orders")
	lent := map[string]Elsewhere{"data": {Namespace: "b", Claim: "orders", Node: "n2", Path: "/kept/pvc-1"}}
	away := map[string]Elsewhere{"data": {Namespace: "b", Claim: "orders", Node: "n2", Away: true}}
	s := newSite(t)
	s.Elsewhere = away
	s.expect("its node is away", orders, "refused", "does not answer")
	s.Elsewhere = lent
	s.expect("a new project", orders, "db")
	if spec := s.pod("db").Spec; spec.Volumes[0].HostPath.Path != "/kept/pvc-1" || !strings.Contains(encode(spec.Affinity), `["n2"]`) {
		t.Errorf("the pod is %s", encode(spec))
	}
	if user := s.Cluster.Live.UserOf(claims[2]); user != "deployment shop/db" {
		t.Errorf("down -v of the lender finds the user %q", user)
	}
	s.Elsewhere = away
	s.expect("its node has gone away", orders, "")
	unknown := map[string]Elsewhere{"data": {Unknown: "list the claims"}}
	s.Elsewhere = unknown
	s.expect("a confined user keeps what was borrowed", orders, "")

	s = newSite(t)
	s.Elsewhere = unknown
	s.expect("and does not start on an empty volume", orders, "refused", "the right to list the claims")

	s = newSite(t)
	s.Elsewhere, s.Defaults = lent, nil
	s.expect("an old project", orders, "db", "orders is not shared with pvc/orders in namespace b")
	s.Defaults = defaults.New(defaults.Project)
	s.expect("which adopts the default", orders, "", "has its own data here")
}

func TestWhatDownDeletes(t *testing.T) {
	const main = `
services:
  db: {image: db, volumes: ["data:/a", "both:/b"]}
  debug: {image: a, volumes: ["dumps:/a"], profiles: [debug]}
volumes: {data: {}, both: {}, dumps: {}, scratch: {}}`
	s := newSite(t)
	s.database("one")
	s.up(strings.Replace(main, ", profiles: [debug]", "", 1))
	s.up("services: {test: {image: db, command: [t], volumes: ['scratch:/a', 'both:/b']}}\nvolumes: {scratch: {}, both: {}}")
	for _, version := range []string{"this", "the first"} {
		var names []string
		staying := s.Cluster.Live.Without(s.Cluster.Live.Of("db"))
		for _, claim := range s.Cluster.Live.VolumesOf(load(t, main)) {
			names = append(names, claim.GetName()+staying.UserOf(claim))
		}
		if slices.Sort(names); !slices.Equal(names, []string{"bothdeployment shop/test", "data", dataClaim}) {
			t.Errorf("of the claims of %s version, down -v takes %v", version, names)
		}
		s.age()
	}
}
