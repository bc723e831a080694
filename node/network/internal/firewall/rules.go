package firewall

import (
	"slices"
	"strings"
)

// ruleset is the filter table as 'iptables -S' prints it.
type ruleset struct {
	policies map[string]string // of the built-in chains
	chains   map[string][]rule // all of them, also empty ones
}

// rule is one line, without "-A CHAIN".
type rule struct {
	text    string
	options []option
	target  string
	goes    bool // by -g, so it does not come back
}

// option is a match such as "! -s 10.0.0.0/8".
type option struct {
	name   string
	not    bool
	values []string
}

func (o option) String() string {
	text := strings.Join(append([]string{o.name}, o.values...), " ")
	if o.not {
		return "! " + text
	}
	return text
}

func parseRuleset(listing string) ruleset {
	s := ruleset{policies: map[string]string{}, chains: map[string][]rule{}}
	for line := range strings.Lines(listing) {
		verb, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		chain, rest, _ := strings.Cut(rest, " ")
		switch verb {
		case "-P":
			s.policies[chain], s.chains[chain] = rest, nil
		case "-N":
			s.chains[chain] = nil
		case "-A":
			s.chains[chain] = append(s.chains[chain], parseRule(rest))
		}
	}
	return s
}

// parseRule leaves out what does not decide whether the rule matches: names of modules, comments, and the target's options.
func parseRule(text string) rule {
	r, not := rule{text: text}, false
	for words := splitWords(text); len(words) > 0; {
		word := words[0]
		words = words[1:]
		switch last := len(r.options) - 1; {
		case (word == "-j" || word == "-g") && len(words) > 0:
			r.target, r.goes = words[0], word == "-g"
			return r
		case (word == "-m" || word == "--comment") && len(words) > 0:
			words = words[1:]
		case word == "!":
			not = true
		case strings.HasPrefix(word, "-"):
			r.options, not = append(r.options, option{name: word, not: not}), false
		case last >= 0:
			r.options[last].values = append(r.options[last].values, word)
		}
	}
	return r
}

// splitWords keeps a quoted text together, with its quotes.
func splitWords(text string) (words []string) {
	start, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '\\':
			i++
		case text[i] == '"':
			quoted = !quoted
		case text[i] == ' ' && !quoted:
			words, start = append(words, text[start:i]), i+1
		}
	}
	return append(words, text[start:])
}

func (r rule) refuses() bool { return r.target == "DROP" || r.target == "REJECT" }

// ending is the index of the rule that refuses whatever is left in a built-in chain, or the chain's length if its
// policy does. closed is false if the chain accepts what no rule has refused.
func (s ruleset) ending(chain string) (index int, closed bool) {
	rules := s.chains[chain]
	if i := slices.IndexFunc(rules, func(r rule) bool { return r.refuses() && len(r.options) == 0 }); i >= 0 {
		return i, true
	}
	// With 'ufw default reject', the rule that refuses the rest is in a chain of its own.
	if i := slices.IndexFunc(rules, func(r rule) bool {
		inner := s.chains[r.target]
		return len(r.options) == 0 && len(inner) == 1 && inner[0].refuses() && len(inner[0].options) == 0
	}); i >= 0 {
		return i, true
	}
	return len(rules), s.policies[chain] == "DROP"
}

// hasUFW reports whether ufw is on. It leaves its outer chains behind when it is switched off.
func (s ruleset) hasUFW() bool { return len(s.chains["ufw-before-input"]) > 0 }
