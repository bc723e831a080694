package dns

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// reader answers for the cluster's own names as it reads their datagrams. The library starts a goroutine for each, which costs more
// than such an answer. It still gets all questions that may have to wait for another server, and all that are unusual.
type reader struct {
	dns.Reader
	server  *Server
	in, out [packetMax]byte
}

// ReadUDP implements dns.Reader. It sets no deadline: the library stops it with one of its own.
func (r *reader) ReadUDP(conn *net.UDPConn, _ time.Duration) ([]byte, *dns.SessionUDP, error) {
	for {
		n, session, err := dns.ReadFromSessionUDP(conn, r.in[:])
		if err != nil {
			return nil, nil, err
		}
		answer := r.answer(r.in[:n], session.RemoteAddr())
		if answer == nil {
			return slices.Clone(r.in[:n]), session, nil
		}
		if _, err := dns.WriteToSessionUDP(conn, answer, session); err != nil {
			r.server.log.Debug("an answer was not sent", "to", session.RemoteAddr(), "error", err)
		}
	}
}

// answer is nil for a datagram that is left to the library.
func (r *reader) answer(packet []byte, from net.Addr) []byte {
	var q dns.Msg
	if q.Unpack(packet) != nil || q.Response || len(q.Question) != 1 || len(q.Answer)+len(q.Ns) > 0 || len(q.Extra) > 1 {
		return nil
	}
	table := r.server.table.Load()
	if a := table.LookFor(clientOf(from), strings.TrimSuffix(q.Question[0].Name, ".")); !a.Ours || a.Alias != "" {
		return nil
	}
	packed, err := r.server.respond(table, &q, from).PackBuffer(r.out[:])
	if err != nil {
		return nil
	}
	return packed
}
