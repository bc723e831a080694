package firewall

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holon/node/network"
)

// A host port is forwarded to its pod, so its packets never pass INPUT, where the host's owner says who may use which
// port. To open it for exactly those clients, this file follows a new connection to the port through INPUT and writes
// down what happens to whom. Whatever it does not understand leaves the port closed.

const (
	jumpsMax   = 16  // from chain to chain
	clientsMax = 256 // rules for one port, such as those of a block list
)

// clients are the conditions on a connection that can also be tested in FORWARD, by the name of their option.
type clients map[string]option

// admissions returns the rules that accept in FORWARD what INPUT would accept at a port.
// Accepting every forwarded port, as Docker does, would open a database behind the back of the host's owner.
func (s ruleset) admissions(p network.OpenPort) []string {
	w := walk{ruleset: s, port: p}
	if !w.chain("INPUT", clients{}, 0) {
		w.decide(clients{}, s.policies["INPUT"] == "ACCEPT")
	}
	if len(w.rules) > clientsMax {
		return nil
	}
	for len(w.rules) > 0 && strings.HasSuffix(w.rules[len(w.rules)-1], "RETURN") {
		w.rules = w.rules[:len(w.rules)-1]
	}
	return w.rules
}

type walk struct {
	ruleset
	port  network.OpenPort
	rules []string
}

// chain follows some clients through a chain, and reports whether that has decided about all of them.
func (w *walk) chain(name string, who clients, depth int) (decided bool) {
	for _, r := range w.chains[name] {
		narrowed, m := w.match(r, who)
		all := m == yes && len(narrowed) == len(who)
		_, jumps := w.chains[r.target]
		switch {
		case m == no, harmless[r.target], isOwn(r.target):
			continue
		case len(w.rules) > clientsMax:
			return true
		case r.target == "ACCEPT":
			if m == maybe {
				continue
			}
			w.decide(narrowed, true)
		case r.target == "RETURN" && all:
			return false
		case jumps && m == yes && depth < jumpsMax:
			done := w.chain(r.target, narrowed, depth+1)
			if !done && r.goes && all {
				return false
			}
			if !done && r.goes {
				w.decide(narrowed, false)
			}
			all = all && done
		case jumps && !w.mayRefuse(r.target, depth+1):
			continue
		default:
			w.decide(narrowed, false)
			all = len(narrowed) == len(who)
		}
		if all {
			return true
		}
	}
	return false
}

// harmless are the targets after which a packet goes on.
var harmless = map[string]bool{"": true, "LOG": true, "NFLOG": true, "MARK": true, "CONNMARK": true, "TCPMSS": true}

func (s ruleset) mayRefuse(chain string, depth int) bool {
	return depth > jumpsMax || slices.ContainsFunc(s.chains[chain], func(r rule) bool {
		if _, jumps := s.chains[r.target]; jumps {
			return s.mayRefuse(r.target, depth+1)
		}
		return !harmless[r.target] && r.target != "ACCEPT" && r.target != "RETURN"
	})
}

func (w *walk) decide(who clients, accept bool) {
	words := []string{fmt.Sprintf("-p %s -m conntrack --ctorigdstport %d", strings.ToLower(w.port.Protocol), w.port.Port)}
	if w.port.HostIP.IsValid() {
		words = append(words, "-m conntrack --ctorigdst "+w.port.HostIP.String())
	}
	for _, name := range slices.Sorted(maps.Keys(who)) {
		o := who[name]
		if name == "-d" {
			o.name = "--ctorigdst"
		}
		words = append(words, portable[name]+o.String())
	}
	target := "-j RETURN"
	if accept {
		target = "-j ACCEPT"
	}
	w.rules = append(w.rules, strings.Join(append(words, target), " "))
}

// portable are the options that depend on the client, with the module that each needs.
var portable = map[string]string{"-s": "", "-i": "", "-d": "-m conntrack ", "--src-range": "-m iprange ", "--match-set": "-m set "}

type answer int

const (
	no answer = iota
	maybe
	yes
)

// match says whether a rule applies to new connections to the port, and to which of the clients.
func (w *walk) match(r rule, who clients) (clients, answer) {
	narrowed, result := maps.Clone(who), yes
	for _, o := range r.options {
		a := w.test(o)
		_, aboutClient := portable[o.name]
		_, twice := who[o.name]
		if o.name == "--match-set" && o.values[len(o.values)-1] != "src" {
			aboutClient = false
		}
		if a == maybe && aboutClient && !twice {
			narrowed[o.name] = o
			continue
		}
		result = min(result, a)
	}
	return narrowed, result
}

// test judges an option by what all new connections from other machines to the port have in common.
func (w *walk) test(o option) answer {
	if len(o.values) == 0 {
		return maybe
	}
	list, is := strings.Split(o.values[len(o.values)-1], ","), false
	switch o.name {
	case "-p":
		is = strings.EqualFold(list[0], w.port.Protocol)
	case "--dport", "--dports":
		is = slices.ContainsFunc(list, func(ports string) bool { return hasPort(ports, w.port.Port) })
	case "--ctstate", "--state":
		is = slices.Contains(list, "NEW")
	case "--dst-type":
		is = slices.Contains(list, "LOCAL")
	case "--tcp-flags":
		if slices.Contains(strings.Split(o.values[0], ","), "SYN") {
			is = slices.Equal(list, []string{"SYN"})
		} else {
			is = slices.Equal(list, []string{"NONE"})
		}
	case "-i":
		if list[0] != "lo" {
			return maybe
		}
	default:
		return maybe
	}
	if is != o.not {
		return yes
	}
	return no
}

// hasPort reads "80" or "8000:8100".
func hasPort(ports string, port uint16) bool {
	from, to, isRange := strings.Cut(ports, ":")
	if !isRange {
		to = from
	}
	first, err1 := strconv.Atoi(from)
	last, err2 := strconv.Atoi(to)
	return err1 == nil && err2 == nil && first <= int(port) && int(port) <= last
}
