package nft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// Bounds.
const (
	portsAtOnce = 8                // in one transaction, which has to fit the default buffers of a netlink socket
	triedMax    = 65535            // unanswered SYNs; connections beyond that go to the proxy
	triedFor    = 4 * time.Second  // a client repeats its SYN after 1 s, and again after 3 s at the latest
	detoursMax  = 4096             // pairs of client and Service port
	detourFor   = 30 * time.Second // after a failed try
)

// dnatTable is the table of Services in the kernel. Its rules are fixed and Services are elements of its sets, so a
// connection takes no longer when there are many.
type dnatTable struct {
	*nftables.Table
	conn   *nftables.Conn // stays open: closing it after a change would wait for the kernel's garbage collection
	plan   plan           // what the kernel has
	broken error          // a transaction has failed, so that is not known

	// version is an empty chain that each transaction replaces by one with another name. So a transaction fails if the
	// table is a successor's by now, or was restored from a saved ruleset.
	version *nftables.Chain
	entry   *nftables.Chain
	pickers map[int]*nftables.Chain // by the number of pods

	// A service is an address and a port here.
	services *nftables.Set // service : its picker
	backends *nftables.Set // service . index : pod
	hairpins *nftables.Set // service . address of one of its pods
	loopback *nftables.Set // services whose pods have loopback addresses
	sole     *nftables.Set // services with one pod, and no other to try
	tried    *nftables.Set // service . client . its port; filled by the kernel
	detours  *nftables.Set // service . client; filled by the kernel
}

// newDNATTable replaces the table of a range in one transaction, so open connections keep their translation.
func newDNATTable(local netip.Prefix) (*dnatTable, error) {
	conn, err := nftables.New(nftables.AsLasting())
	if err != nil {
		return nil, err
	}
	t := &dnatTable{Table: servicesTable(local), conn: conn, plan: plan{}, pickers: map[int]*nftables.Chain{}}
	resetTable(conn, t.Table)
	t.entry = conn.AddChain(&nftables.Chain{Table: t.Table, Name: "entry"})
	t.addSets()
	t.addRules(local)
	if err := t.commit(); err != nil {
		return nil, errors.Join(err, conn.CloseLasting())
	}
	return t, nil
}

func (t *dnatTable) addSets() {
	address, port, number := nftables.TypeIPAddr, nftables.TypeInetService, nftables.TypeClassID
	var id uint32 // the library's own counter is not safe for concurrent use
	add := func(s nftables.Set, more ...nftables.SetDatatype) *nftables.Set {
		id++
		s.Table, s.ID = t.Table, id
		s.KeyType = nftables.MustConcatSetType(append([]nftables.SetDatatype{address, port}, more...)...)
		s.Dynamic, s.HasTimeout = s.Timeout > 0, s.Timeout > 0
		t.note(t.conn.AddSet(&s, nil))
		return &s
	}
	t.services = add(nftables.Set{Name: "services", IsMap: true, DataType: nftables.TypeVerdict})
	t.backends = add(nftables.Set{Name: "backends", IsMap: true, DataType: nftables.MustConcatSetType(address, port)}, number)
	t.hairpins = add(nftables.Set{Name: "hairpins"}, address)
	t.loopback = add(nftables.Set{Name: "loopback"})
	t.sole = add(nftables.Set{Name: "sole"})
	t.tried = add(nftables.Set{Name: "tried", Size: triedMax, Timeout: triedFor}, address, port)
	t.detours = add(nftables.Set{Name: "detours", Size: detoursMax, Timeout: detourFor}, address)
}

// follow changes what differs from the plan for a scope. Each port changes atomically.
func (t *dnatTable) follow(next plan, in scope) error {
	for ports := range slices.Chunk(t.plan.changes(next, in), portsAtOnce) {
		for _, at := range ports {
			t.edit(t.conn.SetDeleteElements, at, t.plan[at])
			t.edit(t.conn.SetAddElements, at, next[at])
			delete(t.plan, at)
		}
		if err := t.commit(); err != nil {
			return err
		}
	}
	maps.Copy(t.plan, next)
	return nil
}

// edit adds or deletes the elements of one port.
func (t *dnatTable) edit(change func(*nftables.Set, []nftables.SetElement) error, at addrPort, to choice) {
	pods := to.pods
	if len(pods) == 0 {
		return
	}
	var backends, hairpins []nftables.SetElement
	seen := map[[4]byte]bool{}
	for i, pod := range pods {
		backends = append(backends, nftables.SetElement{Key: binary.NativeEndian.AppendUint32(at[:], uint32(i)), Val: pod[:]})
		if address := [4]byte(pod[:4]); !seen[address] {
			seen[address] = true
			hairpins = append(hairpins, nftables.SetElement{Key: slices.Concat(at[:], address[:])})
		}
	}
	pick := &expr.Verdict{Kind: expr.VerdictGoto, Chain: t.picker(len(pods)).Name}
	t.note(change(t.services, []nftables.SetElement{{Key: at[:], VerdictData: pick}}))
	t.note(change(t.backends, backends))
	if to.sole {
		t.note(change(t.sole, []nftables.SetElement{{Key: at[:]}}))
	}
	if pods[0].addr().IsLoopback() {
		t.note(change(t.loopback, []nftables.SetElement{{Key: at[:]}}))
	} else {
		t.note(change(t.hairpins, hairpins))
	}
}

// note keeps the first error: the kernel adds one for every later message that depends on the failed one.
func (t *dnatTable) note(err error) {
	if t.broken == nil && err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		t.broken = fmt.Errorf("write table %s: %s", t.Name, first)
	}
}

func (t *dnatTable) commit() error {
	if t.broken != nil {
		return t.broken
	}
	if t.version != nil {
		t.conn.DelChain(t.version)
	}
	t.version = t.conn.AddChain(&nftables.Chain{Table: t.Table, Name: fmt.Sprintf("version-%016x", rand.Uint64())})
	t.note(t.conn.Flush())
	return t.broken
}

// hostChains lists the chains of all tables. It fails if this table is not among them as it was written.
func (t *dnatTable) hostChains() ([]*nftables.Chain, error) {
	if t.broken != nil {
		return nil, t.broken
	}
	chains, err := t.conn.ListChains()
	if err == nil && !slices.ContainsFunc(chains, func(c *nftables.Chain) bool { return c.Name == t.version.Name }) {
		err = fmt.Errorf("another program has removed or replaced table %s", t.Name)
	}
	return chains, err
}

// retire leaves all new connections to the proxy. It has no effect on a table that has replaced this one.
func (t *dnatTable) retire() {
	t.conn.FlushChain(t.entry)
	_ = t.commit()
}
