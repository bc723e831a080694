package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"holon/testnet/testenv"
)

// whileWhole runs a race whose promise holds only among nodes that reach each other. On a starved machine a node may take another
// for dead. A race that went wrong while that happened proves nothing, and is run again.
func whileWhole(t *testing.T, race func() error) {
	t.Helper()
	for tries := 3; ; tries-- {
		awaitWhole(t)
		before := verdicts(t)
		err := race()
		if err == nil || tries == 1 || verdicts(t) == before {
			check(t, err)
			return
		}
		t.Logf("again, because a node called another unreachable: %v", err)
	}
}

func verdicts(t *testing.T) (count int) {
	for _, node := range nodes {
		log, err := os.ReadFile(filepath.Join(netDir, node, "daemon.log"))
		check(t, err)
		count += bytes.Count(log, []byte("reason=NodeUnreachable"))
	}
	return count
}

// awaitWhole waits until every node reaches the others.
func awaitWhole(t *testing.T) {
	t.Helper()
	testenv.Need(t, realNodes)
	for _, node := range nodes {
		testenv.Within(t, patience, node+" reaches every member", func() error {
			out, err := holon("--context", node, "status")
			if err == nil && !bytes.Contains(out, []byte("Every member is reachable.")) {
				return errors.New(string(out))
			}
			return err
		})
	}
}

func TestACounterIsExact(t *testing.T) {
	const clients = 8
	each, doors := scaled(25, 500), openDoors(t)
	whileWhole(t, func() error {
		h := &history{register: configMapIn(newNamespace(t, doors, "counter"), "counter")}
		var all sync.WaitGroup
		failures := make([]error, clients)
		for client := range clients {
			all.Go(func() {
				for i := 0; i < each && failures[client] == nil; i++ {
					failures[client] = increment(t.Context(), h, doors[client%len(doors)])
				}
			})
		}
		all.Wait()
		check(t, errors.Join(failures...))
		count, err := strconv.Atoi(h.settled(t, doors).to)
		check(t, err)
		t.Logf("the counter is %d after %s", count, tally(h.operations))
		winners := map[string]operation{}
		for _, o := range h.where(func(o operation) bool { return o.outcome() == done }) {
			if other, twice := winners[o.to]; twice {
				return fmt.Errorf("two winners:\n%v\n%v", other, o)
			}
			winners[o.to] = o
		}
		if open := len(h.where(func(o operation) bool { return o.outcome() == unknown })); count < clients*each || count > clients*each+open {
			return fmt.Errorf("the counter is %d after %d increments and %d with an unknown outcome", count, clients*each, open)
		}
		return nil
	})
}

// increment reads, adds one and writes, until a write is accepted. The first one creates the counter.
func increment(ctx context.Context, h *history, d door) error {
	var last operation
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(rand.N(20 * time.Millisecond)) {
		var saw stored
		if saw, last = h.read(ctx, d); last.outcome() == done {
			count, _ := strconv.Atoi(saw.value) // 0 while it is absent
			last = h.write(ctx, d, saw, strconv.Itoa(count+1))
			h.add(last)
		}
		switch last.outcome() {
		case done:
			return nil
		case unexpected:
			return fmt.Errorf("an answer that no client should get: %v", last)
		}
	}
	return fmt.Errorf("no increment within %v; at last %v", patience, last)
}

func TestConditionalWritesAreLinearizableWithoutFaults(t *testing.T) {
	doors := openDoors(t)
	whileWhole(t, func() error {
		namespace := newNamespace(t, doors, "conditional")
		// Each name has its own referee.
		var races []*history
		for _, name := range []string{"a", "b", "c"} {
			races = append(races, race(t, doors, configMapIn(namespace, name), true))
		}
		for _, h := range races {
			h.awaitWrites(t, scaled(15, 300), nodes...)
		}
		var failures []error
		for _, h := range races {
			failures = append(failures, linearizable(acceptedWrites(h.finish(t, doors))))
		}
		return errors.Join(failures...)
	})
}
