package convert

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
)

var (
	constraintSyntax = regexp.MustCompile(`^\s*(\S+?)\s*(==|!=)\s*(.*?)\s*$`)
	attributeLabels  = map[string]string{
		"node.hostname": corev1.LabelHostname, "node.platform.os": corev1.LabelOSStable, "node.platform.arch": corev1.LabelArchStable,
	}
	goArchitectures = map[string]string{"x86_64": "amd64", "aarch64": "arm64", "armv7l": "arm"}
)

// placement keeps on the project's node what a Compose file expects to be on one host, unless the file says where it goes.
func (s *service) placement() {
	var nodes corev1.NodeAffinity
	required, home := s.constraints(), labelIs(corev1.LabelHostname, s.c.Node.Name)
	// A claim keeps its pods together without a rule, and a rule that names a node would keep it from moving.
	shares := len(s.c.sharers(s.Name)) > len(s.pod.services)
	movable := s.followsCopies() || s.pod.gathered || s.c.Defaults.Has(defaults.MovableSharedVolumes)
	tied := s.pod.usesHost || shares && !movable
	for _, node := range s.pod.lenders {
		required = append(required, labelIs(corev1.LabelHostname, node))
	}
	switch {
	case s.placesItself():
	case s.c.Node.Name == "":
		if tied {
			s.warn("volumes", "", "these mounts belong on one node; name it with --node")
		}
	case tied:
		required = append(required, home)
	case s.publishes() || s.pod.hasClaims || s.pod.hasDevices,
		s.c.layout.HasStores() && !s.c.replicated(s.Name): // or the project would need two machines to be up
		term := corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{home}}
		nodes.PreferredDuringSchedulingIgnoredDuringExecution = []corev1.PreferredSchedulingTerm{{Weight: 100, Preference: term}}
		s.pod.Spec.Affinity = &corev1.Affinity{NodeAffinity: &nodes}
	}
	if parts := strings.Split(s.Platform, "/"); len(parts) > 1 {
		required = append(required, labelIs(corev1.LabelArchStable, parts[1]))
	}
	if len(required) > 0 {
		terms := []corev1.NodeSelectorTerm{{MatchExpressions: required}}
		nodes.RequiredDuringSchedulingIgnoredDuringExecution = &corev1.NodeSelector{NodeSelectorTerms: terms}
		s.pod.Spec.Affinity = &corev1.Affinity{NodeAffinity: &nodes}
	}
	s.spread()
}

func (s *service) global() bool { return s.c.global(s.Name) }

func (c *converter) global(service string) bool {
	return valid.Deref(c.all[hostOf(c.project, service)].Deploy).Mode == "global"
}

// replicated reports whether a service may have several containers.
func (c *converter) replicated(service string) bool {
	host := c.all[hostOf(c.project, service)]
	return host.GetScale() > 1 || c.global(service)
}

func (s *service) placesItself() bool { return s.global() || len(s.constraints()) > 0 }

// A rule is a constraint that is understood.
type rule struct {
	corev1.NodeSelectorRequirement
	text string // as the file has it
}

func (r *rule) pins() bool {
	return r.Key == corev1.LabelHostname && r.Operator == corev1.NodeSelectorOpIn
}

func parseRule(text string) (r rule, ok bool) {
	parts := constraintSyntax.FindStringSubmatch(text)
	if parts == nil || nodeLabel(parts[1]) == "" {
		return r, false
	}
	if r = (rule{labelIs(nodeLabel(parts[1]), parts[3]), text}); parts[2] == "!=" {
		r.Operator = corev1.NodeSelectorOpNotIn
	}
	return r, true
}

// rulesOf are a service's own constraints and those of its sharers: the first of them to start decides where the data is.
func (c *converter) rulesOf(service string) (rules []rule) {
	for _, name := range c.sharers(service) {
		for _, text := range valid.Deref(c.all[name].Deploy).Placement.Constraints {
			if r, ok := parseRule(text); ok {
				rules = append(rules, r)
			}
		}
	}
	return rules
}

func (c *converter) allowedNodes(rules []rule) (names []string) {
	for i := range c.Cluster.Nodes {
		if node := &c.Cluster.Nodes[i]; !slices.ContainsFunc(rules, func(r rule) bool { return !meets(node, &r.NodeSelectorRequirement) }) {
			names = append(names, node.Name)
		}
	}
	return names
}

func meets(node *corev1.Node, r *corev1.NodeSelectorRequirement) bool {
	value, has := node.Labels[r.Key]
	return (has && value == r.Values[0]) == (r.Operator == corev1.NodeSelectorOpIn)
}

// constraints are the rules of the service. It notes those of its pod that are not understood.
func (s *service) constraints() (required []corev1.NodeSelectorRequirement) {
	for _, r := range s.c.rulesOf(s.Name) {
		required = append(required, r.NodeSelectorRequirement)
	}
	for _, name := range s.pod.services {
		for _, text := range valid.Deref(s.c.all[name].Deploy).Placement.Constraints {
			_, understood := parseRule(text)
			switch parts := constraintSyntax.FindStringSubmatch(text); {
			case understood:
			case parts != nil && parts[1] == "node.role":
				s.warn("deploy.placement.constraints", text, "%q is ignored: all nodes have the same role", text)
			default:
				s.refuse("deploy.placement.constraints", text,
					"%q is not understood; compare node.hostname, node.labels.NAME or node.platform.arch with == or !=", text)
			}
		}
	}
	return required
}

func (s *service) spread() {
	spec, placement := &s.pod.Spec, valid.Deref(s.Deploy).Placement
	replicas := &metav1.LabelSelector{MatchLabels: s.labels()}
	for _, preference := range placement.Preferences {
		if nodeLabel(preference.Spread) == "" {
			s.warn("deploy.placement.preferences", preference.Spread, "%s is ignored: spread over node.labels.NAME", preference.Spread)
			continue
		}
		spec.TopologySpreadConstraints = append(spec.TopologySpreadConstraints, corev1.TopologySpreadConstraint{
			MaxSkew: 1, TopologyKey: nodeLabel(preference.Spread), WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: replicas,
		})
	}
	switch {
	case placement.MaxReplicas == 1:
		apart := []corev1.PodAffinityTerm{{LabelSelector: replicas, TopologyKey: corev1.LabelHostname}}
		spec.Affinity = cmp.Or(spec.Affinity, &corev1.Affinity{})
		spec.Affinity.PodAntiAffinity = &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: apart}
	case placement.MaxReplicas > 1:
		s.warn("deploy.placement.max_replicas_per_node", "", "ignored: only a limit of 1 can be enforced")
	}
}

// nodeLabel is the label that stands for one of Swarm's node attributes; empty if none does.
func nodeLabel(attribute string) string {
	if label, ok := strings.CutPrefix(attribute, "node.labels."); ok {
		return label
	}
	return attributeLabels[attribute]
}

func labelIs(label, value string) corev1.NodeSelectorRequirement {
	if label == corev1.LabelArchStable {
		value = cmp.Or(goArchitectures[value], value)
	}
	return corev1.NodeSelectorRequirement{Key: label, Operator: corev1.NodeSelectorOpIn, Values: []string{value}}
}
