package run

import (
	"slices"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/parttest"
	"holon/runtime"
)

const handback = time.Minute

// scene is a workload with one slot on three nodes. The gate is n0's.
type scene struct {
	*parttest.Node
	t  *testing.T
	rn *Runner
	w  *state.Workload
}

func newScene(t *testing.T, kind string, cues []cue) *scene {
	n, rn := newRunner(t, 3)
	s := &scene{n, t, rn, n.Workload(kind, "app", 1, "metadata: {annotations: {holon.dev/handback: "+handback.String()+"}}")}
	for _, cue := range cues {
		cue(s)
	}
	return s
}

// A cue changes a scene.
type cue func(*scene)

func home(node string) cue    { return func(s *scene) { s.Home(s.w, 0, node) } }
func standIn(node string) cue { return func(s *scene) { s.StandIn(s.w, 0, node) } }
func away(node string) cue    { return func(s *scene) { s.Loses(node) } }
func back(node string) cue    { return func(s *scene) { s.Regains(node) } }
func serves(node string) cue  { return func(s *scene) { s.Runs(node, s.Ready(s.w, 0, node)) } }

func patch(text string) cue {
	return func(s *scene) {
		s.Apply(s.w.Key, text)
		s.w = s.Catalog.Workload(s.w.UID)
	}
}

// goesDown has a node say that it is draining, and still has these slots.
func goesDown(node string, slots ...state.SlotIndex) cue {
	return func(s *scene) {
		status := state.NodeStatus{Draining: true}
		for _, index := range slots {
			status.Runs = append(status.Runs, s.Ready(s.w, index, node))
		}
		s.Say(node, status)
	}
}

func draining(s *scene) { s.rn.Drain(true) }
func stopping(s *scene) { s.rn.StopAll() }
func namesake(s *scene) { s.MeetsNamesake() }

// homesStay takes the majority away, so that the planner moves no home before the gate is asked.
func homesStay(s *scene) {
	s.Suspects("n1")
	s.Suspects("n2")
}

// runsHere has the runner start the slot's pod, and the node say that it serves.
func runsHere(s *scene) {
	s.Settle(0)
	for _, o := range s.rn.Take().Orders {
		s.rn.Observe([]runtime.Status{running(o)})
		s.rn.Ordered(o, nil)
	}
	serves("n0")(s)
}

// later lets the handback time pass after the runner has seen the scene.
func later(s *scene) {
	s.Settle(0)
	s.Env.Now += handback
}

// dataOn gives the pod a claim that is bound to a node.
func dataOn(node string) cue {
	return func(s *scene) {
		key := parttest.Key(state.Claims, "data")
		uid := s.Apply(key, "spec: {accessModes: [ReadWriteOnce]}")
		binding := state.EncodeRegister(state.Binding{Node: node, Volume: "pvc-" + uid.String()})
		if err := s.Env.SetRanked(key, uid, state.ClaimBinding, 0, binding); err != nil {
			s.t.Fatal(err)
		}
		patch("spec: {template: {spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}}")(s)
	}
}

// stoodIn has this node stand in for n1, which then comes back.
func stoodIn(then ...cue) []cue {
	return append([]cue{home("n1"), away("n1"), standIn("n0"), runsHere, back("n1")}, then...)
}

