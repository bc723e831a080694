// Package convert turns a Compose project into Kubernetes objects, and reads from pods how far a service has come.
// It only computes: the same project, files and options always give the same plan.
package convert

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state/valid"
)

// The labels and annotations by which later commands recognize a project's objects.
const (
	ProjectLabel = "compose.holon.dev/project"
	ServiceLabel = "compose.holon.dev/service"
	// NodeAnnotation remembers the project's node, so that asking another node moves nothing.
	NodeAnnotation = "compose.holon.dev/node"
	// RevisionAnnotation tells the pods that the file describes now from earlier ones.
	RevisionAnnotation = "compose.holon.dev/revision"
)

// Options are what a conversion needs besides the project.
type Options struct {
	Namespace string
	Node      Node
	Files     fs.FS             // the root of the file system that the project was loaded from
	Built     map[string]string // images by service, for those with a build section; BuiltImage if absent
}

// Node stands for the one host that a Compose file assumes.
type Node struct {
	Name    string // empty: unknown
	Address string // empty: unknown
	Remote  bool   // it does not see Options.Files
}

// Plan is what a project becomes.
type Plan struct {
	Namespace *unstructured.Unstructured
	Services  []Service // each after those that it depends on
	Notes     []Note
}

// Service is what one service becomes.
type Service struct {
	Name      string
	Objects   []*unstructured.Unstructured // what the workload needs; services that share a volume each list its claim
	Workload  *unstructured.Unstructured
	DependsOn types.DependsOnConfig

	unhealthyAfter time.Duration
}

// Note names a part of the file that is not honoured as written.
type Note struct {
	Path  []string // keys from the top of the file
	Item  string   // if Path leads to a list: text that the item contains
	Text  string
	Fatal bool // running the project anyway would be unsafe or pointless
}

func (n Note) String() string { return strings.Join(n.Path, ".") + ": " + n.Text }

// converter is the state that the services of a project share.
type converter struct {
	Options
	project *types.Project
	all     types.Services    // with those of inactive profiles, so that a profile does not change other services
	owners  map[string]string // DNS name -> service
	claims  map[string]string // claim -> volume
	done    []Service
	notes   []Note
}

// service is one service during its conversion.
type service struct {
	types.ServiceConfig
	c         *converter
	pod       corev1.PodTemplateSpec
	container corev1.Container
	objects   []*unstructured.Unstructured
	follows   []string // revisions of the dependencies whose updates restart it
	usesHost  bool     // it mounts files that differ from node to node
	hasClaims bool
}

// Project converts the active services of a project. A plan with a fatal note must not be applied.
func Project(project *types.Project, o Options) *Plan {
	c := &converter{Options: o, project: project, all: project.AllServices(), owners: map[string]string{}, claims: map[string]string{}}
	plan := &Plan{Namespace: &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": o.Namespace},
	}}}
	c.reserveNames()
	for _, name := range project.ServiceNames() {
		c.convert(name)
	}
	c.reviewNetworks()
	for _, name := range sortedKeys(project.Jobs) {
		c.note(Note{Path: []string{"jobs", name}, Text: "ignored: write a Job or a CronJob"})
	}
	plan.Services, plan.Notes = c.done, c.notes
	return plan
}

// convert converts a service once, after those that it depends on. The loader allows no cycles.
func (c *converter) convert(name string) Service {
	if i := slices.IndexFunc(c.done, func(s Service) bool { return s.Name == name }); i >= 0 {
		return c.done[i]
	}
	converted := (&service{ServiceConfig: c.project.Services[name], c: c}).convert()
	c.done = append(c.done, converted)
	return converted
}

func (s *service) convert() Service {
	dependsOn := s.dependencies()
	s.review()
	s.process()
	s.environment()
	s.security()
	s.resources()
	s.network()
	s.mounts()
	s.secretsAndConfigs()
	s.placement()
	unhealthyAfter := s.healthCheck()
	workload := s.workload()
	return Service{Name: s.Name, Objects: s.objects, Workload: workload, DependsOn: dependsOn, unhealthyAfter: unhealthyAfter}
}

// Objects lists each object of the plan once, before those that need it.
func (p *Plan) Objects() []*unstructured.Unstructured {
	all := []*unstructured.Unstructured{p.Namespace}
	for _, s := range p.Services {
		for _, o := range s.Objects {
			if Find(all, o) == nil {
				all = append(all, o)
			}
		}
		all = append(all, s.Workload)
	}
	return all
}

// Find returns the object of a list that has the kind and name of another, or nil.
func Find(list []*unstructured.Unstructured, like *unstructured.Unstructured) *unstructured.Unstructured {
	for _, o := range list {
		if o.GetKind() == like.GetKind() && o.GetName() == like.GetName() {
			return o
		}
	}
	return nil
}

func (c *converter) note(n Note) {
	if !slices.ContainsFunc(c.notes, func(other Note) bool { return other.String() == n.String() }) {
		c.notes = append(c.notes, n)
	}
}

// warn notes a field of the service, such as "deploy.mode", or the item of a list there.
func (s *service) warn(field, item, format string, args ...any) {
	s.c.note(Note{Path: s.path(field), Item: item, Text: fmt.Sprintf(format, args...)})
}

// refuse is warn for what keeps the project from running.
func (s *service) refuse(field, item, format string, args ...any) {
	s.c.note(Note{Path: s.path(field), Item: item, Text: fmt.Sprintf(format, args...), Fatal: true})
}

func (s *service) path(field string) []string {
	return append([]string{"services", s.Name}, strings.FieldsFunc(field, func(r rune) bool { return r == '.' })...)
}

func (s *service) labels() map[string]string {
	return map[string]string{ProjectLabel: LabelValue(s.c.project.Name), ServiceLabel: LabelValue(s.Name)}
}

func (s *service) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: name, Namespace: s.c.Namespace, Labels: s.labels()}
}

// placedMeta is meta for the objects that remember the project's node.
func (s *service) placedMeta(name string) metav1.ObjectMeta {
	meta := s.meta(name)
	if s.c.Node.Name != "" {
		metav1.SetMetaDataAnnotation(&meta, NodeAnnotation, s.c.Node.Name)
	}
	return meta
}

// add adds an object of the core group that the workload needs.
func (s *service) add(kind string, typed runtime.Object) {
	s.objects = append(s.objects, s.manifest("v1", kind, typed))
}

// manifest checks an object as a node would, so that a project fails before half of it is applied.
func (s *service) manifest(apiVersion, kind string, typed runtime.Object) *unstructured.Unstructured {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	delete(fields, "status")
	o := &unstructured.Unstructured{Object: fields}
	o.SetAPIVersion(apiVersion)
	o.SetKind(kind)
	resource := strings.TrimSuffix(strings.ToLower(kind)+"s."+o.GroupVersionKind().Group, ".")
	rules, _ := valid.Of(resource)
	defaulted := typed.DeepCopyObject()
	if rules.Default != nil {
		rules.Default(defaulted)
	}
	if err := cmp.Or[error](err, rules.Whole(defaulted).ToAggregate()); err != nil {
		s.refuse("", "", "its %s would be invalid: %v", kind, err)
	}
	return o
}

func sortedKeys[M ~map[string]V, V any](m M) []string { return slices.Sorted(maps.Keys(m)) }
