package real

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holon/internal/intent"
	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

// TestPostgreSQLOutlivesStruckCommands moves, restarts and replaces a Compose project on three hosts. Each command
// is struck at a random moment, and then nobody does more than the status says.
func TestPostgreSQLOutlivesStruckCommands(t *testing.T) {
	testenv.Need(t, testenv.Hours, realHosts, hosts.CheckDisks, testenv.Built("_real"))
	const operations, address = 30, "10.77.0.240"
	seed, _ := strconv.ParseUint(os.Getenv("HOLON_TEST_SEED"), 10, 64)
	dice := rand.New(rand.NewPCG(seed, 0))
	s := newSiteOf(t, hosts.Config{Hosts: 4, Disk: 4 * hostDisk, ImageStore: testenv.Bin("_real", "store")})
	s.nodes, s.visitor = s.fabric.Hosts[:3], s.fabric.Hosts[3]
	b := &bank{site: s, namespace: "till", claim: "till-replicated"}
	b.ledger = newLedger(t, s.visitor, nil, func(conn net.Conn) (session, error) { return postgresWith(conn, "sesame") })
	b.doors = slices.Repeat([]string{address + ":5432"}, 3)
	file, err := os.ReadFile("testdata/till/compose.yaml")
	b.check(err)
	b.check(os.WriteFile(filepath.Join(b.dir, "compose.yaml"), bytes.ReplaceAll(file, []byte("30432:"), []byte("5432:")), 0o600))
	b.check(os.WriteFile(filepath.Join(b.dir, ".env"), []byte("PASSWORD=sesame\nSHOP=one\nCLASS=local\n"), 0o600))
	b.found()
	b.run(b.nodes[0], "address", "add", address)
	b.run(b.nodes[0], "compose", "-f", filepath.Join(b.dir, "compose.yaml"), "up", "--address", address)
	b.open("CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)")

	struck, tries := map[string]int{}, 0
	for round := 0; round < operations; tries++ {
		holder, replicated := b.whereTheTillRuns()
		move := fmt.Sprintf("up --yes --replicated=%t --node %s", !replicated, holder.Name)
		command := []string{move, move, move, move, "restart", "up --force-recreate"}[dice.IntN(6)]
		blow := []string{"HUP", "KILL", "the daemon is killed", "power cut", "power cut of all", "split"}[round%6]
		within := map[bool]time.Duration{true: 12 * time.Second, false: 3 * time.Second}[command == move]
		after := time.Duration(dice.Int64N(int64(within)))
		hit, out := b.strikeCommand(holder, command, blow, after)
		t.Logf("%s on %s; %s after %.1f s (it was still running: %t)\n%s", command, holder.Name, blow, after.Seconds(), hit, out)
		if hit {
			round++
			struck[blow]++
		} else if tries > 4*operations {
			t.Fatal("the commands end before they can be struck")
		}
		b.mend()
		b.obeyUntilItCommits()
		b.kept()
	}
	b.run(b.nodes[0], "compose", "-p", "till", "exec", "-T", "db", "env", "PGPASSWORD=sesame",
		"pg_amcheck", "-h", "/tmp", "-U", "www-data", "--install-missing", "--heapallindexed", "postgres")
	t.Logf("%d commits were acknowledged in %d operations, of which were struck: %v", len(b.acknowledged()), tries, struck)
}

// whereTheTillRuns waits until the project is calm, and makes room for the next move.
func (b *bank) whereTheTillRuns() (holder *hosts.Host, replicated bool) {
	b.t.Helper()
	first := b.nodes[0]
	if replicated = strings.Contains(b.run(first, "get", "deploy", "db", "-n", "till", "-o", "jsonpath={.spec.template.spec.volumes}"), b.claim); replicated {
		b.healthy()
	}
	b.await("the database has one pod, and the trash is empty", func(ctx context.Context) error {
		err := emptyTrash(ctx, first)
		if err == nil {
			holder, err = b.fabric.Host(b.run(first, "get", "pods", "-n", "till", "-o", "jsonpath={.items[*].spec.nodeName}"))
		}
		return err
	})
	return holder, replicated
}

// strikeCommand types a command on the host that has the data.
func (b *bank) strikeCommand(h *hosts.Host, command, blow string, after time.Duration) (hit bool, out string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	ended := make(chan string, 1)
	go func() {
		shell(h, "cd %s; echo $$ >pid; HOLON_DATA_DIR=%s exec env --default-signal %s compose %s >said 2>&1", b.dir, h.DataDir(), testenv.Bin("holon"), command)(ctx)
		said, _ := os.ReadFile(filepath.Join(b.dir, "said"))
		ended <- string(said)
	}()
	select {
	case out := <-ended:
		return false, out
	case <-time.After(after):
	}
	switch blow {
	case "the daemon is killed":
		b.check(h.Kill(ctx))
	case "power cut":
		b.cut(h)
	case "power cut of all":
		b.cut(b.nodes...)
	case "split":
		b.sever(h, b.besides(h)...)
		time.Sleep(2 * intent.Patience) // so that the other side acts
		b.mend()
	default:
		if _, err := shell(h, "kill -%s $(cat %s/pid)", blow, b.dir)(ctx); err != nil {
			return false, <-ended
		}
	}
	return true, <-ended
}

// obeyUntilItCommits waits until no command has the project's turn, and runs the one that the status names if the database stays down.
func (b *bank) obeyUntilItCommits() {
	b.t.Helper()
	first := b.nodes[0]
	b.await("the database commits", func(ctx context.Context) error {
		record, err := first.Holon(ctx, "", "get", "configmap", intent.NameOf("till"), "-n", "till", "--ignore-not-found", "-o", "jsonpath={.data.operation}")
		r := cmp.Or(intent.Parse(intent.NameOf("till"), record), &intent.Record{})
		if err != nil || r.Attended() {
			return fmt.Errorf("the record is %s: %v", record, err)
		}
		if err = b.connect(ctx, b.doors[0], commitPatience, b.commit); !r.Switching { // then the nodes must see to it
			return err
		}
		command, err := unfinished(ctx, first)
		if command != "" {
			b.t.Log("the status names:", command)
			_, err = first.Holon(ctx, "", strings.Fields(command)[1:]...)
		}
		return errors.Join(errors.New("the move has not finished"), err)
	})
}
