package convert

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1/onhost"
)

// With --replicated, a project's directories and volumes are gathered in one replicated volume, each in a directory of its own.
// So a database and its uploads fail over together and are backed up at one instant, and a node's few images serve many projects.

// ContentsAnnotation lists, on the claim of that volume, the Contents that it has.
const ContentsAnnotation = "compose.holon.dev/contents"

// takeOverAfter is how long the primary may be silent. A client has to wait for that, and for the containers to start again.
const takeOverAfter = "5s"

// Content is one directory in the project's volume. It holds the data of either a bind mount or a Compose volume.
type Content struct {
	Dir string `json:"dir"`

	Path    string `json:"path,omitempty"`
	Written string `json:"written,omitempty"` // the path as the file has it
	File    bool   `json:"file,omitempty"`
	Node    string `json:"node,omitempty"` // that had the path

	Volume string `json:"volume,omitempty"` // the name that its own claim would have
	Owner  string `json:"owner,omitempty"`  // the service of an anonymous one
	// Released says that the next container starts on a new directory. This one is not deleted.
	Released bool `json:"released,omitempty"`
}

// ProjectClaim names the claim of a project's volume.
func ProjectClaim(project string) string { return Name(project + "-replicated") }

func (c *converter) projectClaim() string { return ProjectClaim(c.project.Name) }

func (c *converter) projectVolume() *unstructured.Unstructured {
	return c.Cluster.Live.ProjectVolume()
}

// ProjectVolume is the claim of the project's volume; nil if there is none.
func (l Live) ProjectVolume() *unstructured.Unstructured {
	claims := l.Claims().where(func(o *unstructured.Unstructured) bool {
		return o.GetName() == ProjectClaim(o.GetLabels()[ProjectLabel]) && o.GetAnnotations()[ContentsAnnotation] != ""
	})
	return append(claims, nil)[0]
}

// A Move is data that has to be copied before the plan's workloads are applied.
type Move struct {
	onhost.Copy
	onhost.Size
	Name   string // as the file calls it
	Node   string
	Leaves string // the claim that has it now; empty: none
	Docker bool   // it is a volume of Docker's
	users  []string
}

// gatherNode is where the project's volume is mounted, or will be.
func (c *converter) gatherNode() string {
	if claim := c.projectVolume(); claim != nil && nodeOfClaim(claim) != "" {
		return nodeOfClaim(claim)
	}
	return c.Node.Name
}

func (c *converter) addContent(content Content, name string) Content {
	content.Dir = unusedName(name, func(dir string) bool {
		return slices.ContainsFunc(c.contents, func(other Content) bool { return other.Dir == dir })
	})
	c.contents = append(c.contents, content)
	return content
}

// destination is the store that a bind is to have. If that is another than it has, its data moves.
func (c *converter) destination(b *bind) *store {
	if next := c.destinations[b]; next != nil {
		return next
	}
	from, next := b.store, b.store
	switch {
	case c.Returns && from.inVolume():
		returned := *b
		returned.node, returned.info.Kind = cmp.Or(nodeOfClaim(from.claim), b.node), map[bool]string{true: onhost.PathFile}[from.File]
		next = c.newStore(&returned)
	case c.Replicated && !from.gathered && b.kind == AsData && !c.stays(b.users):
		next = &store{Content: c.addContent(from.Content, pathName(from.Path)), name: c.projectClaim(), claim: c.projectVolume(), gathered: true}
	}
	c.destinations[b] = next
	if next == from {
		return next
	}
	m := Move{Copy: onhost.Copy{From: from.place(), To: next.place()}, Size: b.info.Size, Name: c.short(b.written), Node: b.node, users: b.users}
	if from.claim != nil {
		m.Leaves, m.Node = from.name, cmp.Or(nodeOfClaim(from.claim), b.node)
	}
	if from.File {
		m.File = path.Base(from.Path)
	}
	if from.inVolume() && !from.gathered {
		m.Size = c.sizeOfClaim(m.Node, from.name)
	}
	// An empty directory is copied too, for its owner and mode, unless that would need the volume to move.
	if from.claim != nil || b.info.Kind != onhost.PathMissing && (!b.info.Empty || m.Node == c.gatherNode()) {
		c.moves = append(c.moves, m)
	}
	return next
}

func (c *converter) sizeOfClaim(node, claim string) onhost.Size {
	if q := c.questions[node]; !slices.Contains(q.Claims, claim) {
		q.Claims = append(q.Claims, claim)
		c.questions[node] = q
	}
	return c.Surveys[node].Claims[claim]
}

