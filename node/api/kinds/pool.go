package kinds

import (
	"fmt"
	"strings"

	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"holon/crdt/state"
	"holon/node/api/fields"
)

var addressPoolKind = served(state.AddressPools, Kind{
	Verbs:    allVerbs,
	Make:     func() runtime.Object { return &state.AddressPool{} },
	Fields:   fields.AddressPool,
	Validate: on(validAddressPool),
	columns:  []metav1.TableColumnDefinition{nameColumn, column("Addresses"), column("Held"), column("Age")},
	row:      row(addressPoolRow),
})

func addressPoolRow(p *state.AddressPool) []any {
	held := 0
	for _, a := range p.Status.Addresses {
		if a.Node != "" {
			held++
		}
	}
	return []any{p.Name, strings.Join(p.Spec.Addresses, ","), fmt.Sprintf("%d/%d", held, len(p.Status.Addresses)), age(p.CreationTimestamp)}
}

// validAddressPool checks the form. Whether the nodes can hold the addresses is for the core to say.
func validAddressPool(p *state.AddressPool) field.ErrorList {
	errs := apivalidation.ValidateObjectMeta(&p.ObjectMeta, false, apivalidation.NameIsDNSLabel, field.NewPath("metadata"))
	at, total := field.NewPath("spec", "addresses"), 0
	if len(p.Spec.Addresses) == 0 {
		return append(errs, field.Required(at, "at least one free address of the LAN"))
	}
	for i, text := range p.Spec.Addresses {
		some, err := state.ParseFloats(text)
		if err != nil {
			errs = append(errs, field.Invalid(at.Index(i), text, err.Error()))
		}
		if total += len(some); total > state.FloatsMax || i >= state.FloatsMax {
			return append(errs, field.Forbidden(at, fmt.Sprintf("a cluster has at most %d floating addresses", state.FloatsMax)))
		}
	}
	return errs
}
