package valid

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// ReplicatedClass is holon's StorageClass for volumes with copies on several nodes. Other classes get those too if they
// name ReplicatedProvisioner.
const (
	ReplicatedClass       = "replicated"
	ReplicatedProvisioner = "holon.dev/replicated"
)

// The annotations of a claim with a replicated volume, besides StandInDelayAnnotation. Without their
// prefix, they are the parameters of a StorageClass.
const (
	CopiesAnnotation    = ParameterPrefix + "copies"
	ModeAnnotation      = ParameterPrefix + "mode"
	MinCopiesAnnotation = ParameterPrefix + "minCopies"
	FailoverAnnotation  = ParameterPrefix + "failover"

	ParameterPrefix = "holon.dev/"
)

// ReplicaAnnotations are all that a ReplicaPolicy is read from.
var ReplicaAnnotations = []string{CopiesAnnotation, ModeAnnotation, MinCopiesAnnotation, FailoverAnnotation, StandInDelayAnnotation}

// ScrubAnnotation of a claim has its copies compared whenever it gets another value.
const ScrubAnnotation = "holon.dev/scrub"

// NoReplicasAnnotation of a Node says why it cannot serve replicated volumes.
const NoReplicasAnnotation = "holon.dev/no-replicated-volumes"

// ConvertedFrom is shown on a claim that `holon volume convert` has given another class. It names the class of its manifest.
const ConvertedFrom = "holon.dev/converted-from"

// The values of ModeAnnotation.
const (
	ModeSync  = "sync"
	ModeAsync = "async" // fsync does not wait for the copies
)

// Failover says when a copy takes over by itself.
type Failover string

// The values of FailoverAnnotation.
const (
	FailoverSafe   Failover = "safe"  // if it has every acknowledged write
	FailoverLossy  Failover = "lossy" // also if it is behind
	FailoverManual Failover = "manual"
)

// Bounds and defaults of a ReplicaPolicy.
const (
	CopiesMax            = 3
	DefaultCopies        = 2
	DefaultFailoverDelay = 10 * time.Second
	QuickFailoverDelay   = 3500 * time.Millisecond // in its place, with the default quick-failover
	FailoverDelayMin     = 2 * time.Second
	FailoverDelayMax     = time.Hour
)

// ReplicaPolicy is what the annotations of a claim say about its replicated volume.
type ReplicaPolicy struct {
	Copies    int // the primary included
	MinCopies int // on fewer, writes wait
	Async     bool
	Failover  Failover
	Delay     time.Duration // for how long the primary is out of reach before a copy takes over
}

// ReplicaPolicyOf reads the annotations of a claim. Malformed ones are refused when they are written, and count as absent here.
func ReplicaPolicyOf(annotations map[string]string) ReplicaPolicy {
	p, _ := ParseReplicaPolicy(annotations, nil)
	return p
}

// ParseReplicaPolicy also says what is malformed. at is the path of the annotations.
func ParseReplicaPolicy(annotations map[string]string, at *field.Path) (p ReplicaPolicy, errs field.ErrorList) {
	p = ReplicaPolicy{Copies: DefaultCopies, MinCopies: 1, Failover: FailoverSafe, Delay: DefaultFailoverDelay}
	read := func(name, must string, take func(text string) bool) {
		if text, ok := annotations[name]; ok && !take(text) {
			errs = append(errs, field.Invalid(at.Key(name), text, "must be "+must))
		}
	}
	count := func(to *int, most int) func(string) bool {
		return func(text string) bool {
			n, err := strconv.Atoi(text)
			if err == nil && n >= 1 && n <= most {
				*to = n
			}
			return err == nil && *to == n
		}
	}
	read(CopiesAnnotation, fmt.Sprintf("a number from 1 to %d", CopiesMax), count(&p.Copies, CopiesMax))
	read(ModeAnnotation, ModeSync+" or "+ModeAsync, func(text string) bool {
		p.Async = text == ModeAsync
		return p.Async || text == ModeSync
	})
	if p.Async {
		read(MinCopiesAnnotation, "1 in the mode "+ModeAsync+", in which no write waits for a copy", count(&p.MinCopies, 1))
	} else {
		read(MinCopiesAnnotation, fmt.Sprintf("a number from 1 to that of the copies, %d", p.Copies), count(&p.MinCopies, p.Copies))
	}
	read(FailoverAnnotation, "safe, lossy or manual", func(text string) bool {
		known := map[string]Failover{"safe": FailoverSafe, "lossy": FailoverLossy, "manual": FailoverManual}[text]
		p.Failover = cmp.Or(known, p.Failover)
		return known != ""
	})
	read(StandInDelayAnnotation, fmt.Sprintf("a duration from %v to %v", FailoverDelayMin, FailoverDelayMax), func(text string) bool {
		d, err := time.ParseDuration(text)
		if err == nil && d >= FailoverDelayMin && d <= FailoverDelayMax {
			p.Delay = d
		}
		return err == nil && p.Delay == d
	})
	return p, errs
}

func validateReplicaPolicy(annotations map[string]string, metadata *field.Path) field.ErrorList {
	_, errs := ParseReplicaPolicy(annotations, metadata.Child("annotations"))
	return errs
}
