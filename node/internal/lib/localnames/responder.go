package localnames

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Times and counts of RFC 6762, sections 6, 8 and 10.
const (
	TTL           = 120 // seconds
	probes        = 3
	probeEvery    = 250 * time.Millisecond
	announcements = 2
	multicastGap  = time.Second // between two multicasts of one record, unless it is defended
	retryEvery    = time.Minute // for a name that another device has; our own choice
)

// Kind is what a record says about a name.
type Kind int

// The kinds of record.
const (
	Address Kind = iota // A or AAAA
	Only                // NSEC: the name has addresses of one family only, that of Record.Address
	Other               // anything else, such as a CNAME
)

// Record is a resource record. Names are in lower case, without the final dot.
type Record struct {
	Name    string
	Kind    Kind
	Address netip.Addr
	TTL     uint32
}

// Question asks for records of a name. With neither A nor AAAA it asks for a type that we never have.
type Question struct {
	Name    string
	A, AAAA bool
	Unicast bool // the asker would take a unicast answer
}

// Message is one packet.
type Message struct {
	Response bool
	// Direct, in a query: it is from a plain DNS resolver, which hears no multicast. In a response: it goes to the asker alone.
	Direct    bool
	Questions []Question
	Answers   []Record // in a query, those that the asker knows
	Proposed  []Record // make a query a probe
	Extra     []Record
}

// Wish is what a Responder is to do.
type Wish struct {
	Names     []string
	Addresses []netip.Addr // sorted, at most one of each family; none: no name is answered
	Holding   bool         // this node has the first of them; if not, the node that has it answers
	Floating  []netip.Addr // all of the cluster's; an answer with one of them is from a member, not from a rival
}

// Responder speaks for the names on one link. Times count from any fixed moment. The zero value has no names.
type Responder struct {
	wish   Wish
	former []netip.Addr // the Addresses before the last change
	claims map[string]*claim
}

// claim is the state of one name.
type claim struct {
	sent int // probes, then announcements
	due  time.Duration
	// published are the addresses that caches may have from us.
	published []netip.Addr
	multicast time.Duration // when they were last sent to all
	// rival is what another device said when we last gave the name up. It is nil again once we have the name.
	rival *Record
	// borrowed: the name was another device's before, which gets it back when it returns.
	borrowed bool
}

func (c *claim) owned() bool { return c.sent > probes }

// Set changes the wish, and returns goodbyes for what is no longer true. Losing the address to another node is no
// reason for one, because the names still lead there.
func (r *Responder) Set(now time.Duration, w Wish) (out []Message) {
	if len(w.Addresses) == 0 {
		w.Names = nil
	}
	moved := !slices.Equal(w.Addresses, r.wish.Addresses)
	if moved {
		r.former = r.wish.Addresses
	}
	claims := map[string]*claim{}
	for _, name := range w.Names {
		if claims[name] = r.claims[name]; claims[name] == nil {
			claims[name] = &claim{due: now}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.claims)) {
		switch c := r.claims[name]; {
		case claims[name] == nil:
			out = append(out, c.withdraw(name, nil)...)
		case w.Holding != r.wish.Holding:
			c.sent, c.due, c.rival = 0, now, nil
			out = append(out, c.withdraw(name, w.Addresses)...)
		case moved:
			c.sent, c.due = min(c.sent, probes), max(now, c.due)
			out = append(out, c.withdraw(name, w.Addresses)...)
		}
	}
	r.wish, r.claims = w, claims
	return out
}

// withdraw says goodbye to the published addresses that do not stay.
func (c *claim) withdraw(name string, stay []netip.Addr) []Message {
	goodbye := Message{Response: true}
	var kept []netip.Addr
	for _, a := range c.published {
		if slices.Contains(stay, a) {
			kept = append(kept, a)
		} else {
			goodbye.Answers = append(goodbye.Answers, Record{Name: name, Address: a})
		}
	}
	if c.published = kept; goodbye.Answers == nil {
		return nil
	}
	return []Message{goodbye}
}

// Tick returns the probes and announcements that are due, and how soon to call again; 0: nothing is planned.
func (r *Responder) Tick(now time.Duration) (out []Message, again time.Duration) {
	if !r.wish.Holding {
		return nil, 0
	}
	for _, name := range r.wish.Names {
		c := r.claims[name]
		switch {
		case c.sent == probes+announcements || now < c.due:
		case c.sent < probes:
			// It asks for no unicast answer: with avahi on the same port, only one of us would get that (section 15.1).
			out = append(out, Message{Questions: []Question{{Name: name, A: true, AAAA: true}}, Proposed: r.records(name)})
			c.sent, c.due = c.sent+1, now+probeEvery
		default:
			c.sent, c.due, c.rival = c.sent+1, now+multicastGap, nil
			out = append(out, r.announce(now, name))
		}
		if c.sent < probes+announcements && (again == 0 || c.due-now < again) {
			again = c.due - now
		}
	}
	return out, again
}

func (r *Responder) records(name string) (all []Record) {
	for _, a := range r.wish.Addresses {
		all = append(all, Record{Name: name, Address: a, TTL: TTL})
	}
	return all
}

