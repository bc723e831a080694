package ingress

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
)

// variable finds $1, $host and ${host} in the value of an annotation. A lone $ is found too, so that it can be refused.
var variable = regexp.MustCompile(`\$([0-9]|\{\w+\}|\w*)`)

// variables are those of nginx that people write into redirects, rewrites and upstream-vhost.
var variables = map[string]func(e *exchange, r *http.Request) string{
	"scheme":         func(e *exchange, _ *http.Request) string { return e.scheme() },
	"host":           func(_ *exchange, r *http.Request) string { return plain(r.Host) },
	"http_host":      func(_ *exchange, r *http.Request) string { return r.Host },
	"best_http_host": func(_ *exchange, r *http.Request) string { return r.Host },
	"server_name":    func(e *exchange, _ *http.Request) string { return cmp.Or(e.route.Rule.Host, "_") },
	"server_port":    func(e *exchange, _ *http.Request) string { return e.port },
	"remote_addr":    func(e *exchange, _ *http.Request) string { return e.from.String() },
	"request_method": func(_ *exchange, r *http.Request) string { return r.Method },
	"request_uri":    func(_ *exchange, r *http.Request) string { return sentTarget(r) },
	"uri":            func(_ *exchange, r *http.Request) string { return clean(r.URL.Path) },
	"args":           func(_ *exchange, r *http.Request) string { return r.URL.RawQuery },
	"query_string":   func(_ *exchange, r *http.Request) string { return r.URL.RawQuery },
	"is_args":        func(_ *exchange, r *http.Request) string { return "?"[:min(1, len(r.URL.RawQuery))] },
	"namespace":      func(e *exchange, _ *http.Request) string { return e.route.Ingress.Namespace },
	"ingress_name":   func(e *exchange, _ *http.Request) string { return e.route.Ingress.Name },
	"service_name":   func(e *exchange, _ *http.Request) string { return e.route.Rule.Service },
	"service_port": func(e *exchange, _ *http.Request) string {
		return cmp.Or(e.route.Rule.PortName, strconv.Itoa(int(e.route.Rule.Port)))
	},
}

func variableName(found string) string { return strings.Trim(found, "${}") }

func isGroup(name string) bool { return len(name) == 1 && name >= "1" && name <= "9" }

// checkVariables names the first variable that has no value here.
func checkVariables(text string) error {
	for _, found := range variable.FindAllString(text, -1) {
		name := variableName(found)
		if variables[name] == nil && !isGroup(name) && !strings.HasPrefix(name, "http_") && !strings.HasPrefix(name, "arg_") {
			return fmt.Errorf("the variable %s is not supported", found)
		}
	}
	return nil
}

func fill(text string, value func(name string) string) string {
	if !strings.Contains(text, "$") {
		return text
	}
	return variable.ReplaceAllStringFunc(text, func(found string) string { return value(variableName(found)) })
}

// expand fills variables in. Groups and $uri are decoded text, so the given bytes are escaped in them; "" leaves them decoded.
func (e *exchange) expand(text string, r *http.Request, unsafe string) string {
	return fill(text, func(name string) string {
		value := e.value(name, r)
		if unsafe != "" && (isGroup(name) || name == "uri") {
			return escape(value, unsafe)
		}
		return value
	})
}

func (e *exchange) value(name string, r *http.Request) string {
	if of := variables[name]; of != nil {
		return of(e, r)
	}
	if header, ok := strings.CutPrefix(name, "http_"); ok {
		return r.Header.Get(strings.ReplaceAll(header, "_", "-"))
	}
	if argument, ok := strings.CutPrefix(name, "arg_"); ok {
		for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
			if key, value, _ := strings.Cut(pair, "="); strings.EqualFold(key, argument) {
				return value
			}
		}
		return ""
	}
	return e.route.group(name, r.URL.Path)
}