// volumeKey returns the name under which a mount's volume is recorded in Content.Volume.
func (c *converter) volumeKey(m *mount) string {
	if m.anonymous {
		return claimName(c.project, m.Source)
	}
	return claimName(c.project, cmp.Or(c.project.Volumes[m.Source].Name, m.Source))
}

func (c *converter) contentOf(key string) int {
	return slices.IndexFunc(c.contents, func(content Content) bool { return content.Volume == key && !content.Released })
}

// gatherVolume mounts a volume from the project's, and reports whether it has. Otherwise it gets a claim of its own.
func (s *service) gatherVolume(m *mount, at corev1.VolumeMount) bool {
	c, key := s.c, s.c.volumeKey(m)
	known, own := c.contentOf(key), c.ownClaim(m)
	if known >= 0 && m.anonymous && slices.Contains(c.Renew, m.owner) && !c.renewed[key] {
		c.contents[known].Released, known, own = true, -1, nil
	}
	declared := c.project.Volumes[m.Source]
	_, dockers := c.dockerVolume(m)
	if dockers && (known >= 0 && !c.renewed[key] || own != nil) {
		c.data.Kept = append(c.data.Kept, m.Source)
	}
	switch {
	case known >= 0 && c.Returns:
		s.pod.memory.Returned = append(s.pod.memory.Returned, c.contents[known].Dir)
		return false
	case known >= 0:
	case !c.Replicated || wantsCopies(declared) || own != nil && hasCopies(own) || c.stays(c.usersOf(m.Source)):
		return false
	case bool(declared.External) && (own != nil || !dockers):
		return false
	default:
		if claim := c.Cluster.find("PersistentVolumeClaim", key); claim != nil && own == nil && claim.GetAnnotations()[valid.RestoreFrom] != "" {
			s.refuse("volumes", m.Target, "%s waits for its backup; run 'holon compose up --replicated=false' first", m.Source)
		}
		c.renewed[key] = true
		content := Content{Volume: key}
		if m.anonymous {
			content.Owner = m.owner
		}
		content = c.addContent(content, key)
		known = len(c.contents) - 1
		c.bring(m, own, onhost.Place{Claim: c.projectClaim(), SubPath: content.Dir})
	}
	for name, text := range c.backupPolicy(m.Source, declared) {
		if text == string(valid.BackupNone) {
			c.noteSetting(m.Source, "backup-mode", false, "ignored: the project's replicated volume is backed up as a whole")
		} else {
			c.policy[name] = text
		}
	}
	s.pod.hasClaims, at.SubPath = true, path.Join(c.contents[known].Dir, at.SubPath)
	s.mountGathered(c.contents[known], at, !valid.Deref(m.Volume).NoCopy)
	return true
}

// ownClaim is the claim that has the data of a volume now; nil if there is none.
func (c *converter) ownClaim(m *mount) *unstructured.Unstructured {
	claim := c.Cluster.find("PersistentVolumeClaim", c.volumeKey(m))
	if m.anonymous {
		if _, claim = c.lastGeneration(m); claim != nil && c.renews(m, claim) {
			return nil
		}
	}
	if claim == nil || nodeOfClaim(claim) == "" {
		return nil
	}
	return claim
}

// usersOf lists the services that mount a volume.
func (c *converter) usersOf(volume string) []string {
	return slices.DeleteFunc(c.project.ServiceNames(), func(name string) bool {
		return !slices.ContainsFunc(c.mountsOf(name), func(m mount) bool { return m.Type == types.VolumeTypeVolume && m.Source == volume })
	})
}

// bring fills a new place for a volume with the data that it has so far: in a claim, in the project's volume, or under Docker.
func (c *converter) bring(m *mount, own *unstructured.Unstructured, to onhost.Place) {
	move := Move{Copy: onhost.Copy{To: to}, Name: m.Source, Node: c.Node.Name, users: c.usersOf(m.Source)}
	if m.anonymous {
		move.Name = m.owner + ":" + m.Target
	}
	known := c.contentOf(c.volumeKey(m))
	dockers, found := c.dockerVolume(m)
	switch {
	case slices.ContainsFunc(c.moves, func(other Move) bool { return other.To == to }):
		return
	case own != nil && own.GetName() != to.Claim:
		move.From, move.Leaves, move.Node = onhost.Place{Claim: own.GetName()}, own.GetName(), nodeOfClaim(own)
		move.Size = c.sizeOfClaim(move.Node, own.GetName())
	case known >= 0 && c.Returns:
		move.From, move.Leaves, move.Node = onhost.Place{Claim: c.projectClaim(), SubPath: c.contents[known].Dir}, c.projectClaim(), c.gatherNode()
	case own == nil && found:
		move.From, move.Size, move.Docker = onhost.Place{Path: dockers.Path}, dockers.Size, true
	default:
		if slices.ContainsFunc(move.users, c.selects) && !slices.Contains(c.data.Empty, move.Name) {
			c.data.Empty = append(c.data.Empty, move.Name)
		}
		return
	}
	c.moves = append(c.moves, move)
}

