package kinds

import (
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/crdt/state"
	"holon/node/api/fields"
)

var webhookColumns = []metav1.TableColumnDefinition{nameColumn, column("Webhooks"), column("Age")}

var admissionKinds = []*Kind{
	served(state.MutatingWebhooks, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.Webhooks,
		columns: webhookColumns, row: row(func(c *admissionregistrationv1.MutatingWebhookConfiguration) []any {
			return []any{c.Name, int64(len(c.Webhooks)), age(c.CreationTimestamp)}
		}),
	}),
	served(state.ValidatingWebhooks, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.Webhooks,
		columns: webhookColumns, row: row(func(c *admissionregistrationv1.ValidatingWebhookConfiguration) []any {
			return []any{c.Name, int64(len(c.Webhooks)), age(c.CreationTimestamp)}
		}),
	}),
	served(state.AdmissionPolicies, Kind{
		Verbs: allVerbs, Categories: extending, Fields: fields.AdmissionPolicy,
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
