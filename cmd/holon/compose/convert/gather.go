package convert

import (
	"cmp"
	"fmt"
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/internal/layout"
	"holon/crdt/state"
	"holon/crdt/state/valid"
	"holon/node/api/holonv1/onhost"
)

// This file makes the project's volume, in which --replicated gathers its data, and mounts its directories.

// ContentsAnnotation lists, on the claim of that volume, the Contents that it has.
const ContentsAnnotation = "compose.holon.dev/contents"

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

// gatherNode is where the project's volume is mounted, or will be.
func (c *converter) gatherNode() string {
	if claim := c.projectVolume(); claim != nil && nodeOfClaim(claim) != "" {
		return nodeOfClaim(claim)
	}
	return c.Node.Name
}

// gatherVolume mounts a volume from the project's, and reports whether it has. Otherwise it gets a claim of its own.
func (s *service) gatherVolume(m *mount, at corev1.VolumeMount) bool {
	c, declared, placed := s.c, s.c.project.Volumes[m.Source], s.c.layout.Volumes[layout.At{Service: s.Name, Target: m.Target}]
	if placed.Returned {
		s.pod.memory.Returned = append(s.pod.memory.Returned, placed.Content.Dir)
	}
	if !placed.Gathered {
		return false
	}
	if own := c.Cluster.find("PersistentVolumeClaim", placed.Content.Volume); own != nil && nodeOfClaim(own) == "" && own.GetAnnotations()[valid.RestoreFrom] != "" {
		s.refuse("volumes", m.Target, "%s waits for its backup; run 'holon compose up --replicated=false' first", m.Source)
	}
	for name, text := range c.backupPolicy(m.Source, declared) {
		if text == string(valid.BackupNone) {
			c.noteSetting(m.Source, "backup-mode", false, "ignored: the project's replicated volume is backed up as a whole")
		} else {
			c.policy[name] = text
		}
	}
	s.pod.hasClaims, at.SubPath = true, path.Join(placed.Content.Dir, at.SubPath)
	s.mountGathered(placed.Content, at, !valid.Deref(m.Volume).NoCopy)
	return true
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
		case room < least && c.data.Stale.ProjectVolume() != nil:
			c.refuseData("%s has no room beside the copy that an earlier move has left; run 'holon compose up --replicated=false', and remove that with 'holon volume rm'", c.Node.Name)
		case room < least:
			c.refuseData("a replicated volume for this data takes at least %d MiB, and %s can spare %d MiB; make room, or leave something out with --path PATH=%s",
				least>>20, c.Node.Name, room>>20, AsLibrary)
		case size > room/2: // leave some for other projects
			size = max(least, room/2>>26<<26)
		}
	}
	meta := c.projectMeta(c.projectClaim(), map[string]string{ContentsAnnotation: "[]", state.GrowAnnotation: "true"})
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
