// Package defaults reads from a node's cache which defaults are adopted, and says what is left to decide.
package defaults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/node/api/cache"
)

// projectsNamedMax bounds how many projects the advice names.
const projectsNamedMax = 5

// Cluster is the cluster's record.
func Cluster(s *cache.State) defaults.Set { return recordOf(s.Find(clusterRecord)) }

var clusterRecord = cache.Key{Resource: state.Namespaces, Name: defaults.ClusterRecord}

// Memo is Cluster for one who asks at every write: it decodes the record only when that has changed. The zero value is ready for use.
type Memo struct{ last atomic.Pointer[memo] }

type memo struct {
	rv  uint64
	set defaults.Set
}

// Of is the cluster's record. It is shared: read only.
func (m *Memo) Of(s *cache.State) defaults.Set {
	record := s.Find(clusterRecord)
	if record == nil {
		return nil
	}
	last := m.last.Load()
	if last == nil || last.rv != record.RV {
		last = &memo{record.RV, recordOf(record)}
		m.last.Store(last)
	}
	return last.set
}

// LeasesOnEachSide says what to do if a cluster of some members can split, and its Leases are no locks by default; else it is empty.
func LeasesOnEachSide(s *cache.State, members int) string {
	switch {
	case members == 2:
		return "add a third node, or a witness with 'holon up --witness --join TOKEN'"
	case members > 2 && !Cluster(s).Has(defaults.MajorityLeases):
		return "run 'holon defaults adopt " + string(defaults.MajorityLeases) + "'"
	}
	return ""
}

// Founding is the registers with which a new cluster's record is made.
func Founding() map[string][]byte {
	annotations := map[string]any{}
	for key, choice := range defaults.New(defaults.Cluster) {
		annotations[key] = choice
	}
	registers, err := state.Builtin().Look(state.Namespaces).Flatten(map[string]any{"metadata": map[string]any{"annotations": annotations}})
	if err != nil {
		panic(fmt.Sprintf("adoption: the table of defaults does not encode: %v", err))
	}
	return registers
}

func recordOf(o *cache.Object) defaults.Set {
	set := defaults.Set{}
	if o != nil {
		for key, value := range cache.MetaMap(o.Value(), "annotations") {
			set[key], _ = value.(string)
		}
	}
	return set
}

// Adviser finds what is left to adopt. The console asks at every change, so it decodes only the objects that were
// written since it last looked. The zero value is ready for use.
type Adviser struct {
	mu     sync.Mutex
	labels map[cache.Key]label
}

// label is the project of an object in one of its stored states; empty if it belongs to none.
type label struct {
	token   uint64
	project string
}

// Advice is one sentence for 'holon status', or none if everything is decided.
func (a *Adviser) Advice(s *cache.State) []string {
	var who []string
	// A node that has just joined does not have the record yet, which does not mean that it is empty.
	if record := s.Find(clusterRecord); record != nil && len(recordOf(record).Pending(defaults.Cluster)) > 0 {
		who = append(who, "this cluster")
	}
	switch names := a.undecidedProjects(s); {
	case len(names) > projectsNamedMax:
		who = append(who, fmt.Sprintf("%d Compose projects", len(names)))
	case len(names) > 1:
		who = append(who, "the Compose projects "+strings.Join(names, ", "))
	case len(names) == 1:
		who = append(who, "the Compose project "+names[0])
	}
	if len(who) == 0 {
		return nil
	}
	return []string{"There are new defaults for " + strings.Join(who, " and ") + ". Nothing changes until you adopt them: see 'holon defaults'."}
}

func (a *Adviser) undecidedProjects(s *cache.State) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	labels, records := map[cache.Key]label{}, map[cache.Key]string{}
	for _, resource := range defaults.ProjectResources {
		for _, o := range s.List(resource, "") {
			l, known := a.labels[o.Key]
			if !known || l.token != o.Token {
				l.token = o.Token
				l.project, _ = cache.MetaMap(o.Value(), "labels")[defaults.ProjectLabel].(string)
			}
			if labels[o.Key] = l; l.project != "" {
				records[cache.Key{Resource: state.ConfigMaps, Namespace: o.Namespace, Name: defaults.ProjectRecord(l.project)}] = l.project
			}
		}
	}
	a.labels = labels
	maps.DeleteFunc(records, func(record cache.Key, _ string) bool {
		return len(recordOf(s.Find(record)).Pending(defaults.Project)) == 0
	})
	return slices.Compact(slices.Sorted(maps.Values(records)))
}
