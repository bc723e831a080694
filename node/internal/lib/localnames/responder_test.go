package localnames

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
)

const web = "web.local"

var (
	float, second, six = netip.MustParseAddr("192.0.2.240"), netip.MustParseAddr("192.0.2.241"), netip.MustParseAddr("2001:db8::f")
	printer            = Record{Name: web, Address: netip.MustParseAddr("192.0.2.9"), TTL: TTL}
	askA, askAAAA      = Message{Questions: []Question{{Name: web, A: true}}}, Message{Questions: []Question{{Name: web, AAAA: true}}}
	printerProbes      = Message{Questions: []Question{{Name: web, A: true, AAAA: true}}, Proposed: []Record{printer}}
	printerAnswers     = Message{Response: true, Answers: []Record{printer, {Name: web, Address: netip.MustParseAddr("fe80::9"), TTL: TTL}}}
)

// link plays a network on which the responder also hears itself, as it does on a real one.
type link struct {
	t *testing.T
	Responder
	now  time.Duration
	said []string
}

func (l *link) send(out []Message) {
	for _, m := range out {
		word := "probe"
		if m.Response {
			word = ""
			for _, r := range m.Answers {
				word += map[bool]string{true: "bye:"}[r.TTL == 0] + map[Kind]string{Only: "only:"}[r.Kind] + r.Address.String() + map[bool]string{true: "!"}[m.Direct]
			}
		}
		if l.said = append(l.said, word); !m.Direct {
			l.hear(m)
		}
	}
}

func (l *link) hear(m Message) { l.send(l.Hear(l.now, &m)) }

func (l *link) set(holding bool, names string, addresses ...netip.Addr) {
	l.send(l.Set(l.now, Wish{Names: strings.Fields(names), Addresses: addresses, Holding: holding, Floating: addresses}))
}

// after lets time pass, and compares all that was sent since the last call. A direct answer ends with "!".
func (l *link) after(d time.Duration, why, want string) {
	l.t.Helper()
	for end := l.now + d; l.now < end; l.now += 50 * time.Millisecond {
		out, _ := l.Tick(l.now)
		l.send(out)
	}
	if got := strings.Join(l.said, " "); got != want {
		l.t.Fatalf("%s: it sends %q, want %q", why, got, want)
	}
	l.said = nil
}

const claimed = "probe probe probe 192.0.2.240 192.0.2.240"

func TestTheLifeOfAName(t *testing.T) {
	l := &link{t: t}
	l.set(false, web, float)
	l.hear(askA)
	l.after(3*time.Second, "another node holds the address", "")
	l.set(true, web, float)
	l.hear(askA)
	l.after(3*time.Second, "it probes before it answers", claimed)
	l.hear(askA)
	l.hear(askA)
	l.hear(Message{Direct: true, Questions: slices.Repeat(askA.Questions, 3)})
	l.hear(Message{Questions: []Question{{Name: web, A: true, Unicast: true}, {Name: "other.local", A: true}}})
	l.after(time.Second, "one multicast a second, and direct answers", "192.0.2.240 192.0.2.240! 192.0.2.240!")
	l.hear(Message{Questions: askA.Questions, Answers: []Record{{Name: web, Address: float, TTL: TTL / 2}}})
	l.hear(askAAAA)
	l.after(time.Second, "a known answer, and a missing family", "only:192.0.2.240")
	l.hear(printerProbes)
	l.after(time.Second, "it defends a name that was free", "192.0.2.240")
	l.hear(Message{Response: true, Answers: []Record{{Name: web, Address: float}}})
	l.after(2*time.Second, "a former holder says goodbye", "192.0.2.240")
	l.set(true, web, second, six)
	l.after(3*time.Second, "new addresses", "bye:192.0.2.240 192.0.2.2412001:db8::f 192.0.2.2412001:db8::f")
	l.set(false, web, second, six)
	l.after(time.Second, "the address moves to another node", "")
	l.set(false, web)
	l.after(time.Second, "the address is given up", "bye:192.0.2.241bye:2001:db8::f")
	l.set(true, web, float)
	l.after(3*time.Second, "it is back", claimed)
	l.set(true, "", float)
	l.hear(askA)
	l.after(time.Second, "the Ingress is deleted", "bye:192.0.2.240")
}

func TestANameOfAnotherDeviceIsLeftToIt(t *testing.T) {
	l := &link{t: t}
	l.set(true, web, float)
	l.after(100*time.Millisecond, "the start", "probe")
	l.hear(printerAnswers)
	l.hear(askA)
	l.after(retryEvery, "the printer has the name", "")
	if got := l.Rivals(); !slices.Equal(got, []Record{printer}) {
		t.Errorf("its rivals are %v", got)
	}
	l.after(3*time.Second, "the printer is switched off", claimed)
	if got := l.Rivals(); got != nil {
		t.Errorf("its rivals are still %v", got)
	}
	l.hear(printerProbes)
	l.hear(askA)
	l.after(3*time.Second, "the printer is back", "bye:192.0.2.240")

	l = &link{t: t}
	l.set(true, web, netip.MustParseAddr("192.0.2.1"))
	l.after(100*time.Millisecond, "the start", "probe")
	l.hear(printerProbes)
	l.after(time.Second, "both probe at once, and the printer's address is higher", "")
}

func TestIngressesGetTheFirstAddressOfEachSubnet(t *testing.T) {
	subnets := []netip.Prefix{netip.MustParsePrefix("2001:db8::1/64"), netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("192.0.2.2/24")}
	if got := fmt.Sprint(Choose([]netip.Addr{netip.MustParseAddr("198.51.100.1"), second, float, six}, subnets)); got != "[192.0.2.241 2001:db8::f]" {
		t.Errorf("it chooses %s", got)
	}
}
