package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"holon/crdt/state"
	"holon/node/api/holonv1/onhost"
)

// This file finds what would stop a plan halfway, when an old container is gone and its successor cannot start.
// It judges only what will not pass by itself: a node that is full or away may be back in a moment.

// candidate is a pod that is about to be made.
type candidate struct {
	*Service
	spec  corev1.PodSpec
	nodes []string // where it may run
}

func (c *converter) check(plan *Plan) {
	var changed []*candidate
	for i := range plan.Services {
		s := &plan.Services[i]
		before := c.past[s.Name].workload
		same := before != nil && revision(before) == revision(s.Workload) && wantedPods(before) >= wantedPods(s.Workload)
		if !same && hostOf(c.project, s.Name) == s.Name && wantedPods(s.Workload) > 0 {
			changed = append(changed, &candidate{Service: s, spec: templateOf(s.Workload).Spec})
		}
	}
	for i, next := range changed {
		if c.Cluster.Nodes == nil { // the project's node has told its ports all the same
			if next.nodes = []string{c.Node.Name}; len(c.rulesOf(next.Name)) == 0 {
				c.checkHostPorts(next)
			}
			continue
		}
		c.checkExternals(next)
		c.checkTwins(next)
		if c.findNodes(next) && c.checkDevices(next) {
			c.checkHostPorts(next)
			c.checkPorts(next, changed[:i], changed)
		}
	}
}

func (c *converter) object(s *candidate, fatal bool, field, item, format string, args ...any) {
	c.note(Note{Path: append([]string{"services", s.Name}, strings.Fields(field)...), Item: item, Text: fmt.Sprintf(format, args...), Fatal: fatal})
}

func (k *Cluster) find(kind, name string) *unstructured.Unstructured {
	like := &unstructured.Unstructured{Object: map[string]any{"kind": kind, "metadata": map[string]any{"name": name}}}
	if o := Find(k.Live, like); o != nil {
		return o
	}
	return Find(k.Others, like)
}

func (k *Cluster) has(kind, name string) bool { return k.find(kind, name) != nil }

func (c *converter) checkExternals(s *candidate) {
	planned := Cluster{Live: slices.Clone(s.Objects)}
	if c.data.Volume != nil {
		planned.Live = append(planned.Live, c.data.Volume)
	}
	need := func(field, kind, name string) {
		if !planned.has(kind, name) && !c.Cluster.has(kind, name) {
			c.object(s, true, field, "", "namespace %s has no %s %s, which the file calls external; create it first", c.Namespace, kind, name)
		}
	}
	for _, v := range s.spec.Volumes {
		switch {
		case v.PersistentVolumeClaim != nil:
			need("volumes", "PersistentVolumeClaim", v.PersistentVolumeClaim.ClaimName)
		case v.Secret != nil:
			need("secrets", "Secret", v.Secret.SecretName)
		case v.ConfigMap != nil:
			need("configs", "ConfigMap", v.ConfigMap.Name)
		}
	}
}

// staying are the workloads of services that the file no longer has, and that this up leaves running.
func (c *converter) staying() Live {
	if c.Cluster.RemovesOrphans {
		return nil
	}
	return c.Cluster.Live.Workloads().Orphans(c.project)
}

const removeOrphans = "if it was renamed, run 'holon compose up --remove-orphans'"

// checkTwins keeps a renamed database from running twice on one directory.
func (c *converter) checkTwins(s *candidate) {
	for _, o := range c.staying() {
		old := templateOf(o).Spec
		a, b := ContainerOf(&old, ""), ContainerOf(&s.spec, "")
		writes := slices.ContainsFunc(b.VolumeMounts, func(m corev1.VolumeMount) bool { return !m.ReadOnly && slices.Contains(a.VolumeMounts, m) })
		same := a.Image == b.Image && slices.Equal(a.Command, b.Command) && slices.Equal(a.Args, b.Args) && encode(old.Volumes) == encode(s.spec.Volumes)
		if same && writes && len(claimsOf(&old)) > 0 && c.past[s.Name].workload == nil && o.GetKind() != "Job" {
			c.object(s, true, "volumes", "", "%s, which the file no longer has, still runs the same program on the same volumes; %s",
				o.GetLabels()[ServiceLabel], removeOrphans)
		}
	}
}

