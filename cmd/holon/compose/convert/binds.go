package convert

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/holonv1/onhost"
)

// This file decides what each bind mount is. Most are data, and get a claim where they lie; see stores.go.

// What a path can be. The first three are also what --path takes.
const (
	AsData    = "data"    // backed up, and replicated if the project is
	AsLibrary = "library" // too large for that, or on a share: it has a claim that backups leave out
	AsShared  = "shared"  // every node has it

	asSystem   = "system"   // the operating system's
	asCopy     = "copy"     // configuration, which the cluster has a copy of
	asBorrowed = "borrowed" // another project has the claim
	asPlain    = "plain"    // it cannot have a claim
)

// LibraryBytes is the size from which a directory is taken for a library.
const LibraryBytes = 100 << 30

// A bind is a directory or a file of a node that services mount, with all that they mount below it.
type bind struct {
	node    string
	written string // as the file has it
	info    onhost.PathInfo
	kind    string
	why     string // it is of that kind
	store   *store // nil unless it is data or a library
	users   []string
	writes  bool
}

// A use is one mount of a bind.
type use struct {
	*bind
	below string // the path inside it; empty: all of it
}

// bindSource is the path that a mount stands for on its node; empty if it is none.
func (c *converter) bindSource(m *mount) string {
	options := c.project.Volumes[m.Source].DriverOpts
	switch {
	case m.Type == types.VolumeTypeBind:
		return c.onNode(m.Source)
	case m.Type == types.VolumeTypeVolume && isBind(options):
		return c.onNode(path.Join(options["device"], subPathOf(m)))
	}
	return ""
}

func isBind(options types.Options) bool {
	return overlap(strings.Split(options["o"], ","), []string{"bind", "rbind"})
}

// onNode translates a path on this machine into the same path on the project's node.
func (o *Options) onNode(name string) string { return OnNode(name, o.Here, o.There) }

// OnNode moves a path from below one directory to below another. Any other path stays as it is.
func OnNode(name, here, there string) string {
	if name = path.Clean(name); here != "" && state.Within(name, here) {
		return path.Join(there, strings.TrimPrefix(name, here))
	}
	return name
}

// short is a path of the node as the file may have it.
func (c *converter) short(name string) string {
	if dir := c.onNode(c.project.WorkingDir); state.Within(name, dir) && dir != "/" {
		return "." + strings.TrimPrefix(name, dir)
	}
	return name
}

// sortBinds finds the bind of each mount. Outer ones come first, and those that are written to, so that others can be part of them.
func (c *converter) sortBinds() {
	if !c.Defaults.Has(defaults.ClaimBindMounts) {
		return
	}
	type mounting struct {
		service, node, source string
		mount
	}
	var all []mounting
	written := map[[2]string]bool{}
	for _, name := range c.project.ServiceNames() {
		for _, m := range c.mountsOf(name) {
			if source := c.bindSource(&m); source != "" {
				node := c.homeOf(name, source)
				all, written[[2]string{node, source}] = append(all, mounting{name, node, source, m}), written[[2]string{node, source}] || !m.ReadOnly
			}
		}
	}
	slices.SortStableFunc(all, func(a, b mounting) int {
		return len(c.infoOf(a.node, a.source).Real) - len(c.infoOf(b.node, b.source).Real)
	})
	for i := range all {
		m := &all[i]
		writes := written[[2]string{m.node, m.source}]
		u := c.findBind(m.service, m.node, m.source)
		if u.bind == nil {
			u = c.newBind(m.service, m.node, m.source, m.Source, writes)
		}
		if u.writes = u.writes || writes; !slices.Contains(u.users, m.service) {
			u.users = append(u.users, m.service)
		}
		c.uses[[2]string{m.service, m.Target}] = u
		c.ask(m.node, m.source, u.store == nil || u.store.claim == nil || c.Replicated && !u.store.gathered)
	}
}

// ask notes that a path of a node should be surveyed.
func (c *converter) ask(node, name string, measure bool) {
	q := c.questions[node]
	if !slices.Contains(q.Paths, name) {
		if q.Paths = append(q.Paths, name); measure && !state.SystemPath(name) {
			q.Measure = append(q.Measure, name)
		}
	}
	c.questions[node] = q
}

