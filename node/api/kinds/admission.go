package kinds

import (
	"fmt"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

var webhookColumns = []metav1.TableColumnDefinition{nameColumn, column("Webhooks"), column("Age")}

var admissionKinds = []*Kind{
	served(state.MutatingWebhooks, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.Webhooks,
		Advise: adviceOn(func(c *admissionregistrationv1.MutatingWebhookConfiguration) (advice []string) {
			for i := range c.Webhooks {
				advice = append(advice, adviseOnPods("webhook "+c.Webhooks[i].Name, c.Webhooks[i].Rules)...)
			}
			return advice
		}),
		columns: webhookColumns, row: row(func(c *admissionregistrationv1.MutatingWebhookConfiguration) []any {
			return []any{c.Name, int64(len(c.Webhooks)), age(c.CreationTimestamp)}
		}),
	}),
	served(state.ValidatingWebhooks, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.Webhooks,
		Advise: adviceOn(func(c *admissionregistrationv1.ValidatingWebhookConfiguration) (advice []string) {
			for i := range c.Webhooks {
				advice = append(advice, adviseOnPods("webhook "+c.Webhooks[i].Name, c.Webhooks[i].Rules)...)
			}
			return advice
		}),
		columns: webhookColumns, row: row(func(c *admissionregistrationv1.ValidatingWebhookConfiguration) []any {
			return []any{c.Name, int64(len(c.Webhooks)), age(c.CreationTimestamp)}
		}),
	}),
	served(state.AdmissionPolicies, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.AdmissionPolicy,
		Advise: adviceOn(func(p *admissionregistrationv1.ValidatingAdmissionPolicy) []string {
			var rules []admissionregistrationv1.RuleWithOperations
			for _, rule := range Deref(p.Spec.MatchConstraints).ResourceRules {
				rules = append(rules, rule.RuleWithOperations)
			}
			return adviseOnPods("policy "+p.Name, rules)
		}),
		columns: []metav1.TableColumnDefinition{nameColumn, column("Validations"), column("ParamKind"), column("Age")},
		row: row(func(p *admissionregistrationv1.ValidatingAdmissionPolicy) []any {
			return []any{p.Name, int64(len(p.Spec.Validations)), orNone(Deref(p.Spec.ParamKind).Kind), age(p.CreationTimestamp)}
		}),
	}),
	served(state.AdmissionBindings, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.AdmissionBinding,
		columns: []metav1.TableColumnDefinition{nameColumn, column("PolicyName"), column("ParamRef"), column("Age")},
		row: row(func(b *admissionregistrationv1.ValidatingAdmissionPolicyBinding) []any {
			return []any{b.Name, b.Spec.PolicyName, orNone(Deref(b.Spec.ParamRef).Name), age(b.CreationTimestamp)}
		}),
	}),
}

// adviseOnPods warns of rules that expect to see every new pod.
func adviseOnPods(who string, rules []admissionregistrationv1.RuleWithOperations) []string {
	has := func(list []string, any ...string) bool {
		return slices.ContainsFunc(list, func(one string) bool { return one == "*" || slices.Contains(any, one) })
	}
	for _, r := range rules {
		creates := slices.Contains(r.Operations, admissionregistrationv1.Create) || slices.Contains(r.Operations, admissionregistrationv1.OperationAll)
		if creates && has(r.APIGroups, "") && has(r.Resources, "pods", "pods/*", "*/*") {
			return []string{fmt.Sprintf("%s sees only the Pods that clients create. holon derives those of Deployments, Jobs and other workloads "+
				"without admission, so no sidecar is injected and no pod policy holds there; let the rule name the workloads", who)}
		}
	}
	return nil
}
