package api

import (
	"context"
	"errors"
	"fmt"
	"slices"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/holonv1"
	"holon/node/api/kinds"
	"holon/node/internal/kube/admission"
	"holon/node/internal/kube/audit"
	"holon/node/internal/kube/podsecurity"
)

// violatorsNamedMax bounds the pods that are named to one who labels their namespace.
const violatorsNamedMax = 5

func (s *Server) follows(name defaults.Name) bool {
	return s.adopted.Of(s.config.Cache.Now()).Has(name)
}

func untilAdopted(name defaults.Name) string {
	return "until you run 'holon defaults adopt " + string(name) + "'"
}

// judgePods holds a write to the rules for the pods that it makes or changes. old is nil for a new object.
func (s *Server) judgePods(ctx context.Context, t *target, obj, old runtime.Object, warn *warnings) error {
	switch o := obj.(type) {
	case *corev1.Namespace:
		was, _ := old.(*corev1.Namespace)
		return s.judgeSecurityLabels(t, o, kinds.Deref(was).Labels, warn)
	case *corev1.Pod:
		if old != nil && !podsecurity.Matters(o, old.(*corev1.Pod)) {
			return nil
		}
		return forbidden(t, o, s.secure(ctx, o, true, warn))
	}
	if !newTemplate(obj, old) {
		return nil
	}
	sample := admission.SampleOf(obj)
	request, err := s.sampleRequest(sample, warn)
	if err != nil {
		return err
	}
	adopted := s.follows(defaults.AdmitTemplates)
	if mutating, _ := s.admission.Webhooks(request); mutating && adopted {
		return s.secure(ctx, sample.Pod, false, warn) // a webhook may yet mend it, so it is judged after them
	}
	if err := s.secure(ctx, sample.Pod, true, warn); err != nil {
		return forbidden(t, obj, fmt.Errorf("its template %w", err))
	}
	var denied apierrors.APIStatus
	switch err := s.admission.Enforce(ctx, request); {
	case !errors.As(err, &denied):
		return err
	case adopted:
		return forbidden(t, obj, fmt.Errorf("its pods would be refused: %s", denied.Status().Message))
	}
	warn.add("%s; that holds for the pods of workloads only when you run 'holon defaults adopt %s'", denied.Status().Message, defaults.AdmitTemplates)
	return nil
}

func newTemplate(obj, old runtime.Object) bool {
	template := admission.TemplateOf(obj)
	return template != nil && (old == nil || !equality.Semantic.DeepEqual(template, admission.TemplateOf(old)))
}

// awaitsWebhooks reports whether a write gives a workload a template that no pod gets before webhooks have seen it; see admitTemplates.
func (s *Server) awaitsWebhooks(obj, old runtime.Object) bool {
	if !s.admission.HasWebhooks() || !newTemplate(obj, old) || !s.follows(defaults.AdmitTemplates) {
		return false
	}
	request, err := s.sampleRequest(admission.SampleOf(obj), &warnings{})
	if err != nil {
		return true
	}
	mutating, validating := s.admission.Webhooks(request)
	return mutating || validating
}

func (s *Server) sampleRequest(sample *admission.Sample, warn *warnings) (*admission.Request, error) {
	pods := kinds.Builtin().Named(state.Pods)
	r := &admission.Request{
		Operation: admissionv1.Create, Kind: pods, Namespace: sample.Pod.Namespace, User: sample.By, Warn: warn.say,
		Options: &metav1.CreateOptions{TypeMeta: metav1.TypeMeta{APIVersion: metav1.SchemeGroupVersion.String(), Kind: "CreateOptions"}},
	}
	if !s.admission.Concerns(r) {
		return r, nil
	}
	pod := sample.Pod.DeepCopy()
	pods.Defaults(pod)
	pod.Name = generateName(pod.GenerateName)
	var err error
	r.Name = pod.Name
	r.Object, err = kinds.ToMap(pod)
	return r, err
}