// infoOf describes a path of a node. Without a cluster it looks at this machine. Kind is empty if nothing is known.
func (c *converter) infoOf(node, name string) onhost.PathInfo {
	if c.Surveys != nil {
		info := c.Surveys[node].Paths[name]
		info.Real = cmp.Or(info.Real, name)
		return info
	}
	info := onhost.PathInfo{Real: name, Kind: onhost.PathSpecial}
	switch found, err := fs.Stat(c.Files, inFS(name)); {
	case err != nil:
		info.Kind, info.Empty = onhost.PathMissing, errors.Is(err, fs.ErrNotExist)
	case found.IsDir():
		info.Kind = onhost.PathDirectory
	case found.Mode().IsRegular():
		info.Kind = onhost.PathFile
	}
	return info
}

// findBind finds a bind that has a path already.
func (c *converter) findBind(service, node, source string) use {
	info, gathered := c.infoOf(node, source), c.storeFor(node, source)
	for _, b := range c.binds {
		switch {
		case c.onEachNode(service) || b.store == nil && b.kind != asBorrowed:
		case gathered != nil && gathered.inVolume() && b.store != gathered:
		case b.store != nil && b.store.inVolume() && b.store.below(source, info.Real) != "":
			return use{b, b.store.inside(source, info.Real)}
		case b.node == node && state.Within(info.Real, b.info.Real) && info.Mount == b.info.Mount && c.Paths[source] == "":
			return use{b, strings.TrimPrefix(strings.TrimPrefix(info.Real, b.info.Real), "/")}
		case b.node == node && b.written == source:
			return use{bind: b}
		}
	}
	return use{}
}

// onEachNode reports whether a service's containers are on several nodes, each with the directories of its own.
func (c *converter) onEachNode(service string) bool {
	return c.global(service) || c.replicated(service) && len(c.rulesOf(service)) > 0
}

// newBind decides what a path is. local is where this machine has it.
func (c *converter) newBind(service, node, source, local string, writes bool) use {
	b := &bind{node: node, written: source, info: c.infoOf(node, source)}
	c.binds = append(c.binds, b)
	known := c.storeFor(node, source)
	other, borrowed := c.claimedBy(node, b.info.Real)
	switch choice := c.Paths[source]; {
	case choice == AsShared:
		b.kind = AsShared
	case c.onEachNode(service) && !state.SystemPath(source):
		b.kind, b.why = asPlain, "each container has that of its own node"
	case known != nil && known.inVolume():
		return c.useStore(b, known)
	case state.SystemPath(source) || state.SystemPath(b.info.Real) || b.info.Kind == onhost.PathSpecial:
		b.kind = asSystem
	case (known == nil || c.Replicated) && c.wantsCopy(service, local, writes):
		b.kind = asCopy
	case known != nil:
		return c.useStore(b, known)
	case borrowed:
		b.kind, b.why = asBorrowed, "the project "+other.Project+" has its claim"
	case b.info.Kind == "":
		b.kind, b.why = asPlain, cmp.Or(c.Unsurveyed[node], "its node is not known")
	default:
		b.store = c.newStore(b)
		b.kind = b.store.kind(c, b)
	}
	return use{bind: b}
}

// useStore makes a bind of what the cluster has, which may begin above the path that is mounted.
func (c *converter) useStore(b *bind, known *store) use {
	below := known.inside(b.written, b.info.Real)
	if below != "" {
		b.written, b.info = known.Written, c.infoOf(b.node, known.Written)
		c.ask(b.node, known.Written, c.Replicated)
	}
	b.node, b.info.Real, b.store = cmp.Or(known.Node, b.node), known.Path, known
	b.kind = known.kind(c, b)
	return use{b, below}
}

// wantsCopy reports whether the cluster is to get a copy of something on this machine. Services on other nodes get one of the project's
// configuration. In a replicated project any file that is only read is copied, since it can then be edited and replaced as before.
func (c *converter) wantsCopy(service, local string, writes bool) bool {
	info, err := fs.Stat(c.Files, inFS(local))
	if err != nil || !path.IsAbs(local) {
		return false
	}
	inProject, file := state.Within(local, c.project.WorkingDir), info.Mode().IsRegular()
	elsewhere := c.Node.Remote || len(c.rulesOf(service)) > 0 && !(file && writes)
	wanted := elsewhere && inProject && (file || !writes) || c.Replicated && file && !writes && (!c.Node.Remote || c.Here != "")
	return wanted && c.readCopy(local) != nil
}

// PathClaim is a path for which another project has a claim.
type PathClaim struct {
	Project, Node, Path string
}

