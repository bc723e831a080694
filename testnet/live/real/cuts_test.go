package real

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// failOver cuts the power of the primary, and returns the time until the next commit. With both, it cuts that of the copy in the
// same moment and starts it again, so the commits can only come from what the copy has synced.
//
// On a busy machine the primary may have dropped a slow copy just before the cut. Nobody may take over then, so it tries again.
func (b *bank) failOver(c cast, both bool) time.Duration {
	b.t.Helper()
	for try := 1; ; try++ {
		began := time.Now()
		if both {
			b.cut(c.primary, c.copy)
			b.start(c.copy)
		} else {
			b.cut(c.primary)
		}
		why := b.commitsUnlessStranded(c.third)
		if took := time.Since(began); why == "" {
			b.kept()
			return took
		}
		if b.t.Logf("no copy has taken over: %s", why); try == 3 {
			b.t.FailNow()
		}
		b.mend()
		c = b.whole()
	}
}

func TestSQLiteKeepsEveryCommitThroughPowerCuts(t *testing.T) {
	t.Parallel()
	b := openSQLite(t, shortDelay)
	for _, both := range []bool{false, true} {
		t.Logf("the first commit came %.1f s after the cut", b.failOver(b.healthy(), both).Seconds())
		b.mend()
	}
	c := b.whole()
	if got := b.ask("PRAGMA integrity_check"); got != "ok" {
		t.Errorf("SQLite's check says %s", got)
	}
	b.cut(b.nodes...)
	b.checkImages(c)
	t.Logf("%d commits were acknowledged", len(b.acknowledged()))
}

// storm strikes a bank at random.
type storm struct {
	*bank
	dice  *rand.Rand
	delay string                     // the claim's stand-in delay
	took  map[string][]time.Duration // until the first commit after a cut of the primary, by delay
}

// A blow begins with a healthy volume. Whatever it leaves broken is mended after it.
type blow struct {
	name   string
	strike func(*storm, cast)
}

var cutOfThePrimary = blow{"the primary is cut", func(s *storm, c cast) { s.took[s.delay] = append(s.took[s.delay], s.failOver(c, false)) }}

var blows = []blow{
	cutOfThePrimary,
	{"both are cut, and the copy returns", func(s *storm, c cast) { s.failOver(c, true) }},
	{"the copy is cut", func(s *storm, c cast) {
		s.cut(c.copy)
		s.commits()
	}},
	{"both are cut, one after the other", func(s *storm, c cast) {
		for _, h := range s.shuffled(c.primary, c.copy) {
			s.cut(h)
			s.pause(5 * time.Second)
		}
		s.trickle(c.primary, c.copy)
	}},
	{"all three are cut", func(s *storm, c cast) {
		s.cut(s.nodes...)
		s.checkImages(c)
		s.trickle(s.nodes...)
	}},
	{"the primary is split off", func(s *storm, c cast) {
		s.sever(c.primary, c.copy, c.third)
		s.commitsUnlessStranded(c.third)
	}},
	{"the copy is split off, and the primary is cut", func(s *storm, c cast) {
		s.sever(c.copy, s.shuffled(c.primary, c.third)...)
		s.pause(6 * time.Second)
		s.cut(c.primary)
		s.check(s.fabric.Heal(s.t.Context()))
		s.pause(4 * time.Second)
	}},
	{"two nodes lose each other for a moment", func(s *storm, c cast) {
		s.sever(c.primary, s.shuffled(c.copy, c.third)[:1+s.dice.IntN(2)]...)
		s.pause(6 * time.Second)
	}},
	{"a cut during a catch-up", func(s *storm, c cast) {
		s.cut(c.copy)
		s.commits()
		s.ask("UPDATE pgbench_accounts SET filler = md5(random()::text) WHERE aid % 8 = 0")
		s.start(c.copy)
		s.awaitCatchUp(c)
		s.cut(s.shuffled(c.primary, c.copy)[:1+s.dice.IntN(2)]...)
		s.pause(3 * time.Second)
		s.trickle(c.primary, c.copy)
	}},
	cutOfThePrimary,
}

func (s *storm) pause(most time.Duration) { time.Sleep(time.Duration(s.dice.Int64N(int64(most)))) }

func (s *storm) shuffled(hs ...*hosts.Host) []*hosts.Host {
	hs = slices.Clone(hs)
	s.dice.Shuffle(len(hs), func(i, j int) { hs[i], hs[j] = hs[j], hs[i] })
	return hs
}

// trickle has hosts return in any order.
func (s *storm) trickle(hs ...*hosts.Host) {
	for i, h := range s.shuffled(hs...) {
		if i > 0 {
			s.pause(4 * time.Second)
		}
		s.start(h)
	}
}