// mountGathered mounts a directory of the project's volume. Whether an empty one gets the image's files is said of a
// pod's volume and not of a mount, so the pod has the claim under two names.
func (s *service) mountGathered(content Content, at corev1.VolumeMount, populate bool) {
	at.Name = map[bool]string{false: "holon-paths", true: "holon-volumes"}[populate]
	if !slices.ContainsFunc(s.pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == at.Name }) {
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: s.c.projectClaim()}}
		if s.pod.Spec.Volumes = append(s.pod.Spec.Volumes, corev1.Volume{Name: at.Name, VolumeSource: source}); populate {
			s.populate(at.Name)
		}
	}
	s.container.VolumeMounts = append(s.container.VolumeMounts, at)
	if s.pod.gathered = true; !slices.Contains(s.pod.memory.Contents, content) {
		s.pod.memory.Contents = append(s.pod.memory.Contents, content)
	}
}

// VolumeSize is the size for a volume with some files: room for twice as much, and a gibibyte. least is the smallest that will do.
func VolumeSize(files onhost.Size) (size, least int64) {
	const (
		perFile = 8 << 10 // ext4 has an inode for each so many bytes
		plenty  = 20 << 30
		unit    = 256 << 20
	)
	need := files.Bytes + files.Files*perFile
	round := func(n int64) int64 { return (n + unit - 1) / unit * unit }
	return round(need + max(min(need, plenty), need/2) + 1<<30), round(need + need/3 + unit/2)
}

// projectVolumeClaim makes the claim of the project's volume, for the data that moves into it.
func (c *converter) projectVolumeClaim(moves []Move) *unstructured.Unstructured {
	size, least := VolumeSize(SizeOf(moves, c.projectClaim()))
	if survey, asked := c.Surveys[c.Node.Name]; asked && !survey.Confined {
		var copies int64 // the room of the best other node
		for node, other := range c.Surveys {
			if node != c.Node.Name && other.Unable == "" && other.Spare >= least {
				copies = max(copies, other.Spare)
			}
		}
		switch room := min(survey.Spare, cmp.Or(copies, survey.Spare)); {
		case survey.Unable != "":
			c.refuseData("%s cannot have a replicated volume: %s", c.Node.Name, survey.Unable)
		case room < least:
			c.refuseData("a replicated volume for this data takes at least %d MiB, and %s can spare %d MiB; make room, or leave something out with --path PATH=%s",
				least>>20, c.Node.Name, room>>20, AsLibrary)
		case size > room/2: // leave some for other projects
			size = max(least, room/2>>26<<26)
		}
	}
	meta := c.projectMeta(c.projectClaim(), map[string]string{ContentsAnnotation: "[]", state.GrowAnnotation: "true", valid.StandInDelayAnnotation: takeOverAfter})
	for name, text := range c.policy {
		metav1.SetMetaDataAnnotation(&meta, name, text)
	}
	if c.Node.Name != "" {
		metav1.SetMetaDataAnnotation(&meta, NodeAnnotation, c.Node.Name)
	}
	spec := c.claimSpec(meta.Name, request{class: valid.ReplicatedClass, size: *resource.NewQuantity(size, resource.BinarySI)})
	return (&service{c: c}).manifest("v1", "PersistentVolumeClaim", &corev1.PersistentVolumeClaim{ObjectMeta: meta, Spec: spec})
}

func (c *converter) refuseData(format string, args ...any) {
	c.note(Note{Path: []string{"services"}, Text: fmt.Sprintf(format, args...), Fatal: true})
}

// SizeOf sums up what moves into a claim, or all that moves if that is empty.
func SizeOf(moves []Move, claim string) (sum onhost.Size) {
	for i := range moves {
		if m := &moves[i]; claim == "" || m.To.Claim == claim {
			sum.Bytes, sum.Files = sum.Bytes+m.Bytes, sum.Files+m.Files
		}
	}
	return sum
}
