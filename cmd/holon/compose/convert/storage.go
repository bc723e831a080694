package convert

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/cmd/holon/compose/internal/layout"
	"holon/crdt/state/defaults"
)

// An anonymous volume is a claim named after its service and its path. Where Docker would make a new volume, the next generation
// of that claim takes over, and the earlier ones stay.
const (
	anonymousAnnotation = "compose.holon.dev/anonymous" // SERVICE:PATH:GENERATION
	// ReleasedAnnotation marks an anonymous volume that the next container of its service does not inherit.
	ReleasedAnnotation = "compose.holon.dev/released"
)

// mount is an entry of a service's volumes, or a VOLUME of its image.
type mount struct {
	types.ServiceVolumeConfig
	anonymous bool   // Source is made up
	owner     string // the service that has it first hand
}

// storage caches what the services mount, which volumes_from makes costly to find out.
type storage struct {
	mounts   map[string][]mount
	sharers  map[string][]string
	released []string // services whose present containers will be replaced; see loose
}

// mountsOf lists a service's mounts with those of volumes_from, in which there are no cycles.
func (c *converter) mountsOf(service string) (mounts []mount) {
	if known, ok := c.storage.mounts[service]; ok {
		return known
	}
	mounts = c.writtenMounts(service)
	if !c.replicated(service) { // each replica has its own, which its pod keeps
		loose := c.unclaimed(service)
		for _, target := range c.uncovered(service, mounts) {
			if old := c.Cluster.NoPopulate; len(old) > 0 && !c.past[service].mounts(service, target) {
				text := "what it has in " + target + " lasts only as long as its container, because of the old holon on " + strings.Join(old, ", ")
				c.note(Note{Path: []string{"services", service}, Text: text})
			} else if !slices.Contains(loose, target) {
				mounts = append(mounts, anonymous(service, types.ServiceVolumeConfig{Type: types.VolumeTypeVolume, Target: target}))
			}
		}
	}
	if c.storage.mounts == nil {
		c.storage.mounts = map[string][]mount{}
	}
	c.storage.mounts[service] = mounts
	return mounts
}

func (c *converter) writtenMounts(service string) (mounts []mount) {
	add := func(m mount) {
		mounts = append(slices.DeleteFunc(mounts, func(earlier mount) bool { return earlier.Target == m.Target }), m)
	}
	for _, from := range c.project.Services[service].VolumesFrom {
		other, mode, _ := strings.Cut(from, ":")
		if strings.HasPrefix(from, types.ContainerPrefix) {
			continue
		}
		for _, m := range c.mountsOf(other) {
			m.ReadOnly = m.ReadOnly || mode == "ro"
			add(m)
		}
	}
	for _, v := range c.all[service].Volumes {
		if v.Type == types.VolumeTypeVolume && v.Source == "" {
			add(anonymous(service, v))
		} else {
			add(mount{v, false, service})
		}
	}
	return mounts
}

func anonymous(service string, v types.ServiceVolumeConfig) mount {
	v.Source = service + "-" + digest(v.Target)
	return mount{v, true, service}
}

// uncovered lists the VOLUMEs of a service's image at which the file mounts nothing.
func (c *converter) uncovered(service string, mounts []mount) []string {
	var taken []string
	for _, m := range mounts {
		taken = append(taken, path.Join("/", m.Target))
	}
	for _, entry := range c.all[service].Tmpfs {
		target, _, _ := strings.Cut(entry, ":")
		taken = append(taken, path.Join("/", target))
	}
	return slices.DeleteFunc(volumesOf(c.imageOf(service).Config), func(target string) bool { return slices.Contains(taken, target) })
}

// loose lists the VOLUMEs whose data is in the running container of a service, and would go with it.
func (c *converter) loose(service string) []string {
	if len(c.past[service].nodes) == 0 {
		return nil
	}
	return c.unclaimed(service)
}

// unclaimed lists the VOLUMEs at which a service was started without a mount.
func (c *converter) unclaimed(service string) []string {
	before := c.past[service]
	if before.workload == nil || wantedPods(before.workload) != 1 || slices.Contains(c.storage.released, service) {
		return nil
	}
	if before.workload.GetKind() == "DaemonSet" || before.remembered && c.replicated(service) { // these never get claims
		return nil
	}
	if _, complete := conditionOf(before.workload, "Complete"); len(before.nodes) == 0 && !complete { // a claim would run a Job again
		return nil
	}
	last := before.memory.Images[service]
	return slices.DeleteFunc(volumesOf(c.imageOf(service).Config), func(target string) bool {
		isNew := last.Config != nil && !slices.Contains(volumesOf(last.Config), target)
		return isNew || before.mounts(service, target)
	})
}

func (p past) mounts(service, target string) bool {
	mounts := ContainerOf(&p.template.Spec, service).VolumeMounts
	return slices.ContainsFunc(mounts, func(m corev1.VolumeMount) bool { return path.Join("/", m.MountPath) == target })
}

// holds reports whether a service's container has data that no other would inherit.
func (c *converter) holds(service string) bool { return len(c.loose(service)) > 0 }

