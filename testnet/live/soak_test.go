package live

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	soakNodes = 5
	// soakSpared nodes are cut off like the others but never killed, since a restart would hide a leak.
	soakSpared = 3
	soakRound  = 20 * time.Second // at least
	soakFault  = 6 * time.Second  // at least, which is enough for a failover of the shop's volume
	// The Deployment is scaled within these bounds.
	soakReplicasMin, soakReplicasMax = 5, 15
)

type soak struct {
	*fleet
	dice         *rand.Rand
	want         sleepers
	shop         *soakShop
	fault        atomic.Pointer[outage] // until the nodes have settled after it
	settling     []time.Duration        // from the end of each fault
	right, wrong int                    // verdicts
}

// TestSoak has a fault and a change of the workload in every round, while clients write and read. Exactly the wanted replicas must run
// after each settling, the shop must be whole, no node may call another unreachable and no volume fail over without cause, and memory
// must be flat in the second half.
func TestSoak(t *testing.T) {
	length := soakLength(t)
	s := &soak{fleet: upFleet(t, holonProgram, soakNodes), dice: rand.New(rand.NewPCG(1, 1)), want: sleepers{replicas: soakReplicasMin}}
	s.deploy("n1", s.want)
	s.settle("the first replicas", side{s.nodes, s.want})
	s.shop = openShop(s.fleet)
	s.apply("n1", widgetDefinition)
	s.await("widgets on all nodes", s.allServeWidgets)

	ctx, cancel := context.WithTimeout(s.ctx, length)
	var background sync.WaitGroup
	defer background.Wait()
	defer cancel()
	for _, node := range s.nodes[:soakSpared] {
		background.Go(func() { s.watchMemory(ctx, node, "daemon", "holon.pid") })
		background.Go(func() { s.watchMemory(ctx, node, "network process", "net.pid") })
		for _, c := range s.clients() {
			background.Go(func() { c.run(ctx, t, node) })
		}
	}
	for round := 0; round == 0 || ctx.Err() == nil; round++ {
		next := time.Now().Add(soakRound)
		s.play(round)
		pause(ctx, time.Until(next))
		s.judgeVerdicts(nil)
	}
	background.Wait()
	if s.ctx.Err() != nil {
		t.Errorf("ended early: %v", context.Cause(s.ctx))
	}
	slices.Sort(s.settling)
	t.Logf("%d rounds; settled after %.1f s (median), %.1f s at most; %d true and %d false verdicts",
		len(s.settling), s.settling[len(s.settling)/2].Seconds(), slices.Max(s.settling).Seconds(), s.right, s.wrong)
	t.Logf("the ledger has all of %d entries after %d failovers", s.shop.entries, s.shop.failovers)
}

func soakLength(t *testing.T) time.Duration {
	text := os.Getenv("HOLON_TEST_SOAK")
	if text == "" {
		t.Skip("takes an hour: run 'make test-soak'")
	}
	length, err := time.ParseDuration(text)
	if err != nil || length < time.Minute {
		t.Fatalf("HOLON_TEST_SOAK=%s is not a duration of at least 1m", text)
	}
	if deadline, ok := t.Deadline(); ok && time.Until(deadline) < length+downTime {
		t.Fatalf("go test would time out before a soak of %v is over; add -timeout 0", length)
	}
	return length
}

// outage takes nodes away with one testnet verb, and brings them back with another.
type outage struct{ away, begin, end []string }

// parts reports whether an outage, which may be nil, is between two nodes.
func (o *outage) parts(a, b string) bool {
	return o != nil && slices.Contains(o.away, a) != slices.Contains(o.away, b)
}

// takes reports whether an outage leaves a node without power or without a majority, so that its volumes have to fail over.
func (o *outage) takes(node string) bool {
	if o.begin[0] == "kill" {
		return slices.Equal(o.begin[1:], []string{node})
	}
	return slices.Contains(o.away, node) == (len(o.away) <= soakNodes/2)
}

func (s *soak) outage(round int) outage {
	if round%2 == 0 {
		var away []string
		for _, i := range s.dice.Perm(soakNodes)[:1+s.dice.IntN(soakNodes-1)] {
			away = append(away, s.nodes[i])
		}
		return outage{away, []string{"partition", strings.Join(away, ",")}, []string{"heal"}}
	}
	victim := s.nodes[soakSpared+s.dice.IntN(soakNodes-soakSpared)]
	kill := []string{"kill", victim}
	if round%4 == 3 {
		kill = append(kill, "--daemon-only")
	}
	return outage{[]string{victim}, kill, []string{"start", victim}}
}

// play is one round. The workload changes while some nodes are away, so they learn of it only when they return.
func (s *soak) play(round int) {
	o, before := s.outage(round), s.want
	s.want.replicas = soakReplicasMin + s.dice.IntN(soakReplicasMax-soakReplicasMin+1)
	if round%3 == 2 {
		s.want.version++
	}
	rest := others(s.nodes, o.away...)
	sides := []side{{rest, s.want}}
	if o.begin[0] == "partition" {
		sides = append(sides, side{o.away, before})
	}
	name := fmt.Sprintf("round %d (%s, %+v)", round, strings.Join(o.begin, " "), s.want)

	began := time.Now()
	s.fault.Store(&o)
	s.do(o.begin...)
	s.deploy(rest[s.dice.IntN(len(rest))], s.want)
	during := s.settle("the wanted replicas during "+name, sides...).Sub(began)

	pause(s.ctx, time.Until(began.Add(soakFault)))
	ended := time.Now()
	s.do(o.end...)
	after := s.settle("the wanted replicas after "+name, side{s.nodes, s.want}).Sub(ended)

	s.fault.Store(nil)
	if primary := s.shop.primary; s.shop.judge("after "+name) && !o.takes(primary) {
		s.t.Errorf("VIOLATION: the volume has failed over from %s in %s", primary, name)
	}
	s.settling = append(s.settling, after)
	s.judgeVerdicts(o.away)
	s.t.Logf("%s %s: settled in %.1f s, and %.1f s after its end", began.Format(time.TimeOnly), name, during.Seconds(), after.Seconds())
}

func (s *soak) judgeVerdicts(away []string) {
	right, wrong := s.verdicts(away)
	s.right, s.wrong = s.right+right, s.wrong+len(wrong)
	for _, line := range wrong {
		s.t.Errorf("VIOLATION: a false verdict while %v were away: %s", away, line)
	}
	if len(away) > 0 && right == 0 {
		s.t.Errorf("VIOLATION: no log has a verdict on %v, so false ones may go unseen too", away)
	}
}
