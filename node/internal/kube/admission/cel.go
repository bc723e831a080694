package admission

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	celconfig "k8s.io/apiserver/pkg/apis/cel"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/cel/environment"
	"k8s.io/apiserver/pkg/cel/lazy"
	"k8s.io/apiserver/pkg/cel/library"

	"holon/crdt/state"
	"holon/node/api/rbac"
)

// celEnv is Kubernetes' environment, with its libraries and its bound on the cost of one expression.
var celEnv = sync.OnceValues(func() (*cel.Env, error) {
	options := []cel.EnvOption{cel.Variable("authorizer", library.AuthorizerType), cel.Variable("authorizer.requestResource", library.ResourceCheckType)}
	for _, name := range []string{"object", "oldObject", "request", "params", "namespaceObject", "variables"} {
		options = append(options, cel.Variable(name, cel.DynType))
	}
	return environment.MustBaseEnvSet(environment.DefaultCompatibilityVersion()).StoredExpressionsEnv().Extend(options...)
})

// expression is compiled when it is first needed.
type expression struct {
	name, text string
	program    func() (cel.Program, error)
}

// newExpression wants a result of some type; nil: of any.
func newExpression(name, text string, want *cel.Type) *expression {
	return &expression{name, text, sync.OnceValues(func() (cel.Program, error) {
		env, err := celEnv()
		if err != nil {
			return nil, err
		}
		ast, issues := env.Compile(text)
		if issues.Err() != nil {
			return nil, fmt.Errorf("compilation failed: %w", issues.Err())
		}
		if has := ast.OutputType(); want != nil && !has.IsExactType(want) && !has.IsExactType(cel.DynType) {
			return nil, fmt.Errorf("must evaluate to %s, and not to %s", want, has)
		}
		return env.Program(ast, cel.InterruptCheckFrequency(celconfig.CheckFrequency))
	})}
}

func conditionsOf(all []admissionregistrationv1.MatchCondition) (list []*expression) {
	for _, c := range all {
		list = append(list, newExpression(c.Name, c.Expression, cel.BoolType))
	}
	return list
}

// Compile says which expressions of a webhook configuration or a policy cannot be compiled. Other objects have none.
func Compile(obj runtime.Object) (errs field.ErrorList) {
	check := func(at *field.Path, name string, all []*expression) {
		for i, e := range all {
			if e == nil {
				continue
			}
			if _, err := e.program(); err != nil {
				errs = append(errs, field.Invalid(at.Index(i).Child(name), e.text, err.Error()))
			}
		}
	}
	ofWebhook := func(i int, all []admissionregistrationv1.MatchCondition) {
		check(field.NewPath("webhooks").Index(i).Child("matchConditions"), "expression", conditionsOf(all))
	}
	switch obj := obj.(type) {
	case *admissionregistrationv1.MutatingWebhookConfiguration:
		for i := range obj.Webhooks {
			ofWebhook(i, obj.Webhooks[i].MatchConditions)
		}
	case *admissionregistrationv1.ValidatingWebhookConfiguration:
		for i := range obj.Webhooks {
			ofWebhook(i, obj.Webhooks[i].MatchConditions)
		}
	case *admissionregistrationv1.ValidatingAdmissionPolicy:
		p, spec := newPolicy(obj, nil), field.NewPath("spec")
		check(spec.Child("matchConditions"), "expression", p.conditions)
		check(spec.Child("variables"), "expression", p.variables)
		check(spec.Child("validations"), "expression", p.validations)
		check(spec.Child("validations"), "messageExpression", p.messages)
	}
	return errs
}

// scope is what the expressions of one webhook or binding see, and what they may still cost together.
type scope struct {
	values    map[string]any
	variables []*expression
	budget    int64
	broken    error
}

