package kinds

import (
	"cmp"
	"fmt"
	"net/mail"
	"slices"
	"time"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/fields"
)

var receiverKind = served(state.Receivers, Kind{
	Verbs:    allVerbs,
	Make:     func() runtime.Object { return &state.Receiver{} },
	Fields:   fields.Receiver,
	Validate: on(validReceiver), ValidateUpdate: onUpdate(validReceiverUpdate),
	columns: []metav1.TableColumnDefinition{nameColumn, column("Type"), column("Waiting"), column("Error"), column("Age")},
	row:     row(receiverRow),
})

func receiverRow(r *state.Receiver) []any {
	ledger, failure := r.Status.Merged(), ""
	for _, f := range ledger.Failing {
		failure = f.Error
	}
	return []any{r.Name, r.Spec.Type, fmt.Sprint(len(ledger.Queue)), cmp.Or(failure, "<none>"), age(r.CreationTimestamp)}
}

func validReceiver(r *state.Receiver) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&r.ObjectMeta, false, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	at, spec := field.NewPath("spec"), &r.Spec
	if !slices.Contains(state.ReceiverTypes(), spec.Type) {
		return append(errs, field.NotSupported(at.Child("type"), spec.Type, state.ReceiverTypes()))
	}
	if spec.SecretRef.Namespace == "" || spec.SecretRef.Name == "" {
		errs = append(errs, field.Required(at.Child("secretRef"), "the namespace and name of a Secret with the key "+state.ReceiverURL))
	}
	beats, mails := spec.Type == state.ReceiverHeartbeat, spec.Type == state.ReceiverEmail
	for _, f := range []struct {
		name, value string
		applies     bool
		check       func(string) string
	}{
		{"after", spec.After, !beats, periodProblem}, {"severity", spec.Severity, !beats, severityProblem},
		{"every", spec.Every, beats, periodProblem}, {"from", spec.From, mails, addressProblem},
	} {
		switch {
		case f.value == "":
		case !f.applies:
			errs = append(errs, field.Forbidden(at.Child(f.name), "does not apply to the type "+spec.Type))
		case f.check(f.value) != "":
			errs = append(errs, field.Invalid(at.Child(f.name), f.value, f.check(f.value)))
		}
	}
	switch to := at.Child("to"); {
	case !mails && len(spec.To) > 0:
		return append(errs, field.Forbidden(to, "does not apply to the type "+spec.Type))
	case mails && len(spec.To) == 0:
		return append(errs, field.Required(to, "at least one e-mail address"))
	case len(spec.To) > state.ReceiverToMax:
		return append(errs, field.TooMany(to, len(spec.To), state.ReceiverToMax))
	}
	for i, address := range spec.To {
		if why := addressProblem(address); why != "" {
			errs = append(errs, field.Invalid(at.Child("to").Index(i), address, why))
		}
	}
	return errs
}

func periodProblem(text string) string {
	if d, err := time.ParseDuration(text); err != nil || d < state.ReceiverPeriodMin || d > state.ReceiverPeriodMax {
		return "must be a duration from 5s to 24h, such as 2m"
	}
	return ""
}

func severityProblem(text string) string {
	if text != "critical" && text != "warning" && text != "notice" {
		return "must be critical, warning or notice"
	}
	return ""
}

// addressBytesMax is the longest address that SMTP carries (RFC 5321).
const addressBytesMax = 254

func addressProblem(text string) string {
	if a, err := mail.ParseAddress(text); err != nil || a.Address != text || len(text) > addressBytesMax {
		return "must be a plain e-mail address, such as me@example.com"
	}
	return ""
}

func validReceiverUpdate(r, old *state.Receiver) field.ErrorList {
	if r.Spec.Type == old.Spec.Type {
		return nil
	}
	return field.ErrorList{field.Forbidden(field.NewPath("spec", "type"), "cannot be changed; create another Receiver")}
}
