package real

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"holon/testnet/testenv"
)

//go:embed testdata/pgbench.yaml
var pgbench string

// pgbenchClients is how many transactions can be committed without being acknowledged when the database stops.
const pgbenchClients = 4

var acknowledgedRE = regexp.MustCompile(`number of transactions actually processed: (\d+)`)

// TestPostgreSQLMovesUnderLoad moves 1 GB under pgbench, and reports how long it was down beside a plain restart.
func TestPostgreSQLMovesUnderLoad(t *testing.T) {
	testenv.Need(t, testenv.Hours)
	s := newSite(t)
	n1 := s.nodes[0]
	for _, h := range s.nodes {
		s.root(h, "ufw disable")
	}
	s.must("start n1", func(ctx context.Context) error { return n1.Start(ctx, "") })
	token := s.run(n1, "token", "create", "--uses", "2")
	for _, h := range s.nodes[1:] {
		s.must("join "+h.Name, func(ctx context.Context) error { return h.Start(ctx, token) })
	}
	s.must("apply", func(ctx context.Context) error {
		_, err := n1.Holon(ctx, pgbench, "apply", "-f", "-")
		return err
	})
	client := func(script string) func(context.Context) (string, error) {
		return holon(n1, "exec", "client", "--", "sh", "-c", script)
	}
	query := func(sql string) string {
		return strings.TrimSpace(s.run(n1, "exec", "client", "--", "psql", "-Atc", sql))
	}
	s.until("PostgreSQL is up", "accepting", client("pg_isready"))
	s.until("pgbench fills it", "done in", client("pgbench -i -I dtGvp -s 70 2>&1 && psql -c CHECKPOINT"))
	t.Log("the database has", query("SELECT pg_size_pretty(pg_database_size('postgres'))"))
	s.until("pgbench starts", "started", client(fmt.Sprintf(
		"(until [ -e /tmp/end ]; do pgbench -n -c %d -R 300 -T 5; sleep 0.05; done; echo ended) >/tmp/log 2>&1 & echo started", pgbenchClients)))

	// outage is the longest time without a commit around something that stops the database.
	outage := func(stop func()) float64 {
		since := query("SELECT localtimestamp")
		s.until("commits arrive", "t", client("psql -Atc \"SELECT count(*) > 500 FROM pgbench_history WHERE mtime > '"+since+"'\" 2>/dev/null"))
		stop()
		s.until("commits arrive again", "t", client("psql -Atc \"SELECT pg_postmaster_start_time() > '"+since+"' AND count(*) > 500 "+
			"FROM pgbench_history WHERE mtime > pg_postmaster_start_time()\" 2>/dev/null"))
		seconds, err := strconv.ParseFloat(query("SELECT extract(epoch FROM max(gap)) FROM "+
			"(SELECT mtime - lag(mtime) OVER (ORDER BY mtime) AS gap FROM pgbench_history WHERE mtime > '"+since+"') AS gaps"), 64)
		if err != nil {
			t.Fatal(err)
		}
		return seconds
	}
	node := func() string { return s.run(n1, "get", "pod", "pg-0", "-o", "jsonpath={.spec.nodeName}") }
	restart := outage(func() { s.run(n1, "delete", "pod", "pg-0") })
	from := node()
	move := outage(func() { t.Log(s.run(n1, "volume", "move", "data-pg-0")) })
	t.Logf("no commit for %.1f s when the pod is restarted in place, and for %.1f s when it moves", restart, move)
	if node() == from {
		t.Errorf("the pod is still on %s", from)
	}

	s.until("pgbench ends", "ended", client("touch /tmp/end; tail -n 1 /tmp/log"))
	acknowledged := 0
	for _, found := range acknowledgedRE.FindAllStringSubmatch(s.run(n1, "exec", "client", "--", "cat", "/tmp/log"), -1) {
		count, _ := strconv.Atoi(found[1])
		acknowledged += count
	}
	stored, err := strconv.Atoi(query("SELECT count(*) FROM pgbench_history"))
	t.Logf("%d commits were acknowledged, and %d are stored", acknowledged, stored)
	if err != nil || stored < acknowledged || stored > acknowledged+2*pgbenchClients {
		t.Errorf("the two do not agree: %v", err)
	}
	if query("SELECT (SELECT sum(abalance) FROM pgbench_accounts) = (SELECT sum(delta) FROM pgbench_history)") != "t" {
		t.Error("the balances do not match the history")
	}
	s.run(n1, "exec", "client", "--", "pg_amcheck", "--install-missing", "--heapallindexed")
}
