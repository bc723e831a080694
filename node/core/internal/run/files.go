package run

import (
	"time"

	"holon/crdt/state"
	"holon/node/core/internal/step"
	"holon/node/core/podspec"
	"holon/runtime"
)

// Files of ConfigMaps and Secrets follow their objects while a pod runs, and tokens are made
// anew before they end. A run is stale from when one of its objects changes, a token is due,
// or the pod is found running after a boot, until an order is made with what the objects say
// then. So changes that come faster than the runtime writes are written as one, and an order
// that fails is made again.

// files keeps the files of running pods up to date. Its state is in each run's record.
type files struct {
	env    *step.Env
	agenda *agenda
	table  *table
	outbox *outbox
	specs  *specs
}

// renewIn has the files of a run written again after a while, if there are tokens among them.
func (fl *files) renewIn(r *record, age time.Duration) {
	if r.renewAt = 0; age > 0 {
		r.renewAt = fl.env.Now + age
	}
}

// allChanged makes every run stale that has files.
func (fl *files) allChanged() {
	for id, r := range fl.table.runs {
		if r.wanted && podspec.Shows(fl.specs.madeFrom(r), "", "") {
			r.stale, fl.agenda.dirty[id] = true, true
		}
	}
}

// changed makes the runs stale that show an object as files, and tries those again that
// wait for some object. It looks at all: a node has a thousand at most, and an index would
// have to follow every template.
func (fl *files) changed(key state.Key) {
	namespace, name := "", ""
	switch resource, in, of := key.Split(); resource {
	case state.ConfigMaps, state.Secrets, state.ServiceAccounts:
		namespace, name = in, of
	default:
		return
	}
	for id, r := range fl.table.runs {
		if !r.wanted || r.workload.Namespace != namespace {
			continue
		}
		if r.reason == configError {
			r.retryAt, fl.agenda.dirty[id] = 0, true // this may be what it waits for, for a variable as well
		}
		if podspec.Shows(fl.specs.madeFrom(r), key.Resource(), name) {
			r.stale, fl.agenda.dirty[id] = true, true
		}
	}
}

const failedMount = "FailedMount"

// update orders that the files of a pod that runs become what its objects say now.
// A volume of which one is gone keeps what it has, until they change again; one with tokens,
// which end, asks again after a while.
func (fl *files) update(r *record) {
	age := fl.specs.tokenAge(r)
	r.stale = false
	fl.renewIn(r, age)
	spec, sealed, err := fl.specs.podOf(r).Files()
	if err != nil {
		fl.renewIn(r, min(age, orderRetryMax))
		fl.env.Warn(r.about(), failedMount, "cannot update the files of the pod: %v", err)
		fl.env.Failing(r.about(), failedMount, step.UntilMended, err.Error())
	} else {
		fl.env.Mended(r.about(), failedMount)
	}
	if spec != nil {
		fl.outbox.give(r, Order{Kind: Update, Spec: spec, Sealed: sealed})
	}
}

// failed takes the word that files could not be written: they are written again
// with the next order, or after a while. The pod itself is no worse for it.
func (fl *files) failed(r *record, err *runtime.Error) {
	r.stale, r.retryAt = err.Kind.Retry() && err.Kind != runtime.NotFound, fl.env.Now+orderRetryMax
	fl.env.Warn(r.about(), failedMount, "%s", err.Error())
	fl.env.Failing(r.about(), "FilesNotWritten", orderRetryMax, err.Error())
}

// marksChanged has the runs looked at again whose labels or annotations may be different.
func (fl *files) marksChanged() {
	for id, r := range fl.table.runs {
		if r.wanted && podspec.ShowsMarks(r.template) {
			r.stale, fl.agenda.dirty[id] = true, true
		}
	}
	fl.agenda.retryUnconfigured(fl.table.runs)
}
