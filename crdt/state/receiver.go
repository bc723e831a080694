package state

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// The types of Receiver.
const (
	ReceiverNtfy      = "ntfy"
	ReceiverEmail     = "email"
	ReceiverSlack     = "slack"
	ReceiverWebhook   = "webhook"
	ReceiverHeartbeat = "heartbeat"
)

// ReceiverTypes lists the types of Receiver.
func ReceiverTypes() []string {
	return []string{ReceiverNtfy, ReceiverEmail, ReceiverSlack, ReceiverWebhook, ReceiverHeartbeat}
}

// The keys of a Receiver's Secret.
const (
	ReceiverURL      = "url"
	ReceiverPassword = "password"
	ReceiverCACert   = "ca.crt"
)

// Defaults and bounds of a Receiver.
const (
	DefaultReceiverAfter    = 2 * time.Minute
	DefaultReceiverEvery    = time.Minute
	DefaultReceiverSeverity = "warning"

	ReceiverPeriodMin = 5 * time.Second // of after and every
	ReceiverPeriodMax = 24 * time.Hour
	ReceiverToMax     = 16
)

// Receiver is a place that is told of problems, or that expects a heartbeat.
type Receiver struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              ReceiverSpec   `json:"spec"`
	Status            ReceiverStatus `json:"status,omitzero"`
}

// ReceiverSpec says where messages go, and which.
type ReceiverSpec struct {
	Type      string                 `json:"type"`
	SecretRef corev1.SecretReference `json:"secretRef"`
	After     string                 `json:"after,omitempty"`
	Severity  string                 `json:"severity,omitempty"`
	Every     string                 `json:"every,omitempty"`
	From      string                 `json:"from,omitempty"`
	To        []string               `json:"to,omitempty"`
}

// Period is After, or Every for a heartbeat. One that is missing or out of bounds is the default.
func (s *ReceiverSpec) Period() time.Duration {
	text, fallback := s.After, DefaultReceiverAfter
	if s.Type == ReceiverHeartbeat {
		text, fallback = s.Every, DefaultReceiverEvery
	}
	if d, err := time.ParseDuration(text); err == nil && d >= ReceiverPeriodMin && d <= ReceiverPeriodMax {
		return d
	}
	return fallback
}

// ReceiverStatus has a register for each node, which only that node writes. So no side of a split overwrites the other's.
type ReceiverStatus struct {
	Ledgers map[string]Ledger `json:"ledgers,omitempty"`
}

// Ledger is what a receiver was told, and what it has yet to be told. Ledgers merge as observed-remove sets: each entry has the
// Edition that wrote it, and one that a ledger has seen and does not hold was removed.
type Ledger struct {
	Seen    map[string]int64  `json:"seen,omitempty"`
	Told    []ToldProblem     `json:"told,omitempty"`
	Queue   []Notification    `json:"queue,omitempty"`
	Failing []DeliveryFailure `json:"failing,omitempty"`
	Last    string            `json:"last,omitempty"`
}

// Edition names one change to the ledgers of a Receiver.
type Edition struct {
	Node string `json:"node"`
	Seq  int64  `json:"seq"`
}

// ToldProblem is a problem that a receiver knows of.
type ToldProblem struct {
	By       Edition `json:"by"`
	ID       string  `json:"id"`
	Severity string  `json:"severity"`
	Summary  string  `json:"summary"`
	Node     string  `json:"node,omitempty"`
	CausedBy string  `json:"causedBy,omitempty"`
	Ended    bool    `json:"ended,omitempty"`
	Returns  int32   `json:"returns,omitempty"`
}

// Notification is one message.
type Notification struct {
	By        Edition       `json:"by"`
	Time      string        `json:"time,omitempty"`
	Unreached []string      `json:"unreached,omitempty"`
	Reached   int32         `json:"reached"`
	Members   int32         `json:"members"`
	Items     []ProblemNews `json:"items,omitempty"`
	MoreBegan int32         `json:"moreBegan,omitempty"`
	MoreEnded int32         `json:"moreEnded,omitempty"`
	Open      int32         `json:"open"`
	Dropped   int32         `json:"dropped,omitempty"`
}

// The values of ProblemNews.Change.
const (
	ProblemBegan    = "began"
	ProblemWorsened = "worsened"
	ProblemEnded    = "ended"
)

// ProblemNews is what a message says of one problem.
type ProblemNews struct {
	ID       string `json:"id"`
	Change   string `json:"change"`
	Time     string `json:"time,omitempty"`
	Severity string `json:"severity"`
	Summary  string `json:"summary"`
	Cause    string `json:"cause,omitempty"`
	Next     string `json:"next,omitempty"`
	Command  string `json:"command,omitempty"`
	CausedBy string `json:"causedBy,omitempty"`
	Flapping bool   `json:"flapping,omitempty"`
}

// DeliveryFailure says that nothing gets through to a receiver, or that a message missed some of its addresses.
type DeliveryFailure struct {
	By      Edition `json:"by"`
	Since   string  `json:"since,omitempty"`
	Error   string  `json:"error"`
	Partial bool    `json:"partial,omitempty"`
}

// Clone returns a ledger that shares nothing with l.
func (l *Ledger) Clone() Ledger {
	out := Ledger{maps.Clone(l.Seen), slices.Clone(l.Told), slices.Clone(l.Queue), slices.Clone(l.Failing), l.Last}
	for i := range out.Queue {
		n := &out.Queue[i]
		n.Unreached, n.Items = slices.Clone(n.Unreached), slices.Clone(n.Items)
	}
	return out
}

// DeepCopyObject implements runtime.Object.
func (r *Receiver) DeepCopyObject() runtime.Object {
	out := *r
	r.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	out.Spec.To, out.Status.Ledgers = slices.Clone(r.Spec.To), maps.Clone(r.Status.Ledgers)
	for node, l := range out.Status.Ledgers {
		out.Status.Ledgers[node] = l.Clone()
	}
	return &out
}
