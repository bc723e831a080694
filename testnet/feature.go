package testnet

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// feature is something that a history may play beside the others.
type feature struct {
	name    string
	needs   []string // features that come with it
	without []string // features that no real cluster has beside it
	// tune says what it needs of the machines and of the pace, before the world is made.
	tune func(*history)
	// join sets it up in a cluster that has just been founded.
	join func(*World) role
	// rises names the Counts without which its rules have not been put to the test.
	rises []string
}

// role is what a feature does in one history, in the order in which that happens. Any of it may be nil.
type role struct {
	operate func(*Node) // a client does something at a live node
	often   int         // how often that is this feature's client, against the others' often
	fault   func()      // something breaks or recovers
	calm    func()      // its own faults end; no time passes
	tend    func()      // all nodes are back, and users do what only they can
	await   func()      // the calm is over, and it waits for what takes longer
	judge   func()      // what must hold then
	leave   func()      // everything has been deleted, and it helps its objects to go
}

// always are the features of every history.
var always = []*feature{&basicsFeature, &votesFeature, &defaultsFeature}

// features are those from which a history draws. They take their turns in this order, which matters where time passes: CronJobs
// wait last, for a moment between two minutes, and who lets time pass while judging comes after those who only look.
var features = []*feature{
	&tiesFeature, &replicatedFeature, &sicknessFeature,
	&volumesFeature, &writtenFeature, &relocationsFeature, &trashFeature, &restoresFeature, &backupsFeature, &returnsFeature,
	&replicaSetsFeature, &policiesFeature, &standbysFeature, &setsFeature, &jobsFeature, &probesFeature, &initsFeature, &pressureFeature,
	&scalesFeature, &handoversFeature, &snapshotsFeature, &customFeature, &movesFeature, &servicesFeature, &balancersFeature,
	&lanFeature, &livesFeature, &agreementFeature, &cronsFeature,
}

// weathers are features that only make something worse than usual.
var weathers = []*feature{
	{name: "partitions", tune: func(h *history) { h.faultsAtLeast(2) }},
	{name: "blackouts", tune: func(h *history) { h.blackouts, h.odds, h.tears = true, 2, 2 }},
	{name: "long-splits", tune: func(h *history) { h.every, h.odds = max(h.every, 500*time.Millisecond), 12 }},
	{name: "two-nodes", tune: func(h *history) { h.Nodes = 2 }},
	{name: "dead-sleep", tune: func(h *history) { h.outage = 40 * time.Second }},
	{name: "lossy", tune: func(h *history) { h.Loss, h.Duplicate = 0.2, 0.1 }},
	{name: "busy", tune: func(h *history) { h.Busy = 30 * time.Millisecond }},
	{name: "slow", tune: func(h *history) {
		h.DelayMax, h.SyncMax = 150*time.Millisecond, 200*time.Millisecond
		h.slowTo(300 * time.Millisecond)
	}},
}

// large has enough members for the pace of a large cluster. It costs as much as ten other histories, and is played only when asked for.
var large = &feature{name: "large", tune: func(h *history) { h.Nodes, h.Busy = h.Nodes+9, 10*time.Millisecond }}

// settings are features about what kind of cluster it is. Each is drawn for one history in so many.
var (
	settings    = []*feature{&updatesFeature, &edgeFeature, &thinLinkFeature, &zonesFeature}
	settingOdds = map[*feature]int{&updatesFeature: 5, &edgeFeature: 12, &thinLinkFeature: 16, &zonesFeature: 30}
)

var allFeatures = slices.Concat(always, features, weathers, []*feature{large, &clearOutFeature}, settings)

// keepers are the features that a replicated volume is to meet often, since they handle its data or lead to it.
var keepers = []*feature{&backupsFeature, &restoresFeature, &trashFeature, &servicesFeature}

// drawFeatures names up to four features, for every other seed a weather, and now and then a setting. One history in five has a
// replicated volume, half of those have ties, and half sickness.
func drawFeatures(seed uint64) (names []string) {
	rng := randomStream(seed, "features")
	draw := func(among []*feature, count int) {
		for range count {
			more := append(names, among[rng.IntN(len(among))].name)
			if _, err := pickFeatures(more); err == nil {
				names = more
			}
		}
	}
	if rng.IntN(5) == 0 {
		names = append(names, replicatedFeature.name)
		draw([]*feature{&tiesFeature}, rng.IntN(2))
		draw([]*feature{&sicknessFeature}, rng.IntN(2))
		draw(keepers, 1+rng.IntN(2))
		draw(features, rng.IntN(2))
	} else {
		draw(features, rng.IntN(5))
	}
	draw(weathers, rng.IntN(2))
	for _, setting := range settings {
		if rng.IntN(settingOdds[setting]) == 0 {
			draw([]*feature{setting}, 1)
		}
	}
	return names
}

// pickFeatures finds features by their names, with those that they need and those of every history.
func pickFeatures(names []string) ([]*feature, error) {
	picked := map[*feature]bool{}
	for names = slices.Clone(names); len(names) > 0; names = names[1:] {
		at := slices.IndexFunc(allFeatures, func(f *feature) bool { return f.name == names[0] })
		if at < 0 {
			return nil, fmt.Errorf("there is no feature %q; choose among %s", names[0], namesOf(allFeatures))
		}
		if f := allFeatures[at]; !picked[f] {
			picked[f], names = true, append(names, f.needs...)
		}
	}
	list := slices.DeleteFunc(slices.Clone(allFeatures), func(f *feature) bool { return !picked[f] && !slices.Contains(always, f) })
	for _, f := range list {
		if at := slices.IndexFunc(list, func(other *feature) bool { return slices.Contains(f.without, other.name) }); at >= 0 {
			return nil, fmt.Errorf("%s cannot be played with %s; leave one out", f.name, list[at].name)
		}
	}
	return list, nil
}

// namesOf lists features as -features takes them.
func namesOf(list []*feature) string {
	var names []string
	for _, f := range list {
		names = append(names, f.name)
	}
	return strings.Join(names, ",")
}