// release notes that a service's container will be replaced, so that all its VOLUMEs get claims.
func (c *converter) release(service string) {
	if len(c.unclaimed(service)) > 0 {
		c.storage = storage{released: append(c.storage.released, service)}
		c.layOut()
	}
}

// sharers lists a service and all that volumes or a pod tie to it, directly or through others.
func (c *converter) sharers(service string) []string {
	if c.storage.sharers != nil {
		return c.storage.sharers[service]
	}
	groups, first := map[string][]string{}, map[string]string{} // the first service that has a tie
	for _, name := range sortedKeys(c.all) {
		groups[name] = []string{name}
		ties := []string{"pod " + hostOf(c.project, name)}
		for _, m := range c.mountsOf(name) {
			if m.Type == types.VolumeTypeVolume && !isNFS(c.project.Volumes[m.Source]) {
				ties = append(ties, m.Source)
			}
		}
		for _, tie := range ties {
			if first[tie] = cmp.Or(first[tie], name); !slices.Contains(groups[name], first[tie]) {
				merged := slices.Sorted(slices.Values(slices.Concat(groups[name], groups[first[tie]])))
				for _, member := range merged {
					groups[member] = merged
				}
			}
		}
	}
	c.storage.sharers = groups
	return groups[service]
}

// anonymity is what makes a claim an anonymous volume.
type anonymity struct {
	service, target string
	generation      int
}

func (a anonymity) claim() string {
	name := anonymous(a.service, types.ServiceVolumeConfig{Target: a.target}).Source
	if a.generation > 1 {
		name += "-" + strconv.Itoa(a.generation)
	}
	return name
}

func anonymityOf(claim *unstructured.Unstructured) (a anonymity, ok bool) {
	service, rest, _ := strings.Cut(claim.GetAnnotations()[anonymousAnnotation], ":")
	at := strings.LastIndexByte(rest, ':')
	generation, err := strconv.Atoi(rest[at+1:])
	return anonymity{service, rest[:max(0, at)], generation}, err == nil
}

const leftBehind = "%s starts on a new volume; the old one is kept as pvc/%s"

// warnLeftBehind names the anonymous volumes that a pod no longer mounts, as when the file now names a volume there.
func (s *service) warnLeftBehind() {
	for _, claim := range s.c.Cluster.Live.Claims() {
		a, ok := anonymityOf(claim)
		moves := slices.ContainsFunc(s.c.layout.Moves, func(m Move) bool { return m.Leaves == claim.GetName() })
		if ok && !moves && a.service == s.Name && mountsClaim(s.c.past[s.Name].template, claim.GetName()) && !mountsClaim(s.pod.PodTemplateSpec, claim.GetName()) {
			s.warn("", "", leftBehind, a.target, claim.GetName())
		}
	}
}

// lastGeneration finds the newest claim of an anonymous volume; nil if there is none.
func (c *converter) lastGeneration(m *mount) (generation int, last *unstructured.Unstructured) {
	for _, claim := range c.Cluster.Live.Claims() {
		a, ok := anonymityOf(claim)
		if !ok || Name(a.service) != Name(m.owner) || a.target != m.Target {
			if a.generation = 1; claim.GetName() != claimName(c.project, m.Source) { // the first versions did not annotate it
				continue
			}
		}
		if a.generation >= generation {
			generation, last = a.generation, claim
		}
	}
	return generation, last
}

// renews reports whether the next container does not inherit that claim.
func (c *converter) renews(m *mount, last *unstructured.Unstructured) bool {
	released := last.GetAnnotations()[ReleasedAnnotation] != "" && !mountsClaim(c.past[m.owner].template, last.GetName())
	return released && c.Defaults.Has(defaults.RenewAnonymousVolumes) || slices.Contains(c.Renew, m.owner)
}

// nextGeneration is the one that the next container gets. left is the claim whose data that goes without, if any.
func (c *converter) nextGeneration(m *mount) (next anonymity, left *unstructured.Unstructured) {
	generation, last := c.lastGeneration(m)
	next = anonymity{m.owner, m.Target, max(generation, 1)}
	switch {
	case last == nil:
	case layout.Counting(c.contents, c.volumeKey(m)) >= 0: // its data comes back from the project's volume, and is newer than any claim's
		next.generation++
	case c.renews(m, last):
		next.generation, left = next.generation+1, last
	}
	return next, left
}

// anonymousClaim adds the claim of an anonymous volume, and returns its name.
func (s *service) anonymousClaim(m mount) string {
	now, left := s.c.nextGeneration(&m)
	if left != nil {
		s.warn("", "", leftBehind, m.Target, left.GetName())
	}
	name := claimName(s.c.project, now.claim())
	s.pod.hasClaims = true
	s.addClaim(name, request{}, map[string]string{anonymousAnnotation: now.service + ":" + now.target + ":" + strconv.Itoa(now.generation)})
	return name
}

func claimsOf(spec *corev1.PodSpec) (names []string) {
	for _, v := range spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		}
	}
	return names
}

func mountsClaim(template corev1.PodTemplateSpec, claim string) bool {
	return slices.Contains(claimsOf(&template.Spec), claim)
}