// answer has the records that were asked for, and all else about the name as extras. Without the NSEC record, macOS
// would wait five seconds for the missing family.
func (r *Responder) answer(q Question) Message {
	m := Message{Response: true}
	for _, record := range r.records(q.Name) {
		if record.Address.Is4() && q.A || record.Address.Is6() && q.AAAA {
			m.Answers = append(m.Answers, record)
		} else {
			m.Extra = append(m.Extra, record)
		}
	}
	if len(r.wish.Addresses) == 1 {
		only := Record{Name: q.Name, Kind: Only, Address: r.wish.Addresses[0], TTL: TTL}
		if m.Answers == nil && (q.A || q.AAAA) {
			m.Answers = append(m.Answers, only)
		} else {
			m.Extra = append(m.Extra, only)
		}
	}
	return m
}

func (r *Responder) announce(now time.Duration, name string) Message {
	c := r.claims[name]
	c.published, c.multicast = r.wish.Addresses, now
	return r.answer(Question{Name: name, A: true, AAAA: true})
}

// Hear takes a packet from the link, which may be one of our own, and returns what to send. Call Tick afterwards.
func (r *Responder) Hear(now time.Duration, m *Message) (out []Message) {
	if !r.wish.Holding {
		return nil
	}
	if m.Response {
		for _, record := range slices.Concat(m.Answers, m.Extra) {
			out = append(out, r.hearRecord(now, record)...)
		}
		return out
	}
	var done []string // a packet that repeats a question gets one answer
	for _, q := range m.Questions {
		if c := r.claims[q.Name]; c != nil && !slices.Contains(done, q.Name) {
			done = append(done, q.Name)
			for _, more := range m.Questions {
				if more.Name == q.Name {
					q.A, q.AAAA = q.A || more.A, q.AAAA || more.AAAA
				}
			}
			out = append(out, r.hearQuestion(now, c, q, m)...)
		}
	}
	return out
}

// foreign reports whether a record is another device's claim to its name.
func (r *Responder) foreign(record Record) bool {
	return record.TTL > 0 && (record.Kind == Other || record.Kind == Address &&
		!slices.Contains(r.wish.Floating, record.Address) && !slices.Contains(r.former, record.Address))
}

func (r *Responder) hearRecord(now time.Duration, record Record) []Message {
	c := r.claims[record.Name]
	switch {
	case c == nil:
	case r.foreign(record):
		// Section 9 would have us probe again first. A device's own name matters more than an Ingress's, so it wins at once.
		return c.yield(now, record)
	case c.owned() && record.Kind == Address && record.TTL == 0 && slices.Contains(r.wish.Addresses, record.Address):
		// A former holder with an older view has said goodbye. Caches wait a second for this (section 10.1).
		c.sent, c.due = min(c.sent, probes+announcements-1), max(now, c.multicast+probeEvery)
	}
	return nil
}

func (c *claim) yield(now time.Duration, to Record) []Message {
	c.sent, c.due, c.borrowed = 0, now+retryEvery, true
	if c.rival == nil || to.Address.Is4() { // people know a device by that address, and not by its link-local one
		c.rival = &to
	}
	return c.withdraw(to.Name, nil)
}

func (r *Responder) hearQuestion(now time.Duration, c *claim, q Question, m *Message) []Message {
	var theirs []Record
	for _, record := range m.Proposed {
		if record.TTL = TTL; record.Name == q.Name && r.foreign(record) {
			theirs = append(theirs, record)
		}
	}
	switch {
	case theirs != nil && c.borrowed:
		return c.yield(now, theirs[0])
	case theirs != nil && c.owned():
		if now-c.multicast < probeEvery {
			return nil // it probes three times
		}
		return []Message{r.announce(now, q.Name)}
	case theirs != nil:
		// Both probe at once: the one with the higher records goes on, and the other looks again in a second (section 8.2).
		slices.SortFunc(theirs, compareRecords)
		if slices.CompareFunc(r.records(q.Name), theirs, compareRecords) < 0 {
			c.sent, c.due = 0, now+time.Second
		}
		return nil
	case !c.owned():
		return nil
	}
	reply := r.answer(q)
	reply.Answers = slices.DeleteFunc(reply.Answers, func(ours Record) bool {
		return slices.ContainsFunc(m.Answers, func(known Record) bool {
			return known.Name == ours.Name && known.Kind == ours.Kind && known.Address == ours.Address && known.TTL >= TTL/2
		})
	})
	switch {
	case len(reply.Answers) == 0:
		return nil
	case m.Direct || q.Unicast && now-c.multicast < TTL*time.Second/4:
		reply.Direct = true
	case now-c.multicast < multicastGap:
		return nil
	default:
		c.multicast = now
	}
	return []Message{reply}
}

func compareRecords(a, b Record) int {
	if a.Kind != b.Kind {
		return int(a.Kind - b.Kind)
	}
	return a.Address.Compare(b.Address)
}

// Rivals are the names that are left to other devices, each with a record that such a device has sent.
func (r *Responder) Rivals() (all []Record) {
	for _, name := range r.wish.Names {
		if rival := r.claims[name].rival; rival != nil {
			all = append(all, *rival)
		}
	}
	return all
}
