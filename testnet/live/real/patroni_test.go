package real

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

func TestTheOperatorPatroniKeepsOnePrimary(t *testing.T) {
	const splits = 10
	testenv.Need(t, testenv.Hours)
	archive := testenv.Bin("patroni.tar")
	if _, err := os.Stat(archive); err != nil {
		t.Fatalf("%v; make it with 'make bin/patroni.tar'", err)
	}
	b := newBank(t, 3, postgres, "")
	t.Cleanup(func() {
		for i := 0; t.Failed() && i < len(b.nodes); i++ {
			out, err := b.nodes[0].Holon(context.Background(), "", "logs", "--tail", "100", fmt.Sprint("db-", i))
			t.Logf("db-%d: %v\n%s", i, err, out)
		}
	})
	b.loadArchive(archive, "patroni", "ENV PATH=/usr/bin:/bin")
	b.found()
	b.install("testdata/operators/patroni.yaml")
	primary := b.healthyPatroni()
	b.open("CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)")
	watch := b.watchPrimaries(`{"application": "patroni"}`)
	for split := 1; split <= splits; split++ {
		b.kept()
		began, before := time.Now(), primary
		b.sever(primary, b.besides(primary)...)
		b.await("another primary", func(context.Context) error { return watch.leadsBesides(before) })
		b.commits()
		t.Logf("split %d cuts off %s: commits again after %.0f s", split, before.Name, time.Since(began).Seconds())
		time.Sleep(stranded / 2) // for the old primary to show itself
		b.mend()
		primary = b.healthyPatroni()
		if order := watch.take(primary); !slices.Equal(order, []string{before.Name, primary.Name}) {
			t.Fatalf("split %d: the primaries were seen in the order %v, want %s and then only %s", split, order, before.Name, primary.Name)
		}
	}
	b.kept()
	t.Logf("%d commits were acknowledged", len(b.acknowledged()))
}

// healthyPatroni waits until two replicas stream and one of them may take over, and returns the host of the primary.
func (b *bank) healthyPatroni() *hosts.Host {
	b.t.Helper()
	var standby string
	b.until("two replicas stream", "async sync", func(ctx context.Context) (string, error) {
		rows, err := b.query(ctx, `SELECT coalesce(string_agg(sync_state, ' ' ORDER BY sync_state) || ' ' ||
			max(application_name) FILTER (WHERE sync_state = 'sync'), '') FROM pg_stat_replication WHERE state = 'streaming' AND application_name LIKE 'db-%'`)
		if err != nil {
			return "", err
		}
		_, err = fmt.Sscanf(rows[0], "async sync %s", &standby)
		return rows[0], err
	})
	b.shows("configmap/db-sync", ".metadata.annotations.sync_standby", standby)
	leader := b.run(b.nodes[2], "get", "configmap/db-sync", "-o", "jsonpath={.metadata.annotations.leader}")
	h, err := b.fabric.Host(b.run(b.nodes[2], "get", "pod/"+leader, "-o", "jsonpath={.spec.nodeName}"))
	b.check(err)
	return h
}
