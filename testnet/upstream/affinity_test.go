package upstream

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"pgregory.net/rapid"

	"holon/crdt/state"
	"holon/scheduler"
)

// someNode draws one node, as holon and as Kubernetes have it.
func someNode(t *rapid.T, name string) (*scheduler.Node, *corev1.Node) {
	labels := someLabels(t)
	return &scheduler.Node{Name: name, Labels: labels, Allocatable: state.Resources{CPU: 1000, Memory: 1 << 30, Pods: 10}},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}}
}

func someLabels(t *rapid.T) map[string]string {
	labels := map[string]string{}
	for _, key := range some(t, 0, "zone", "size") {
		labels[key] = one(t, "1", "2", "x", "")
	}
	return labels
}

// someTerm draws what validation lets in. That includes a term that says nothing, and a comparison with what is no number.
func someTerm(t *rapid.T, numbers ...string) (term corev1.NodeSelectorTerm) {
	for _, key := range some(t, 0, "zone", "size") {
		r := corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOperator(one(t, "In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"))}
		switch r.Operator {
		case corev1.NodeSelectorOpIn, corev1.NodeSelectorOpNotIn:
			r.Values = some(t, 1, "1", "2", "x", "")
		case corev1.NodeSelectorOpGt, corev1.NodeSelectorOpLt:
			r.Values = []string{one(t, numbers...)}
		}
		term.MatchExpressions = append(term.MatchExpressions, r)
	}
	for _, operator := range some(t, 0, "In", "NotIn") {
		term.MatchFields = append(term.MatchFields, corev1.NodeSelectorRequirement{
			Key: "metadata.name", Operator: corev1.NodeSelectorOperator(operator), Values: []string{one(t, "a", "b")},
		})
	}
	return term
}

func someNodeSelector(t *rapid.T) *corev1.NodeSelector {
	s := &corev1.NodeSelector{}
	for range rapid.IntRange(1, 3).Draw(t, "terms") {
		s.NodeSelectorTerms = append(s.NodeSelectorTerms, someTerm(t, "1", "2", "x"))
	}
	return s
}

func TestPodsAndVolumesAllowTheSameNodes(t *testing.T) {
	check(t, func(t *rapid.T) {
		ours, theirs := someNode(t, "a")
		required := someNodeSelector(t)
		want, _ := helpers.MatchNodeSelectorTerms(theirs, required) // with an error it does not match
		if got := scheduler.RegionOf(&corev1.VolumeNodeAffinity{Required: required}).Has(ours); got != want {
			t.Fatalf("a volume of %v reaches a node with %v: %v, in Kubernetes %v", required, ours.Labels, got, want)
		}

		spec := corev1.PodSpec{NodeSelector: someLabels(t)}
		if one(t, "affinity", "affinity", "none") != "none" {
			spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: required}}
		}
		want, _ = nodeaffinity.GetRequiredNodeAffinity(&corev1.Pod{Spec: spec}).Match(theirs)
		w := &state.Workload{Template: &corev1.PodTemplateSpec{Spec: spec}}
		if why := new(scheduler.View).Hosts(w, ours, false); why == "" != want {
			t.Fatalf("a pod of %v and %v on a node with %v: %q, in Kubernetes %v", spec.NodeSelector, spec.Affinity, ours.Labels, why, want)
		}
	})
}

// Kubernetes places no pod with a preference that it cannot read, where holon passes over that one term. So none is drawn.
func TestPodsPreferTheSameNodes(t *testing.T) {
	check(t, func(t *rapid.T) {
		var terms []corev1.PreferredSchedulingTerm
		for range rapid.IntRange(1, 4).Draw(t, "terms") {
			terms = append(terms, corev1.PreferredSchedulingTerm{Weight: rapid.Int32Range(1, 5).Draw(t, "weight"), Preference: someTerm(t, "1", "2")})
		}
		oracle, err := nodeaffinity.NewPreferredSchedulingTerms(terms)
		if err != nil {
			t.Fatal(err)
		}
		v, names, scores := &scheduler.View{Majority: true}, []string{"a", "b", "c"}, []int64{}
		for _, name := range names {
			ours, theirs := someNode(t, name)
			v.Nodes, scores = append(v.Nodes, ours), append(scores, oracle.Score(theirs))
		}
		w := &state.Workload{Template: &corev1.PodTemplateSpec{}}
		w.Template.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{PreferredDuringSchedulingIgnoredDuringExecution: terms}}
		plan := scheduler.Place(v, w, make([]state.Slot, 1))
		if len(plan.Decisions) != 1 || plan.Decisions[0].Home == nil {
			t.Fatalf("the pod gets no home: %+v", plan)
		}
		if home := plan.Decisions[0].Home.Node; scores[slices.Index(names, home)] != slices.Max(scores) {
			t.Fatalf("a pod of %v goes to %s, and Kubernetes scores %v with %v", terms, home, names, scores)
		}
	})
}