// findNodes fills s.nodes, and reports whether there is any.
func (c *converter) findNodes(s *candidate) bool {
	var required []corev1.NodeSelectorRequirement
	if a := s.spec.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		required = a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchExpressions
	}
	var reasons []string
	for _, r := range required {
		reasons = append(reasons, c.origin(s.Name, &r))
	}
	for _, name := range claimsOf(&s.spec) {
		if claim := c.Cluster.find("PersistentVolumeClaim", name); claim != nil && nodeOfClaim(claim) != "" {
			required = append(required, labelIs(corev1.LabelHostname, nodeOfClaim(claim)))
			what := cmp.Or(c.layout.Short(claim.GetAnnotations()[state.PathAnnotation]), "the volume "+name)
			reasons = append(reasons, what+", which is on "+nodeOfClaim(claim))
		}
	}
	requests := ContainerOf(&s.spec, "").Resources.Requests
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if amount := requests[name]; !amount.IsZero() {
			reasons = append(reasons, amount.String()+" of "+string(name))
		}
	}
	for i := range c.Cluster.Nodes {
		node := &c.Cluster.Nodes[i]
		fits := !slices.ContainsFunc(required, func(r corev1.NodeSelectorRequirement) bool { return !meets(node, &r) })
		for name, amount := range requests {
			if room, known := node.Status.Allocatable[name]; known && !room.IsZero() && amount.Cmp(room) > 0 {
				fits = false
			}
		}
		if fits {
			s.nodes = append(s.nodes, node.Name)
		}
	}
	if len(s.nodes) == 0 {
		c.object(s, true, "", "", "no node has all that it needs: %s; see 'holon get nodes --show-labels'", strings.Join(reasons, "; "))
	}
	return len(s.nodes) > 0
}

// origin says, in the words of the file, why a service needs nodes with a label.
func (c *converter) origin(service string, r *corev1.NodeSelectorRequirement) string {
	for _, written := range c.rulesOf(service) {
		if encode(written.NodeSelectorRequirement) == encode(r) {
			return written.text
		}
	}
	if r.Key == corev1.LabelArchStable {
		return "platform " + c.all[service].Platform
	}
	return "its mounts, which are on " + r.Values[0]
}

// checkHostPorts finds the ports that a program of the machine has. A container may have those that pods publish.
func (c *converter) checkHostPorts(s *candidate) {
	node, before := s.likelyNode(c.Node.Name), c.past[s.Name].template.Spec
	survey := c.Surveys[node]
	for _, p := range published(&s.spec) {
		same := func(h onhost.Port) bool {
			return h.Port == p.HostPort && h.UDP == (p.Protocol == corev1.ProtocolUDP)
		}
		publishes := func(spec *corev1.PodSpec) bool {
			_, clashes := clash([]corev1.ContainerPort{p}, published(spec))
			return clashes
		}
		pods := slices.ContainsFunc(c.Cluster.Pods, func(pod corev1.Pod) bool { return pod.Spec.NodeName == node && publishes(&pod.Spec) })
		dockers := slices.ContainsFunc(survey.Docker.Containers, func(d onhost.DockerContainer) bool { return d.Service != "" && slices.ContainsFunc(d.Ports, same) })
		taken := slices.ContainsFunc(survey.Taken, func(h onhost.Port) bool { return same(h) && h.Address == c.Node.Binds(p.HostIP) })
		if port := strconv.Itoa(int(p.HostPort)); taken && !pods && !dockers && !before.HostNetwork && !publishes(&before) {
			c.object(s, true, "ports", port, "port %s of %s is taken by a program there, or by an Ingress; stop that, or publish another port", port, node)
		}
	}
}

