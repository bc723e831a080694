package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/internal/kube/audit"
)

// paramsMax bounds the objects that one binding selects. The policy is evaluated for each.
const paramsMax = 256

// policy is a ValidatingAdmissionPolicy with its bindings.
type policy struct {
	*admissionregistrationv1.ValidatingAdmissionPolicy
	bindings                           []*admissionregistrationv1.ValidatingAdmissionPolicyBinding
	matcher                            matcher
	conditions, variables, validations []*expression
	messages                           []*expression // of each validation; nil: it has none
}

func newPolicy(is *admissionregistrationv1.ValidatingAdmissionPolicy, bindings []*admissionregistrationv1.ValidatingAdmissionPolicyBinding) *policy {
	p := &policy{ValidatingAdmissionPolicy: is, matcher: matcher(kinds.Deref(is.Spec.MatchConstraints)), conditions: conditionsOf(is.Spec.MatchConditions)}
	for _, b := range bindings {
		if b.Spec.PolicyName == is.Name {
			p.bindings = append(p.bindings, b)
		}
	}
	for _, v := range is.Spec.Variables {
		p.variables = append(p.variables, newExpression(v.Name, v.Expression, nil))
	}
	p.messages = make([]*expression, len(is.Spec.Validations))
	for i, v := range is.Spec.Validations {
		if p.validations = append(p.validations, newExpression("", v.Expression, cel.BoolType)); v.MessageExpression != "" {
			p.messages[i] = newExpression("", v.MessageExpression, cel.StringType)
		}
	}
	return p
}

// breach is why a policy does not allow a request.
type breach struct {
	message string
	reason  metav1.StatusReason
}

// enforce does about each breach what its binding says.
func (c *Chain) enforce(ctx context.Context, p *policy, r *Request) error {
	for _, b := range p.bindings {
		found, err := c.breaches(ctx, p, b, r)
		if err != nil && kinds.Deref(p.Spec.FailurePolicy) != admissionregistrationv1.Ignore {
			found = append(found, breach{message: err.Error()})
		}
		for _, one := range found {
			if slices.Contains(b.Spec.ValidationActions, admissionregistrationv1.Audit) {
				c.cfg.Log.Info("a request breaks a policy", "policy", p.Name, "binding", b.Name, "user", r.User.Name,
					"resource", r.Kind.Key(), "namespace", r.Namespace, "name", r.Name, "message", one.message)
				audit.Note(ctx, "breaks the policy "+p.Name)
			}
			if slices.Contains(b.Spec.ValidationActions, admissionregistrationv1.Warn) {
				r.Warn(fmt.Sprintf("Validation failed for ValidatingAdmissionPolicy '%s' with binding '%s': %.*s", p.Name, b.Name, warningMax, one.message))
			}
			if slices.Contains(b.Spec.ValidationActions, admissionregistrationv1.Deny) {
				return one.denial(r, fmt.Errorf("ValidatingAdmissionPolicy '%s' with binding '%s' denied request: %s", p.Name, b.Name, one.message))
			}
		}
	}
	return nil
}

var codes = map[metav1.StatusReason]int32{
	metav1.StatusReasonForbidden: http.StatusForbidden, metav1.StatusReasonUnauthorized: http.StatusUnauthorized,
	metav1.StatusReasonRequestEntityTooLarge: http.StatusRequestEntityTooLarge, metav1.StatusReasonInvalid: http.StatusUnprocessableEntity,
}

func (b breach) denial(r *Request, why error) error {
	err := apierrors.NewForbidden(r.Kind.GroupResource(), r.Name, why)
	s := &err.ErrStatus
	s.Reason = cmp.Or(b.reason, metav1.StatusReasonInvalid)
	s.Code, s.Details.Causes = codes[s.Reason], []metav1.StatusCause{{Message: why.Error()}}
	return err
}

// breaches evaluates a policy under one binding. It returns those that it has found together with what could not be evaluated.
func (c *Chain) breaches(ctx context.Context, p *policy, b *admissionregistrationv1.ValidatingAdmissionPolicyBinding, r *Request) (found []breach, err error) {
	now := c.cfg.Cache.Now()
	as, err := p.matcher.match(r, now)
	if as == nil {
		return nil, err
	}
	if bound, err := new(matcher(kinds.Deref(b.Spec.MatchResources))).match(r, now); bound == nil {
		return nil, err
	}
	v, err := c.viewOf(ctx, r, as)
	if err != nil {
		return nil, err
	}
	all, err := c.params(p.Spec.ParamKind, b.Spec.ParamRef, r, now)
	errs := []error{err}
	for _, params := range all {
		s := c.scopeOf(v, params, p.variables)
		met, err := s.all(ctx, p.conditions)
		if errs = append(errs, err); !met {
			continue
		}
		for i, e := range p.validations {
			holds, err := s.holds(ctx, e)
			if errs = append(errs, err); !holds && err == nil {
				found = append(found, breach{p.message(ctx, s, i), kinds.Deref(p.Spec.Validations[i].Reason)})
			}
		}
	}
	return found, errors.Join(errs...)
}

func (p *policy) message(ctx context.Context, s *scope, i int) string {
	if e := p.messages[i]; e != nil {
		if value, err := s.eval(ctx, e); err == nil {
			if text, _ := value.Value().(string); strings.TrimSpace(text) != "" {
				return text
			}
		}
	}
	v := &p.Spec.Validations[i]
	return cmp.Or(strings.TrimSpace(v.Message), "failed expression: "+strings.TrimSpace(v.Expression))
}

// params lists the objects with which a policy is evaluated: one nil if it takes none.
func (c *Chain) params(of *admissionregistrationv1.ParamKind, ref *admissionregistrationv1.ParamRef, r *Request, now *cache.State) (all []map[string]any, err error) {
	if of == nil || ref == nil {
		return []map[string]any{nil}, nil
	}
	k := kinds.In(now).OfKind(schema.FromAPIVersionAndKind(of.APIVersion, of.Kind))
	if k == nil {
		return nil, fmt.Errorf("its paramKind %s of %s is not served", of.Kind, of.APIVersion)
	}
	namespace := ""
	if k.Namespaced {
		if namespace = cmp.Or(ref.Namespace, r.Namespace); namespace == "" {
			return nil, errors.New("its paramRef needs a namespace, because this object is in none")
		}
	}
	selector, err := selectorOf(ref.Selector)
	if err != nil {
		return nil, err
	}
	for _, o := range now.List(k.Key(), namespace) {
		if ref.Name != "" && o.Name != ref.Name || !selector.Matches(labels.Set((&unstructured.Unstructured{Object: o.Value()}).GetLabels())) {
			continue
		}
		if o, err = c.cfg.Open(k, k.Shown(o)); err != nil {
			return nil, err
		}
		if all = append(all, o.WithVersion()); len(all) > paramsMax {
			return nil, fmt.Errorf("its paramRef selects more than %d objects", paramsMax)
		}
	}
	if len(all) == 0 && kinds.Deref(ref.ParameterNotFoundAction) == admissionregistrationv1.DenyAction {
		return nil, errors.New("no params found for policy binding with `Deny` parameterNotFoundAction")
	}
	return all, nil
}
