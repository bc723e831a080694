package convert

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"holon/crdt/state/defaults"
	"holon/node/api/fields"
	"holon/runtime"
)

func options() Options {
	return Options{Namespace: "shop", Node: Node{Name: "n1", Address: "192.0.2.1"}, Files: fstest.MapFS{
		"srv/shop/password":       {Data: []byte("pa$$word $(HOME)\n")},
		"srv/shop/key.der":        {Data: []byte{0xff, 0}},
		"srv/shop/large":          {Data: make([]byte, dataBytesMax+1)},
		"srv/shop/nginx.conf":     {Data: []byte("root $document_root;\n"), Mode: 0o600},
		"srv/shop/site/cgi/hello": {Data: []byte("echo hello\n"), Mode: 0o755},
	}}
}

func load(t *testing.T, text string) *types.Project {
	t.Helper()
	project, err := loader.LoadWithContext(t.Context(), types.ConfigDetails{
		WorkingDir: "/srv/shop", ConfigFiles: []types.ConfigFile{{Filename: "compose.yaml", Content: []byte(text)}},
		Environment: types.Mapping{"TOKEN": "t0ken"},
	}, func(o *loader.Options) { o.SetProjectName("shop", true) })
	if err != nil {
		t.Fatal(err)
	}
	return project
}

// TestGolden converts the files in testdata; -rewrite refreshes what they expect. "convert" prints notes and objects, of which
// show=(PATH,...) selects fields; "notes" prints only those. The argument "remote" puts the node on another machine,
// "new" gives the project all defaults, and the image db has a VOLUME and a HEALTHCHECK.
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		if strings.HasPrefix(path, "testdata/layout/") { // TestLayout has those
			return
		}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			o := options()
			o.Node.Remote, o.Cluster.PodRanges = d.HasArg("remote"), []string{"10.244.0.0/14"}
			o.Images = map[string]Image{"db": {Name: "db", Config: &runtime.ImageConfig{
				Volumes: []string{"/db"}, Healthcheck: &runtime.Healthcheck{Test: []string{"CMD-SHELL", "ping"}, Interval: 4 * time.Second, Retries: 7},
			}}}
			if d.HasArg("new") {
				o.Defaults = defaults.New(defaults.Project)
			}
			if d.HasArg("no-policies") {
				o.Cluster.NoPolicies = "n2 cannot enforce NetworkPolicies"
			}
			plan := Project(load(t, d.Input), o)
			if !reflect.DeepEqual(plan, Project(load(t, d.Input), o)) {
				t.Error("a second conversion differs from the first")
			}
			var out strings.Builder
			for _, note := range plan.Notes {
				fmt.Fprintf(&out, "%s %v\n", map[bool]string{false: "warning:", true: "error:"}[note.Fatal], note)
			}
			if d.Cmd == "convert" {
				for _, object := range plan.Objects()[1:] {
					checkHonoured(t, object)
					fmt.Fprintf(&out, "== %s %s\n%s", object.GetKind(), object.GetName(), shown(t, d, object))
				}
			}
			return out.String()
		})
	})
}

// checkHonoured fails for a field that a node would warn of or refuse: that would be a loss without a note.
func checkHonoured(t *testing.T, o *unstructured.Unstructured) {
	table := map[string]fields.Table{
		"Deployment": fields.Deployment, "DaemonSet": fields.DaemonSet, "Job": fields.Job, "Service": fields.Service,
		"Secret": fields.Secret, "ConfigMap": fields.ConfigMap, "PersistentVolumeClaim": fields.Claim, "NetworkPolicy": fields.NetworkPolicy,
		"PersistentVolume": fields.Volume, "Ingress": fields.Ingress,
	}[o.GetKind()]
	for _, err := range table.Review(o.DeepCopy().Object, t.Errorf) {
		t.Error(err)
	}
}

func shown(t *testing.T, d *datadriven.TestData, o *unstructured.Unstructured) []byte {
	value := o.Object
	for _, arg := range d.CmdArgs {
		if arg.Key != "show" {
			continue
		}
		value = map[string]any{}
		for _, path := range arg.Vals {
			keys := strings.Split(strings.Replace(path, "pod.", "spec.template.spec.", 1), ".")
			if field, ok, _ := unstructured.NestedFieldNoCopy(o.Object, keys...); ok {
				value[keys[len(keys)-1]] = field
			}
		}
	}
	if len(value) == 0 {
		return nil
	}
	text, err := yaml.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestOnlyAChangedServiceGetsNewPods(t *testing.T) {
	const file = `
services:
  db: {image: db, environment: {PASSWORD: %s}}
  follower: {image: web, depends_on: {db: {condition: service_started, restart: true}}}
  web: {image: web, depends_on: [db], scale: %d}`
	before, after := Project(load(t, fmt.Sprintf(file, "old", 1)), options()), Project(load(t, fmt.Sprintf(file, "new", 3)), options())
	for i, s := range after.Services {
		if changed := revision(s.Workload) != revision(before.Services[i].Workload); changed != (s.Name != "web") {
			t.Errorf("%s has new pods: %v", s.Name, changed)
		}
	}
}