// awaitCatchUp returns as soon as the copy answers again. It logs the state, since a quick catch-up may be over by then.
func (s *storm) awaitCatchUp(c cast) {
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(commitPause) {
		if v, _ := s.volumeOn(s.t.Context(), c.primary); len(v.Copies) > 1 && v.Copies[1].State != "Away" {
			s.t.Logf("the copy is %s", v.Copies[1].State)
			s.pause(time.Second / 2)
			return
		}
	}
	s.t.Fatal("the copy stays away")
}

// setting reads a number from the environment.
func setting(t *testing.T, name string, otherwise int) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv(name), strconv.Itoa(otherwise)))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

// TestPostgreSQLKeepsEveryCommit logs each round, so a run that is ended early still tells something. The seed chooses the blows
// and the pauses, but not what the processes do meanwhile.
func TestPostgreSQLKeepsEveryCommit(t *testing.T) {
	const slowRounds = 3 // with the default delay
	testenv.Need(t, testenv.Hours)
	rounds, seed := setting(t, "HOLON_TEST_CUTS", len(blows)+slowRounds), setting(t, "HOLON_TEST_SEED", 1)
	made := testenv.Bin("_real")
	s := &storm{bank: newBank(t, 3, postgres, filepath.Join(made, "store")), dice: rand.New(rand.NewPCG(uint64(seed), 0)), delay: "the default delay", took: map[string][]time.Duration{}}
	s.made = made
	s.found()
	s.deploy("postgres.yaml", "", "")
	// The volume is small, and a client whose node is gone must not keep its locks.
	s.open("ALTER SYSTEM SET max_wal_size = '48MB'", "ALTER SYSTEM SET min_wal_size = '32MB'", "ALTER SYSTEM SET idle_session_timeout = '10s'",
		"ALTER SYSTEM SET idle_in_transaction_session_timeout = '3s'", "SELECT pg_reload_conf()", "CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)")
	s.until("pgbench fills it", "done in", s.client("pgbench -i -I dtGvp 2>&1"))
	s.script(s.visitor, "start pgbench", "while :; do "+s.clientLine("timeout 8 pgbench -n -c 2 -R 40 -T 5")+" || sleep 1; done </dev/null >/dev/null 2>&1 &")

	var deck []blow
	c := s.whole()
	for round := range rounds {
		if round == slowRounds {
			s.run(c.primary, "annotate", "pvc", s.claim, "holon.dev/stand-in-delay=2s")
			s.delay, c = "a delay of 2 s", s.whole()
		}
		next := cutOfThePrimary
		if round >= slowRounds {
			if len(deck) == 0 {
				deck = slices.Clone(blows)
				s.dice.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
			}
			next, deck = deck[0], deck[1:]
		}
		s.pause(time.Second)
		began, before := time.Now(), c.primary
		next.strike(s, c)
		s.mend()
		c = s.whole()
		t.Logf("%d of %d: %s; the primary was %s and is %s, whole after %.0f s; none of %d commits is lost",
			round+1, rounds, next.name, before.Name, c.primary.Name, time.Since(began).Seconds(), len(s.acknowledged()))
		if (round+1)%len(blows) == 0 || round+1 == rounds {
			s.audit()
		}
	}
	s.cut(s.nodes...)
	s.checkImages(c)
}

// audit has PostgreSQL check itself, and logs the times so far.
func (s *storm) audit() {
	s.t.Helper()
	s.await("pg_amcheck passes", func(ctx context.Context) error {
		out, err := s.client("pg_amcheck --install-missing --heapallindexed 2>&1")(ctx)
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
	if s.ask("SELECT (SELECT sum(abalance) FROM pgbench_accounts) = (SELECT sum(delta) FROM pgbench_history)") != "t" {
		s.t.Fatal("pgbench's balances do not match its history")
	}
	s.t.Logf("pg_amcheck passes, and the balances match %s transactions of pgbench", s.ask("SELECT count(*) FROM pgbench_history"))
	for _, delay := range slices.Sorted(maps.Keys(s.took)) {
		took := slices.Sorted(slices.Values(s.took[delay]))
		s.t.Logf("the first commit after a cut of the primary, with %s: median %.1f s of %d, from %.1f to %.1f s",
			delay, took[len(took)/2].Seconds(), len(took), took[0].Seconds(), took[len(took)-1].Seconds())
	}
}

// clientLine runs one of PostgreSQL's programs on the visitor's machine, through the first node that answers.
func (s *storm) clientLine(command string) string {
	return fmt.Sprintf(`PGHOST=%s,%s,%s PGPORT=%d PGUSER=www-data PGDATABASE=postgres PGCONNECT_TIMEOUT=2 chroot %s sh -c 'cd /usr/lib/postgresql/*/bin; PATH=$PWD:$PATH exec %s'`,
		s.nodes[0].Address(), s.nodes[1].Address(), s.nodes[2].Address(), ledgerPort, filepath.Join(s.made, "root"), command)
}

func (s *storm) client(command string) func(context.Context) (string, error) {
	return shell(s.visitor, "%s", s.clientLine(command))
}
