package convert

import (
	"fmt"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/internal/layout"
	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

// Docker's volumes belong to the host, and claims to a namespace. A project that names the volume of another therefore
// borrows it: it mounts that claim's directory on its node.
const (
	volumeAnnotation = "compose.holon.dev/volume" // Docker's name for the volume of a claim
	// LentAnnotation marks a claim that another project has borrowed at some time.
	LentAnnotation = "compose.holon.dev/lent"
)

// Elsewhere is a claim of another project that has the name of one of this project's volumes.
type Elsewhere struct {
	Volume    string `json:"volume"` // as Docker calls it
	Namespace string `json:"namespace"`
	Claim     string `json:"claim"`
	Node      string `json:"node,omitempty"` // empty: it has no data yet
	Path      string `json:"path,omitempty"` // empty: the node has not said
	// Unsure is set for a claim of the first versions, which does not say what its volume is called.
	Unsure bool `json:"-"`
	// Away says that the node cannot be asked.
	Away bool `json:"-"`
	// Replicated says that its directory is mounted on whichever node is its primary.
	Replicated bool `json:"-"`
	// Unknown names the permission that the user lacks to find out whether the claim exists and where its data is.
	Unknown string `json:"-"`
}

func (e Elsewhere) String() string { return "pvc/" + e.Claim + " in namespace " + e.Namespace }

// HostWide lists the volumes whose names are not the project's own.
func HostWide(project *types.Project) (keys []string) {
	for _, key := range sortedKeys(project.Volumes) {
		if v := project.Volumes[key]; bool(v.External) || v.Name != project.Name+"_"+key {
			keys = append(keys, key)
		}
	}
	return keys
}

// Namesakes finds, among the claims of all projects, those that Docker would take for this project's volumes.
func Namesakes(project *types.Project, namespace string, claims Live) map[string]Elsewhere {
	found := map[string]Elsewhere{}
	for _, key := range HostWide(project) {
		name := project.Volumes[key].Name
		for _, claim := range claims {
			other, called := claim.GetLabels()[ProjectLabel], claim.GetAnnotations()[volumeAnnotation]
			if claim.GetNamespace() == namespace || other == LabelValue(project.Name) { // a second instance, made with -n
				continue
			}
			e := Elsewhere{Namespace: claim.GetNamespace(), Claim: claim.GetName(), Node: nodeOfClaim(claim), Replicated: hasCopies(claim)}
			sure := called == name || called == "" && Name(other+"_"+claim.GetName()) == Name(name)
			e.Unsure = !sure
			if earlier, ok := found[key]; (sure || called == "" && claim.GetName() == Name(name)) && (!ok || earlier.Unsure && sure) {
				found[key] = e
			}
		}
	}
	return found
}

func nodeOfClaim(claim *unstructured.Unstructured) string {
	return state.DataNode(claim.GetAnnotations())
}

// lender finds the claim of another project that a service mounts in place of one of this project. If there is none, notes may say why.
func (c *converter) lender(service string, m *mount) (_ *Elsewhere, notes []Note) {
	key, name := m.Source, c.project.Volumes[m.Source].Name
	e, found := c.Elsewhere[key]
	last, borrowed := c.past[service].memory.Borrowed[key]
	note := func(fatal bool, format string, args ...any) {
		notes = append(notes, Note{Path: []string{"volumes", key}, Text: fmt.Sprintf(format, args...), Fatal: fatal})
	}
	switch {
	case m.anonymous || layout.Counting(c.contents, c.volumeKey(m)) >= 0:
	case borrowed && last.Volume == name && e.Path == "": // nothing starts empty because a node is away
		return &last, nil
	case !found:
	case e.Unknown != "":
		// An external volume is never made, so it cannot start empty.
		if !c.Cluster.has("PersistentVolumeClaim", claimName(c.project, name)) && c.Defaults.Has(defaults.ShareNamedVolumes) {
			note(!bool(c.project.Volumes[key].External), "another project may have the data of %s, and to find it you need the right to %s; "+
				"for a volume of this project's own, remove its name", name, e.Unknown)
		}
	case c.Cluster.has("PersistentVolumeClaim", claimName(c.project, name)) && !(borrowed && last.Volume == name):
		note(false, "%s has its own data here, which is not shared with %s", name, e)
	case e.Unsure:
		note(false, "%s is not shared with %s; if that is the same volume, run 'holon compose up' for its project first", name, e)
	case !c.Defaults.Has(defaults.ShareNamedVolumes):
		note(false, "%s is not shared with %s; for that, first run %s", name, e, c.adoption(defaults.ShareNamedVolumes))
	case e.Replicated:
		note(true, "%s is %s, which is replicated, so another project cannot share it; put the services into one project", name, e)
	case e.Away:
		note(true, "%s is %s, whose node %s does not answer; try again when it does", name, e, e.Node)
	case e.Path == "":
		note(false, "%s is not shared with %s, which has no data yet or is on a node with an older holon or without Podman", name, e)
	default:
		e.Volume = name
		return &e, nil
	}
	return nil, notes
}

// borrow mounts that claim, and reports whether there is one.
func (s *service) borrow(m *mount, at corev1.VolumeMount) bool {
	e, notes := s.c.lender(s.Name, m)
	s.c.notes = append(s.c.notes, notes...)
	if e == nil {
		return false
	}
	if s.pod.memory.Borrowed == nil {
		s.pod.memory.Borrowed = map[string]Elsewhere{}
	}
	s.pod.memory.Borrowed[m.Source], s.pod.lenders = *e, append(s.pod.lenders, e.Node)
	s.attach(at, corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: e.Path, Type: new(corev1.HostPathDirectory)}})
	return true
}

// Borrowed lists the claims of other projects that some workloads mount.
func (l Live) Borrowed() (all []Elsewhere) {
	for _, o := range l {
		m, _ := memoryOf(o)
		for _, key := range sortedKeys(m.Borrowed) {
			all = append(all, m.Borrowed[key])
		}
	}
	return all
}