func forbidden(t *target, obj runtime.Object, err error) error {
	if err == nil {
		return nil
	}
	refusal := apierrors.NewForbidden(t.kind.GroupResource(), obj.(metav1.Object).GetName(), err)
	refusal.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: holonv1.CausePodRules}}
	return refusal
}

// secure holds a pod to the Pod Security labels of its namespace. Without enforce it only warns.
func (s *Server) secure(ctx context.Context, pod *corev1.Pod, enforce bool, warn *warnings) error {
	policy := podsecurity.In(s.config.Cache.Now(), pod.Namespace)
	broken := func(level podsecurity.Level) string { return podsecurity.Violation(level, &pod.ObjectMeta, &pod.Spec) }
	enforced := broken(policy.Enforce)
	switch {
	case enforced == "" || !enforce:
	case s.follows(defaults.PodSecurity):
		return errors.New("violates " + enforced)
	default:
		warn.add("violates %s; that is not refused %s", enforced, untilAdopted(defaults.PodSecurity))
	}
	if text := broken(policy.Warn); text != "" && (text != enforced || !enforce) {
		warn.add("would violate %s", text)
	}
	if broken(policy.Audit) != "" {
		audit.Note(ctx, fmt.Sprintf("would violate PodSecurity %q", policy.Audit.String()))
	}
	return nil
}

// judgeSecurityLabels refuses Pod Security labels that cannot be read, and tells what a new level finds.
func (s *Server) judgeSecurityLabels(t *target, n *corev1.Namespace, before map[string]string, warn *warnings) error {
	policy, errs := podsecurity.PolicyOf(n.Labels)
	was, wrongBefore := podsecurity.PolicyOf(before)
	adopted := s.follows(defaults.PodSecurity)
	if len(errs) > 0 && !equality.Semantic.DeepEqual(errs, wrongBefore) {
		if adopted {
			return apierrors.NewInvalid(t.kind.GroupKind(), n.Name, errs)
		}
		warn.say(errs.ToAggregate().Error())
	}
	if policy.Enforce == was.Enforce || podsecurity.Open(policy.Enforce) {
		return nil
	}
	if !adopted {
		warn.add("Pod Security only warns %s", untilAdopted(defaults.PodSecurity))
	}
	found := podsecurity.Violators(s.config.Cache.Now(), n.Name, policy.Enforce)
	if len(found) > 0 {
		warn.add("existing pods in namespace %q violate the new PodSecurity enforce level %q", n.Name, policy.Enforce.String())
	}
	found = slices.CompactFunc(found, func(a, b podsecurity.Violator) bool { return a.Violation == b.Violation })
	for _, v := range found[:min(len(found), violatorsNamedMax)] {
		warn.add("%s: %s", v.Pod.Name, v.Violation)
	}
	return nil
}

// judgeExec keeps holon's own parameter of exec, the user, from undoing what a namespace enforces.
func (s *Server) judgeExec(t *target, user string) error {
	level := podsecurity.In(s.config.Cache.Now(), t.namespace).Enforce
	if user == "" || podsecurity.MayRunAs(level, user) || !s.follows(defaults.PodSecurity) {
		return nil
	}
	return apierrors.NewForbidden(t.kind.GroupResource(), t.name,
		fmt.Errorf("violates PodSecurity %q: a command's user must be a number other than 0", level.String()))
}

// advisePodRules warns of what is asked for pods, and waits for a default to be adopted.
func (s *Server) advisePodRules(obj runtime.Object, warn *warnings) {
	if spec := kinds.PodSpecOf(obj); spec != nil && len(spec.ReadinessGates) > 0 && !s.follows(defaults.ReadinessGates) {
		warn.add("readinessGates: the pod is ready when its containers are, %s", untilAdopted(defaults.ReadinessGates))
	}
	for _, who := range admission.RulesForPods(obj) {
		if !s.follows(defaults.AdmitTemplates) {
			warn.add("%s sees only the Pods that clients create, and not those of workloads, %s", who, untilAdopted(defaults.AdmitTemplates))
		}
	}
}
