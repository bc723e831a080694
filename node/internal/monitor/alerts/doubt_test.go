package alerts

import (
	"fmt"
	"testing"
	"time"
)

// known is a world in which one node alone knows of a problem that is not about a node, and that has been told.
func known(t *testing.T, knower int) (*world, *node) {
	w := newWorld(t, 1, 3)
	w.hearsay = "port"
	w.begin("port")
	w.expect(2*relearn, "n1: +port")
	return w, w.nodes[knower]
}

func TestAProblemDoesNotEndWithTheNodeThatKnew(t *testing.T) {
	for knower, sender := range []string{"n2", "n1"} {
		t.Run(fmt.Sprint("n", knower+1), func(t *testing.T) {
			w, n := known(t, knower)
			n.teller = nil
			w.run(5 * time.Second) // the list lags
			w.end("port")
			w.expect(time.Hour, sender+": +"+n.name)
			w.start(n)
			if got := w.expect(relearn, "n1: -"+n.name); got[0].Open != 1 {
				t.Errorf("%d are open", got[0].Open)
			}
			w.begin("port")
			w.expect(time.Hour)
			w.end("port")
			w.expect(2*time.Minute, "n1: -port")
		})
	}
}

func TestAProblemDoesNotEndWithARestart(t *testing.T) {
	for knower := range 2 {
		w, n := known(t, knower)
		w.start(n)
		w.end("port")
		w.expect(relearn)
		w.expect(2*time.Minute, "n1: -port") // the restart has mended it
	}
}

func TestAProblemDoesNotEndWithAShutdown(t *testing.T) {
	w, n := known(t, 2)
	n.leaving = true
	w.end("port")
	w.expect(time.Hour)
	w.nodes = w.nodes[:2]
	w.expect(2*time.Minute, "n1: -port")
}

func TestAProblemDoesNotEndWithABlackout(t *testing.T) {
	w, n := known(t, 2)
	n.teller = nil
	w.start(w.nodes[0])
	w.start(w.nodes[1])
	w.end("port")
	w.expect(time.Hour, "n1: +n3")
}

func TestAProblemEndsWhileAnotherNodeIsAway(t *testing.T) {
	w, n := known(t, 2)
	n.teller = nil
	w.expect(while, "n1: +n3")
	w.end("port")
	w.expect(2*time.Minute, "n1: -port")
}

func TestAWorkloadEndsOnlyOnceItIsWell(t *testing.T) {
	w := newWorld(t, 1, 2)
	w.begin("web")
	w.expect(while, "n1: +web")
	w.unsettled = "web" // its new pod has time to get ready
	w.end("web")
	w.expect(time.Hour)
	w.unsettled = ""
	w.expect(2*time.Minute, "n1: -web")
}
