package core

// Whoever changes something says what, by Core.changed. What has to be looked at again on that
// account is in the table below and nowhere else; Core.AuditPlan looks for what is missing there.
// Where not all workloads or runs are meant, index.touched, runner.unsure and runner.stirred
// name them.

// change names something that is not what it was.
type change uint8

const (
	aMember         change = iota // the record of one
	whoIsThere                    // who is in reach, counts, bears a name, or is steady
	aBearer                       // another member bears a name, and the former one's status is forgotten
	aNode                         // the record of one, or what it says of itself
	aWay                          // where a node is, or to whom it has no tunnel
	aPriority                     // the record of a class
	aNetworkPolicy                // the record of one
	aPodMark                      // what users wrote on a derived pod
	aClaim                        // the record of one
	aSnapshot                     // the record of one
	aCopy                         // the file of one here
	copiesElsewhere               // what other nodes say of theirs
	anAutoscaler                  // the record of one, or what it has come to
	aCopyIsDue                    // after a while in which it was not
	aPlainRecord                  // one by which nobody plans
	aView                         // what readers are shown and nobody plans by
	aPlan                         // that of some workloads
	allPlans                      // that of every one
	aWorkload                     // one that may have something here
	aVolume                       // that is here, or missed here or elsewhere
	theHost                       // what the shell says of the machine and its runtime
	aShadow                       // another machine has this node's name
	theDrain                      // this node's pods shall move away, or need not any more
	theEnd                        // all pods here stop
	podsHere                      // what runs here, or may
	lastPodsHere                  // the same where nothing new starts: there it counts what is there
	aWait                         // that of something here is over
	ownWord                       // what this node says of itself
	changes
)

// stages are parts of settle, each of which does nothing unless it is due.
type stages uint32

const (
	toAdmit           stages = 1 << iota // say who may speak
	toCount                              // find who counts
	toPlan                               // plan every workload; for some there is index.touched
	toBook                               // make the scheduler's view anew, even if every node is as healthy as it was
	toJudge                              // find what is wanted here of every workload; for some there is runner.unsure
	toRun                                // order what runs here
	toCopy                               // order files of Snapshots
	toShow                               // show what has changed
	toShowAll                            // look at all that is shown
	toShowPods                           // derive every slot again, stale or not
	toShowAPI                            // look at the Service of the API
	toShowSnapshots                      // look at all of them
	toShowAutoscalers                    // look at all of them
	toClaim                              // find who has which subnet
	toRoute                              // tell the data path of the pod network
	toTell                               // tell others of this node
)

var follows = [changes]stages{
	aMember:         toAdmit | toCount | toPlan | toBook | toRun | toClaim | toRoute,
	whoIsThere:      toPlan | toRoute,
	aBearer:         toPlan | toBook | toRoute | toShowPods,
	aWay:            toRoute,
	aNode:           toPlan | toBook,
	aPriority:       toPlan | toBook | toShowPods,
	aNetworkPolicy:  toPlan | toBook | toRun,
	aPodMark:        toPlan | toBook | toShowPods,
	aClaim:          toRun | toShow,
	aSnapshot:       toCopy | toShow | toShowSnapshots | toTell,
	aCopy:           toCopy | toTell,
	copiesElsewhere: toShow | toShowSnapshots,
	anAutoscaler:    toShow | toShowAutoscalers,
	aCopyIsDue:      toCopy,
	aPlainRecord:    toRun | toShow, // files and variables of pods; and the view counts records
	aView:           toShow,
	aPlan:           toShow,
	allPlans:        toJudge | toRun | toShow | toShowAll,
	aWorkload:       toRun,
	aVolume:         toRun,
	theHost:         toPlan | toBook | toRun | toTell | toShowAPI,
	aShadow:         toJudge | toRun,
	theDrain:        toPlan | toBook | toJudge | toRun | toTell,
	theEnd:          toJudge | toRun | toTell,
	podsHere:        toRun | toTell,
	lastPodsHere:    toJudge | toRun | toTell,
	aWait:           toRun,
	ownWord:         toTell,
}

// atFirst is what is due when a core begins.
const atFirst = toCount | toPlan | toJudge | toRun | toShow | toShowAll

// changed has everything looked at again that follows from a change.
func (c *Core) changed(what change) { c.todo |= follows[what] }

// has reports whether one of some stages is due.
func (s stages) has(some stages) bool { return s&some != 0 }

// take reports whether a stage is due, and that it is done now.
func (s *stages) take(one stages) bool {
	due := s.has(one)
	*s &^= one
	return due
}