func (c *Chain) scopeOf(v *view, params map[string]any, variables []*expression) *scope {
	orNull := func(value map[string]any) any {
		if value == nil {
			return types.NullValue
		}
		return value
	}
	var namespace map[string]any
	if v.Kind.Namespaced {
		namespace = namespaceOf(v.Request, c.cfg.Cache.Now())
	}
	request, err := state.Unstructured(v.describe())
	who, judge := &user.DefaultInfo{Name: v.User.Name, Groups: v.User.Groups}, authorizer.AuthorizerFunc(c.authorize)
	return &scope{variables: variables, budget: celconfig.RuntimeCELCostBudget, broken: err, values: map[string]any{
		"object": orNull(v.object), "oldObject": orNull(v.old), "request": request, "params": orNull(params), "namespaceObject": orNull(namespace),
		"authorizer": library.NewAuthorizerVal(who, judge), "authorizer.requestResource": library.NewResourceAuthorizerVal(who, judge, requested{v}),
	}}
}

var errBudget = errors.New("the expressions cost more than is allowed for one request")

func (s *scope) eval(ctx context.Context, e *expression) (ref.Val, error) {
	program, err := e.program()
	if err = errors.Join(err, s.broken); err != nil {
		return nil, err
	}
	if s.values["variables"] == nil {
		s.values["variables"] = s.lazily(ctx)
	}
	value, details, err := program.ContextEval(ctx, s.values)
	if details != nil && details.ActualCost() != nil {
		if s.budget -= int64(*details.ActualCost()); s.budget < 0 {
			s.broken, err = errBudget, errBudget
		}
	}
	if err != nil {
		return nil, fmt.Errorf("expression '%s' resulted in error: %w", e.text, err)
	}
	return value, nil
}

// lazily evaluates each variable when it is first read.
func (s *scope) lazily(ctx context.Context) *lazy.MapValue {
	all, begun := lazy.NewMapValue(types.NewObjectType("kubernetes.variables")), map[*expression]bool{}
	for _, e := range s.variables {
		all.Append(e.name, func(*lazy.MapValue) ref.Val {
			if begun[e] {
				return types.NewErr("the variable %s depends on itself", e.name)
			}
			begun[e] = true
			value, err := s.eval(ctx, e)
			if err != nil {
				return types.WrapErr(err)
			}
			return value
		})
	}
	return all
}

func (s *scope) holds(ctx context.Context, e *expression) (bool, error) {
	value, err := s.eval(ctx, e)
	if err != nil {
		return false, err
	}
	is, ok := value.(types.Bool)
	if !ok {
		return false, fmt.Errorf("expression '%s' is neither true nor false", e.text)
	}
	return bool(is), nil
}

// all reports whether all conditions hold. One that is false settles it, whatever goes wrong with the others.
func (s *scope) all(ctx context.Context, conditions []*expression) (bool, error) {
	var errs []error
	for _, e := range conditions {
		holds, err := s.holds(ctx, e)
		if errs = append(errs, err); !holds && err == nil {
			return false, nil
		}
	}
	err := errors.Join(errs...)
	return err == nil, err
}

func (c *Chain) authorize(_ context.Context, a authorizer.Attributes) (authorizer.Decision, string, error) {
	ask := rbac.Request{
		Verb: a.GetVerb(), Group: a.GetAPIGroup(), Resource: a.GetResource(), Subresource: a.GetSubresource(),
		Namespace: a.GetNamespace(), Name: a.GetName(), Path: a.GetPath(),
	}
	if c.cfg.Allows(rbac.User{Name: a.GetUser().GetName(), Groups: a.GetUser().GetGroups()}, ask) {
		return authorizer.DecisionAllow, "", nil
	}
	return authorizer.DecisionNoOpinion, "", nil
}

// requested implements library.Resource.
type requested struct{ *view }

func (r requested) GetName() string        { return r.Name }
func (r requested) GetNamespace() string   { return r.Namespace }
func (r requested) GetSubresource() string { return r.Subresource }

func (r requested) GetResource() schema.GroupVersionResource {
	return r.Kind.GroupVersion().WithResource(r.Kind.Plural)
}
