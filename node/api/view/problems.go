package view

import (
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/kinds"
)

// Severity says how soon a problem needs a person.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // something is down, or data is at risk
	Warning  Severity = "warning"  // it works, but not as it should, or not for much longer
	Notice   Severity = "notice"   // worth a look some day
)

// Rank is higher for what is worse, and 0 for a word that is no severity.
func (s Severity) Rank() int {
	switch s {
	case Critical:
		return 3
	case Warning:
		return 2
	case Notice:
		return 1
	}
	return 0
}

// Problem is one thing that is wrong. Its texts may quote what users wrote.
type Problem struct {
	// ID is the same on every node and for as long as the problem lasts. All other fields may change meanwhile.
	ID       string   `json:"id"`
	Severity Severity `json:"severity"`
	Reason   string   `json:"reason"`          // one word in CamelCase, such as NodeUnreachable
	Object   Ref      `json:"object,omitzero"` // absent: the whole cluster
	Summary  string   `json:"summary"`         // one line that names the object, without a full stop
	Cause    string   `json:"cause,omitempty"`
	Next     string   `json:"next,omitempty"`    // what to do, in words
	Command  string   `json:"command,omitempty"` // a command line that helps with it
	// Since is when it began, or else when this node first saw it.
	Since time.Time `json:"since,omitzero"`
	// CausedBy is the ID of the problem that this one follows from. That one has no CausedBy itself, and is at least as severe.
	CausedBy string `json:"causedBy,omitempty"`
}

// Right is what a user needs in order to see the problem: that to list its object, or that to read the status if its sentences
// tell of such objects anyway.
func (p *Problem) Right() Right {
	switch p.Object.Resource {
	case "", state.Nodes, state.BackupTargets, state.AddressPools:
		return StatusRight
	case kinds.ConflictKind.Key(): // it only counts them, and a monitor need not read their values
		return WhyRight(p.Object.Namespace)
	}
	return ListRight(p.Object.Resource, p.Object.Namespace)
}

// Visible copies the problems that may allows. It returns nil only for nil.
func Visible(list []Problem, may func(Right) bool) []Problem {
	granted := map[Right]bool{}
	return slices.DeleteFunc(slices.Clone(list), func(p Problem) bool {
		right := p.Right()
		if _, known := granted[right]; !known {
			granted[right] = may(right)
		}
		return !granted[right]
	})
}

// ProblemList is the answer of one node, the worst first.
type ProblemList struct {
	Node  string    `json:"answeredBy"`
	Items []Problem `json:"items"`
}

// Story is a problem with those that follow from it.
type Story struct {
	Problem
	Effects []Problem
}

// Stories groups problems by their causes, and keeps their order. One whose cause is not in the list stands alone.
func Stories(list []Problem) []Story {
	listed := make(map[string]bool, len(list))
	for i := range list {
		listed[list[i].ID] = list[i].CausedBy == ""
	}
	var stories []Story
	effects := map[string][]Problem{}
	for _, p := range list {
		if p.CausedBy != "" && listed[p.CausedBy] {
			effects[p.CausedBy] = append(effects[p.CausedBy], p)
		} else {
			stories = append(stories, Story{Problem: p})
		}
	}
	for i := range stories {
		stories[i].Effects = effects[stories[i].ID]
	}
	return stories
}
