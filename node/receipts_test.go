package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
)

const unconfirmed = "stored on this node only"

func configMapNamed(name, value string) string {
	return fmt.Sprintf(`{"metadata": {"name": %q}, "data": {"v": %q}}`, name, value)
}

func TestEveryNodeShowsAWriteOnceItIsAnswered(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		s.nodes[2].disk.slowBy(100 * time.Millisecond)
		for name, value := range map[string]string{"small": "on", "fetched": strings.Repeat("x", 100<<10)} {
			path := inDefault + "configmaps/" + name
			s.api[0].says(http.StatusCreated, "!"+unconfirmed, "POST "+inDefault+"configmaps", configMapNamed(name, value))
			s.api[2].shows(path)
			s.api[0].patch(path, `{"data": {"v": "off"}}`)
			s.api[2].shows(path, `"off"`)
			s.api[0].want(http.StatusOK, "DELETE "+path, "")
			s.api[2].want(http.StatusNotFound, "GET "+path, "")
		}
	})
}

// The times are those of the test's own clock, which only sleeping moves.
func TestASlowOrLostPeerCostsOneWait(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		n := 0
		write := func(warning string) time.Duration {
			t.Helper()
			began := time.Now()
			n++
			s.api[0].says(http.StatusOK, warning, "PATCH "+inDefault+"configmaps/a", fmt.Sprintf(`{"data": {"v": "%d"}}`, n), mergePatch)
			return time.Since(began).Truncate(250 * time.Millisecond)
		}
		s.api[0].want(http.StatusCreated, "POST "+inDefault+"configmaps", configMapNamed("a", ""))
		s.nodes[2].disk.slowBy(time.Second)
		if first, second := write("!"+unconfirmed), write("!"+unconfirmed); first != 250*time.Millisecond || second != 0 {
			t.Errorf("beside a slow peer, writes take %v and %v", first, second)
		}
		s.nodes[1].disk.slowBy(time.Second)
		if took := write("!" + unconfirmed); took != time.Second {
			t.Errorf("with only slow peers, a write takes %v", took)
		}
		s.rest()
		s.cutOff(0)
		if _, second := write(unconfirmed), write(unconfirmed); second != 0 {
			t.Errorf("on a node that is cut off, the second write takes %v", second)
		}
		began := time.Now()
		if err := s.nodes[0].create(state.ConfigMaps, "own", map[string]any{}); err != nil || time.Since(began) >= 250*time.Millisecond {
			t.Errorf("holon's own write takes %v: %v", time.Since(began), err)
		}
		s.decline(defaults.ConfirmedWrites)
		write("!" + unconfirmed)
	})
}

func TestANodeThatStartsShowsWhatWasWrittenMeanwhile(t *testing.T) {
	withThreeNodes(t, func(s threeNodes) {
		s.nodes[2].down()
		s.api[0].want(http.StatusCreated, "POST "+inDefault+"configmaps", configMapNamed("a", ""))
		s.nodes[2].up()
		s.nodes[2].serveAPI().shows(inDefault + "configmaps/a")
	})
}