func (c *converter) claimedBy(node, name string) (PathClaim, bool) {
	at := slices.IndexFunc(c.Claimed, func(p PathClaim) bool { return p.Node == node && state.Within(name, p.Path) })
	if at < 0 {
		return PathClaim{}, false
	}
	return c.Claimed[at], true
}

// mountBind mounts a path of the host.
func (s *service) mountBind(m *mount, at corev1.VolumeMount) {
	c, u := s.c, s.c.uses[[2]string{s.Name, m.Target}]
	source, kind := c.bindSource(m), corev1.HostPathUnset
	info := c.infoOf(u.node, source)
	if at.SubPath = ""; info.Kind == onhost.PathMissing && u.kind != asCopy && (u.store == nil || !u.store.inVolume()) {
		s.reviewMissing(m, u, source)
	}
	switch u.kind {
	case AsData, AsLibrary:
		s.mountStore(m, u, at)
		return
	case asCopy:
		s.copyOf(path.Clean(m.Source), at)
		return
	case asBorrowed: // the other project makes it, or restores it
		s.pod.lenders = append(s.pod.lenders, u.node)
		kind = map[string]corev1.HostPathType{onhost.PathFile: corev1.HostPathFile}[info.Kind]
		kind = cmp.Or(kind, corev1.HostPathDirectory)
	case AsShared:
		if kind = corev1.HostPathDirectory; info.Kind == onhost.PathFile || info.Kind == onhost.PathSpecial || state.SystemPath(source) {
			kind = corev1.HostPathUnset
		}
	case asPlain:
		s.warn("volumes", m.Target, "%s is not backed up: %s", c.short(source), u.why)
		if !c.onEachNode(s.Name) && len(c.rulesOf(s.Name)) > 0 && u.node != "" { // it must not start on the empty directory of another
			s.pod.lenders = append(s.pod.lenders, u.node)
		}
	}
	if path.Ext(source) == ".sock" {
		kind = corev1.HostPathSocket // a directory in place of a missing socket would break its server
	}
	tied := s.pod.usesHost
	s.hostPath(source, kind, at)
	if u.kind == AsShared || c.Replicated && portable(source) {
		s.pod.usesHost = tied
	}
}

// reviewMissing is for a path that its node does not have. Docker makes a directory there.
func (s *service) reviewMissing(m *mount, u use, source string) {
	c := s.c
	switch {
	case path.Base(source) == dockerSocket: // see reviewDocker
	case m.Type == types.VolumeTypeBind && (m.Bind == nil || !bool(m.Bind.CreateHostPath)) && (c.Surveys != nil || !c.Node.Remote):
		s.refuse("volumes", m.Target, "%s does not exist; create it, or set bind.create_host_path", source)
	case c.Surveys == nil:
	case m.Type == types.VolumeTypeVolume, u.kind == AsShared, u.store != nil && u.store.File:
		s.refuse("volumes", m.Target, "%s does not exist on %s; create it, or mount its disk", source, u.node)
	case u.store != nil && u.store.claim != nil && u.below == "":
		s.warn("volumes", m.Target, "%s is gone from %s, and starts empty; 'holon restore -n %s pvc/%s' brings back its last backup",
			c.short(source), u.node, c.Namespace, u.store.name)
	}
}

// portables are the paths of the system that mean the same on every machine.
var portables = strings.Fields(`/dev/fuse /dev/net/tun /dev/null /dev/random /dev/shm /dev/urandom /lib/modules /sys/fs/cgroup /tmp /usr/src
	/etc/ca-certificates /etc/group /etc/hosts /etc/localtime /etc/passwd /etc/pki /etc/resolv.conf /etc/ssl/certs /etc/timezone
	/usr/lib/modules /usr/share/ca-certificates /usr/share/fonts /usr/share/zoneinfo`)

func portable(name string) bool {
	return slices.ContainsFunc(portables, func(p string) bool { return name == p || p != "/tmp" && state.Within(name, p) })
}

// reviewPaths names the choices of --path that no service has.
func (c *converter) reviewPaths() {
	for _, name := range slices.Sorted(maps.Keys(c.Paths)) {
		mounted := false
		for service := range c.all {
			mounted = mounted || slices.ContainsFunc(c.writtenMounts(service), func(m mount) bool { return c.bindSource(&m) == name })
		}
		if !mounted {
			c.data.Unmatched = append(c.data.Unmatched, name)
		}
	}
}
