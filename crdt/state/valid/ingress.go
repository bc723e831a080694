package valid

import (
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
)

// Ingress says what is wrong with an Ingress.
func Ingress(i *networkingv1.Ingress) field.ErrorList {
	errs := validateMetadata(&i.ObjectMeta, true, apivalidation.NameIsDNSSubdomain)
	spec := field.NewPath("spec")
	if i.Spec.DefaultBackend != nil {
		errs = append(errs, ingressBackend(i.Spec.DefaultBackend, spec.Child("defaultBackend"))...)
	} else if len(i.Spec.Rules) == 0 {
		errs = append(errs, field.Invalid(spec, i.Spec.Rules, "either `defaultBackend` or `rules` must be specified"))
	}
	if class := i.Spec.IngressClassName; class != nil {
		for _, why := range apivalidation.NameIsDNSSubdomain(*class, false) {
			errs = append(errs, field.Invalid(spec.Child("ingressClassName"), *class, why))
		}
	}
	for n := range i.Spec.TLS {
		for h, host := range i.Spec.TLS[n].Hosts {
			errs = append(errs, ingressHost(host, spec.Child("tls").Index(n).Child("hosts").Index(h))...)
		}
	}
	for n := range i.Spec.Rules {
		rule, at := &i.Spec.Rules[n], spec.Child("rules").Index(n)
		if rule.Host != "" {
			errs = append(errs, ingressHost(rule.Host, at.Child("host"))...)
		}
		if rule.HTTP == nil {
			continue
		}
		if len(rule.HTTP.Paths) == 0 {
			errs = append(errs, field.Required(at.Child("http", "paths"), ""))
		}
		for p := range rule.HTTP.Paths {
			errs = append(errs, ingressPath(&rule.HTTP.Paths[p], at.Child("http", "paths").Index(p))...)
		}
	}
	return errs
}

func ingressHost(host string, at *field.Path) (errs field.ErrorList) {
	check := validation.IsDNS1123Subdomain
	if strings.Contains(host, "*") {
		check = validation.IsWildcardDNS1123Subdomain
	}
	for _, why := range check(host) {
		errs = append(errs, field.Invalid(at, host, why))
	}
	return errs
}

// inPaths are sequences that a path may not have: whoever matches it reads it differently.
var inPaths = []string{"//", "/./", "/../", "%2f", "%2F"}

func ingressPath(p *networkingv1.HTTPIngressPath, at *field.Path) (errs field.ErrorList) {
	switch kind := Deref(p.PathType); kind {
	case "":
		errs = append(errs, field.Required(at.Child("pathType"), "pathType must be specified"))
	case networkingv1.PathTypeExact, networkingv1.PathTypePrefix:
		if !strings.HasPrefix(p.Path, "/") {
			errs = append(errs, field.Invalid(at.Child("path"), p.Path, "must be an absolute path"))
		}
		if i := slices.IndexFunc(inPaths, func(bad string) bool { return strings.Contains(p.Path, bad) }); i >= 0 {
			errs = append(errs, field.Invalid(at.Child("path"), p.Path, "must not contain '"+inPaths[i]+"'"))
		}
	case networkingv1.PathTypeImplementationSpecific:
		if p.Path != "" && !strings.HasPrefix(p.Path, "/") {
			errs = append(errs, field.Invalid(at.Child("path"), p.Path, "must be an absolute path"))
		}
	default:
		errs = append(errs, field.NotSupported(at.Child("pathType"), kind,
			[]networkingv1.PathType{networkingv1.PathTypeExact, networkingv1.PathTypeImplementationSpecific, networkingv1.PathTypePrefix}))
	}
	return append(errs, ingressBackend(&p.Backend, at.Child("backend"))...)
}

func ingressBackend(b *networkingv1.IngressBackend, at *field.Path) (errs field.ErrorList) {
	switch {
	case b.Resource != nil && b.Service != nil:
		return field.ErrorList{field.Invalid(at, "", "cannot set both resource and service backends")}
	case b.Resource != nil:
		return nil
	case b.Service == nil:
		return field.ErrorList{field.Required(at, "")}
	}
	at = at.Child("service")
	for _, why := range apivalidation.NameIsDNS1035Label(b.Service.Name, false) {
		errs = append(errs, field.Invalid(at.Child("name"), b.Service.Name, why))
	}
	port := b.Service.Port
	switch {
	case port.Name != "" && port.Number != 0:
		errs = append(errs, field.Invalid(at, "", "cannot set both port name & port number"))
	case port.Name != "":
		for _, why := range validation.IsValidPortName(port.Name) {
			errs = append(errs, field.Invalid(at.Child("port", "name"), port.Name, why))
		}
	case port.Number == 0:
		errs = append(errs, field.Required(at, "port name or number is required"))
	default:
		for _, why := range validation.IsValidPortNum(int(port.Number)) {
			errs = append(errs, field.Invalid(at.Child("port", "number"), port.Number, why))
		}
	}
	return errs
}

// IngressClass says what is wrong with an IngressClass.
func IngressClass(c *networkingv1.IngressClass) field.ErrorList {
	errs := validateMetadata(&c.ObjectMeta, false, apivalidation.NameIsDNSSubdomain)
	at := field.NewPath("spec", "controller")
	if c.Spec.Controller == "" {
		return append(errs, field.Required(at, ""))
	}
	return append(errs, validation.IsDomainPrefixedPath(at, c.Spec.Controller)...)
}

// IngressClassUpdate says what may not change of an IngressClass.
func IngressClassUpdate(c, old *networkingv1.IngressClass) field.ErrorList {
	return apivalidation.ValidateImmutableField(c.Spec.Controller, old.Spec.Controller, field.NewPath("spec", "controller"))
}

func defaultIngressClass(c *networkingv1.IngressClass) {
	if p := c.Spec.Parameters; p != nil {
		setDefault(&p.Scope, networkingv1.IngressClassParametersReferenceScopeCluster)
	}
}
