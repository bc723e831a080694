package routes

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

const (
	// matchesMax bounds the hosts and paths that one rule stands for, and ruleMax its length and so its depth.
	matchesMax = 256
	ruleMax    = 16 << 10
)

// A match is one way in which a rule is met. An empty host or path stands for all.
type match struct {
	host, path string
	exact      bool
	unknown    []string // further conditions, which an Ingress does not have
}

var (
	tokenSyntax = regexp.MustCompile("^\\s*(&&|\\|\\||[!(),]|[A-Za-z]+|`[^`]*`|\"[^\"]*\")")
	// The regular expressions that mean one more label before a domain, in Traefik 3 and in Traefik 2.
	wildcardSyntax = regexp.MustCompile(`^\^?(?:\.[+*]|\[[^\]]*\]\+|\{\w+(?::[^}]*)?\})\\?\.((?:[a-zA-Z0-9-]+(?:\\?\.)?)+)\$?$`)
	anyHostSyntax  = regexp.MustCompile(`^\^?(?:\.[+*]|\{\w+:\.[+*]\})\$?$`)
	errUnreadable  = errors.New("its rule cannot be read")
)

type parser struct{ tokens []string }

// parseRule reads a rule of Traefik 2 or 3.
func parseRule(rule string) ([]match, error) {
	p := &parser{}
	for rest := strings.TrimSpace(rule); rest != ""; {
		found := tokenSyntax.FindStringSubmatch(rest)
		if found == nil || len(rule) > ruleMax {
			return nil, errUnreadable
		}
		p.tokens, rest = append(p.tokens, found[1]), rest[len(found[0]):]
	}
	matches, err := p.either()
	if err == nil && len(p.tokens) > 0 {
		err = errUnreadable
	}
	return matches, err
}

func (p *parser) takes(token string) bool {
	is := len(p.tokens) > 0 && p.tokens[0] == token
	if is {
		p.tokens = p.tokens[1:]
	}
	return is
}

func (p *parser) either() (all []match, err error) {
	for more := true; more; more = p.takes("||") {
		some, err := p.both()
		if all = append(all, some...); err != nil {
			return nil, err
		}
		if len(all) > matchesMax {
			return nil, fmt.Errorf("its rule has more than %d hosts and paths", matchesMax)
		}
	}
	return all, nil
}

func (p *parser) both() ([]match, error) {
	all := []match{{}}
	for more := true; more; more = p.takes("&&") {
		others, err := p.term()
		if err != nil {
			return nil, err
		}
		var joined []match
		for _, a := range all {
			for _, b := range others[:min(len(others), matchesMax+1-min(len(joined), matchesMax))] {
				joined = append(joined, a.and(b))
			}
		}
		all = joined
	}
	return all, nil
}

func (m match) and(o match) match {
	m.unknown = slices.Concat(m.unknown, o.unknown)
	if m.host != "" && o.host != "" || m.path != "" && o.path != "" {
		m.unknown = append(m.unknown, "a rule with two hosts or paths at once")
	}
	if m.host == "" {
		m.host = o.host
	}
	if m.path == "" {
		m.path, m.exact = o.path, o.exact
	}
	return m
}

func (p *parser) term() ([]match, error) {
	if p.takes("!") {
		_, err := p.term()
		return []match{{unknown: []string{"a rule with a negation"}}}, err
	}
	if p.takes("(") {
		inner, err := p.either()
		if err == nil && !p.takes(")") {
			err = errUnreadable
		}
		return inner, err
	}
	if len(p.tokens) == 0 {
		return nil, errUnreadable
	}
	name := p.tokens[0]
	if p.tokens = p.tokens[1:]; !p.takes("(") {
		return nil, errUnreadable
	}
	var all []match
	for more := true; more; more = p.takes(",") {
		if len(p.tokens) == 0 || !strings.ContainsAny(p.tokens[0][:1], "`\"") {
			return nil, errUnreadable
		}
		m, err := matcher(name, p.tokens[0][1:len(p.tokens[0])-1])
		if p.tokens = p.tokens[1:]; err != nil {
			return nil, err
		}
		if len(all) == 0 || m.unknown == nil {
			all = append(all, m)
		}
	}
	if !p.takes(")") {
		return nil, errUnreadable
	}
	return all, nil
}

func matcher(name, value string) (match, error) {
	switch lower := strings.ToLower(name); {
	case lower == "host" || lower == "hostheader":
		if !isHost(strings.ToLower(value)) {
			return match{}, fmt.Errorf("%q is not a host name", value)
		}
		return match{host: strings.ToLower(value)}, nil
	case lower == "hostregexp" && anyHostSyntax.MatchString(value):
		return match{}, nil
	case lower == "hostregexp" && wildcardSyntax.MatchString(value):
		return matcher("host", "*."+strings.ReplaceAll(wildcardSyntax.FindStringSubmatch(value)[1], `\`, ""))
	case (lower == "path" || lower == "pathprefix") && strings.HasPrefix(value, "/") && !strings.Contains(value, "{"):
		return match{path: value, exact: lower == "path"}, nil
	}
	return match{unknown: []string{"a rule with " + name}}, nil
}

func isHost(name string) bool {
	numbers := strings.Trim(name, "0123456789.") == "" // an Ingress takes no address
	return !numbers && len(validation.IsDNS1123Subdomain(strings.TrimPrefix(name, "*."))) == 0
}
