package mdns

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/miekg/dns"

	"holon/node/internal/lib/localnames"
)

// owner has probed for web.local and announced it.
func owner() *localnames.Responder {
	r, addresses := &localnames.Responder{}, []netip.Addr{netip.MustParseAddr("192.0.2.240")}
	r.Set(0, localnames.Wish{Names: []string{"web.local"}, Addresses: addresses, Floating: addresses, Holding: true})
	for second := range 5 {
		r.Tick(time.Duration(second) * time.Second)
	}
	return r
}

func query(t testing.TB, kind uint16) []byte {
	packet, err := (&dns.Msg{MsgHdr: dns.MsgHdr{Id: 7}, Question: []dns.Question{{Name: "Web.Local.", Qtype: kind, Qclass: dns.ClassINET}}}).Pack()
	if err != nil {
		t.Fatal(err)
	}
	return packet
}

func TestAnswersOnTheWire(t *testing.T) {
	for name, c := range map[string]struct {
		kind, from, id uint16
		want           []string
	}{
		"by multicast":                    {dns.TypeA, port, 0, []string{"web.local.\t120\tCLASS32769\tA\t192.0.2.240"}},
		"a missing family":                {dns.TypeAAAA, port, 0, []string{"web.local.\t120\tCLASS32769\tNSEC\tweb.local. A"}},
		"to a plain resolver":             {dns.TypeA, 40000, 7, []string{"web.local.\t10\tIN\tA\t192.0.2.240"}},
		"a missing family, to a resolver": {dns.TypeAAAA, 40000, 7, nil},
	} {
		m, asked := decode(query(t, c.kind), c.from)
		if !m.Direct {
			asked = nil
		}
		packet, err := encode(&owner().Hear(time.Minute, m)[0], asked)
		var reply dns.Msg
		if err != nil || reply.Unpack(packet) != nil {
			t.Fatalf("%s: %x: %v", name, packet, err)
		}
		var got []string
		for _, rr := range reply.Answer {
			got = append(got, rr.String())
		}
		if !reflect.DeepEqual(got, c.want) || reply.Id != c.id || !reply.Authoritative || (len(reply.Question) == 1) != m.Direct {
			t.Errorf("%s: %v", name, &reply)
		}
	}
}

func FuzzPackets(f *testing.F) {
	f.Add(query(f, dns.TypeANY))
	f.Fuzz(func(t *testing.T, packet []byte) {
		if m, _ := decode(packet, port); m != nil {
			for _, reply := range owner().Hear(time.Minute, m) {
				if _, err := encode(&reply, nil); err != nil {
					t.Errorf("%+v cannot be sent: %v", reply, err)
				}
			}
		}
	})
}