func TestGate(t *testing.T) {
	const web, db = state.Deployments, state.StatefulSets
	no, assigned, handover := permit{}, permit{assigned: true}, permit{handover: true}
	for _, test := range []struct {
		name, kind string
		cues       []cue
		want       permit // until counts from now
	}{
		{"at home", web, []cue{home("n0")}, assigned},
		{"at home elsewhere", web, []cue{home("n1")}, no},
		{"scaled down", web, []cue{home("n0"), runsHere, patch("spec: {replicas: 0}")}, no},
		{"everything stops", web, []cue{home("n0"), runsHere, stopping}, no},

		{"stand-in while the home is away", web, []cue{home("n1"), away("n1"), standIn("n0")}, assigned},
		{"stand-in of an outage that is over", web, []cue{home("n1"), standIn("n0")}, no},
		{"stand-in until the home serves", web, stoodIn(), handover},
		{"stand-in for the handback time", web, stoodIn(serves("n1")), permit{handover: true, until: handback}},
		{"stand-in after the handback time", web, stoodIn(serves("n1"), later), no},

		{"former home until the new one serves", web, []cue{home("n0"), runsHere, home("n1")}, handover},
		{"former home after that", web, []cue{home("n0"), runsHere, home("n1"), serves("n1")}, no},

		{"not exclusive, and running elsewhere", web, []cue{home("n0"), serves("n1")}, assigned},
		{"exclusive", db, []cue{home("n0")}, assigned},
		{"exclusive, and running elsewhere", db, []cue{home("n0"), serves("n1")}, permit{awaitsPeers: true}},
		{"exclusive, and a node has not been heard", db, []cue{home("n0"), away("n1"), back("n1")}, permit{awaitsPeers: true}},
		{"exclusive, and running out of reach", db, []cue{home("n0"), serves("n1"), away("n1")}, assigned},
		{"exclusive, and begun here", db, []cue{home("n0"), runsHere, serves("n1")}, assigned},
		{"exclusive, and its new home is away", db, []cue{home("n0"), runsHere, away("n1"), home("n1")}, handover},
		{"exclusive, and its new home goes down", db, []cue{home("n0"), runsHere, homesStay, home("n1"), goesDown("n1")}, handover},
		{"exclusive, and its new home goes down but has it", db, []cue{home("n0"), runsHere, homesStay, home("n1"), goesDown("n1", 0)}, no},
		{"exclusive at its former home", db, []cue{home("n0"), runsHere, home("n1")}, no},

		{"its data is here", web, []cue{homesStay, dataOn("n0"), home("n0")}, assigned},
		{"its data is elsewhere", web, []cue{homesStay, dataOn("n1"), home("n0")}, no},

		{"draining, and not begun", web, []cue{draining, home("n0")}, no},
		{"draining, and running", web, []cue{home("n0"), runsHere, draining, standIn("n1")}, assigned},
		{"draining, and the stand-in serves", web, []cue{home("n0"), runsHere, draining, standIn("n1"), serves("n1")}, no},

		{"name contested", web, []cue{home("n0"), runsHere, namesake}, assigned},
		{"name contested, and exclusive", db, []cue{home("n0"), runsHere, namesake}, no},

		{"alone", web, []cue{home("n0"), away("n1"), away("n2"), later}, assigned},
		{"alone, and to stop then", web, []cue{
			patch("metadata: {annotations: {holon.dev/stop-when-alone: 1m}}"), home("n0"), away("n1"), away("n2"), later,
		}, no},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newScene(t, test.kind, test.cues)
			s.rn.plan.Step() // the gate goes by the planner's view
			run := s.Ready(s.w, 0, "n0")
			got := s.rn.wants.permit(s.w, run.Slot, run.Run, run.Revision, 0)
			if got.until != 0 {
				got.until -= s.Env.Now
			}
			if got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}

func TestAStandInStopsWhenItsPermitEnds(t *testing.T) {
	s := newScene(t, state.Deployments, stoodIn(serves("n1")))
	orders(t, s.Node, s.rn, 0)
	orders(t, s.Node, s.rn, handback-1)
	orders(t, s.Node, s.rn, 1, Stop)
}

// A released Pod can reach a scheduler before its slot does, and be started afresh. When the slot arrives, the run that it has taken
// over has the same revision and nonce as the fresh one.
func TestARunStopsWhenItsSlotHasTakenOverAnother(t *testing.T) {
	s := newScene(t, state.Pods, []cue{home("n0"), runsHere})
	slot, fresh := s.Catalog.Slot(s.w, 0), s.Ready(s.w, 0, "n0")
	taken := state.Taken{Run: "released", As: fresh.Run, Revision: fresh.Revision, Hops: 1}
	if err := s.Env.Set(state.SlotKey(slot.Namespace, slot.ID), slot.UID, map[string][]byte{state.SlotTaken: state.EncodeRegister(taken)}); err != nil {
		t.Fatal(err)
	}
	s.Settle(0)
	if !slices.ContainsFunc(s.rn.Take().Orders, func(o Order) bool { return o.Kind == Stop && o.Run == runtime.RunID(fresh.Run) }) {
		t.Error("the slot has two runs")
	}
}