// Binds is the address at which a port is published that the file gives another, or none. Nodes that share a host have one each.
func (n *Node) Binds(written string) string {
	if written == "" && isLoopback(n.Address) {
		return n.Address
	}
	return written
}

// clash returns a port that two pods cannot both publish on one node.
func clash(a, b []corev1.ContainerPort) (port string, ok bool) {
	taken := map[int32][]corev1.ContainerPort{}
	for _, q := range b {
		taken[q.HostPort] = append(taken[q.HostPort], q)
	}
	everywhere := func(address string) bool { return address == "" || address == "0.0.0.0" || address == "::" }
	for _, p := range a {
		for _, q := range taken[p.HostPort] {
			if p.Protocol == q.Protocol && (p.HostIP == q.HostIP || everywhere(p.HostIP) || everywhere(q.HostIP)) {
				return strconv.Itoa(int(p.HostPort)), true
			}
		}
	}
	return "", false
}

// checkPorts finds who has the ports of a service. The scheduler would take another node, and the address would change unnoticed.
func (c *converter) checkPorts(s *candidate, earlier, changed []*candidate) {
	ports := published(&s.spec)
	if len(ports) == 0 || s.Workload.GetKind() == "DaemonSet" {
		return
	}
	free, why := slices.Clone(s.nodes), map[string]string{}
	take := func(node, port, holder string) {
		free = slices.DeleteFunc(free, func(name string) bool { return name == node })
		why[node] = fmt.Sprintf("port %s of %s is taken by %s", port, node, holder)
	}
	for i := range c.Cluster.Pods {
		pod := &c.Cluster.Pods[i]
		port, clashes := clash(ports, published(&pod.Spec))
		if !clashes || pod.DeletionTimestamp != nil || hasEnded(pod) || !slices.Contains(s.nodes, pod.Spec.NodeName) {
			continue
		}
		of := c.Cluster.Live.Workloads().where(func(o *unstructured.Unstructured) bool { return belongsTo(pod, o) })
		next := slices.IndexFunc(changed, func(other *candidate) bool { return slices.Contains(of, c.past[other.Name].workload) })
		switch {
		case next >= 0 && changed[next] == s:
		case next >= 0:
			if _, still := clash(ports, published(&changed[next].spec)); !still {
				s.Evicts = append(s.Evicts, of...)
			}
		case len(of.Orphans(c.project)) == 0:
			take(pod.Spec.NodeName, port, "pod "+pod.Namespace+"/"+pod.Name)
		case !c.Cluster.RemovesOrphans:
			c.object(s, true, "ports", port, "port %s of %s is taken by %s, which the file no longer has; %s",
				port, pod.Spec.NodeName, pod.Labels[ServiceLabel], removeOrphans)
			return
		}
	}
	for _, other := range earlier {
		if port, clashes := clash(ports, published(&other.spec)); clashes && len(other.nodes) > 0 {
			take(other.likelyNode(c.Node.Name), port, "the service "+other.Name)
		}
	}
	first, wanted := why[s.likelyNode(c.Node.Name)], wantedPods(s.Workload)
	switch {
	case int64(len(free)) < wanted && first != "":
		c.object(s, true, "ports", "", "%s; publish another port, or stop that first", first)
	case int64(len(free)) < wanted:
		c.object(s, true, "ports", "", "each of %d replicas needs a node where these ports are free, and there are %d", wanted, len(free))
	case first != "":
		c.object(s, false, "ports", "", "%s, so %s is published on another node", first, s.Name)
	}
	s.nodes = free
}

func (s *candidate) likelyNode(preferred string) string {
	if slices.Contains(s.nodes, preferred) {
		return preferred
	}
	return s.nodes[0]
}
