package testnet

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Shape is how long and how rough a history is, and which features it has.
//
// Deprecated: histories draw their features from their seeds; see TestHistories and its flag -features.
type Shape struct {
	Ops   int           // client operations
	Every time.Duration // mean time between them
	Calm  time.Duration // after the last fault
	Odds  int           // an operation in so many is followed by a fault; 0: 6
	// Outage bounds how long a runtime does not answer; 0: 5 s.
	Outage time.Duration
	// Tears: a node crashes after one drop of objects in so many; 0: 50.
	Tears int
	// Blackouts: faults are splits, crashes and boots.
	Blackouts bool

	// Each of these asks for the feature of that name; Replicas for replicasets.
	Policies, Standbys, Sets, Jobs, Probes, Inits, Balancers                        bool
	Volumes, Trash, Written, Relocations, Restores, Backups                         bool
	Crons, Pressure, Snapshots, Returns, Lives, Custom, Handovers, Scales, Replicas bool
}

// Play runs one history: operations among faults, then calm, then everything is deleted. It returns the violations of every rule.
//
// Deprecated: run TestHistories, as Shape says.
func Play(cfg Config, shape Shape) (*World, []string) {
	asked := map[string]bool{
		"policies": shape.Policies, "standbys": shape.Standbys, "sets": shape.Sets, "jobs": shape.Jobs, "probes": shape.Probes,
		"inits": shape.Inits, "balancers": shape.Balancers, "volumes": shape.Volumes, "trash": shape.Trash, "written": shape.Written,
		"relocations": shape.Relocations, "restores": shape.Restores, "backups": shape.Backups, "crons": shape.Crons, "pressure": shape.Pressure,
		"snapshots": shape.Snapshots, "returns": shape.Returns, "lives": shape.Lives, "custom": shape.Custom, "handovers": shape.Handovers,
		"scales": shape.Scales, "replicasets": shape.Replicas, "moves": cfg.Moves, "services": cfg.Services, "lan": cfg.LAN,
		"agreement": cfg.Votes && !cfg.Disks, "replicated": cfg.Disks,
	}
	maps.DeleteFunc(asked, func(_ string, is bool) bool { return !is })
	h := &history{Config: cfg}
	if err := h.add(slices.Collect(maps.Keys(asked))); err != nil {
		panic(err) // the names are ours
	}
	h.pace = pace{
		ops: shape.Ops, every: shape.Every, calm: shape.Calm, blackouts: shape.Blackouts, honestDisks: h.honestDisks,
		odds: cmp.Or(shape.Odds, usualPace.odds), outage: cmp.Or(shape.Outage, usualPace.outage), tears: cmp.Or(shape.Tears, usualPace.tears),
	}
	w := h.play()
	return w, w.Violations()
}

// Zeros names what never happened, of what happens without any further feature.
//
// Deprecated: each feature names the counts that must rise, and TestHistories checks those.
func (c *Counts) Zeros() []string { return c.zeros(basicsFeature.rises) }
