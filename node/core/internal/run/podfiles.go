package run

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"

	"holon/crdt/state"
	"holon/node/core/podspec"
	"holon/runtime"
)

// Files of ConfigMaps and Secrets follow their objects while a pod runs, and tokens are made
// anew before they end. A run is stale from when one of its objects changes, a token is due,
// or the pod is found running after a boot, until an order is made with what the objects say
// then. So changes that come faster than the runtime writes are written as one, and an order
// that fails is made again.

// renewIn has the files of a run written again after a while, if there are tokens among them.
func (rn *Runner) renewIn(r *record, age time.Duration) {
	if r.renewAt = 0; age > 0 {
		r.renewAt = rn.env.Now + age
	}
}

// madeFrom is the template of a run with what pods are given besides.
func (rn *Runner) madeFrom(r *record) *corev1.PodTemplateSpec {
	account := cmp.Or(r.template.Spec.ServiceAccountName, state.DefaultAccount)
	if !rn.env.Host.Runtime.OwnFiles || !podspec.GetsAccess(r.template, rn.env.Records.Record(state.MakeKey(state.ServiceAccounts, r.workload.Namespace, account))) {
		return r.template
	}
	if r.given.from != r.template {
		r.given.from, r.given.made = r.template, podspec.WithAccess(r.template)
	}
	return r.given.made
}

// tokenAge is how often the tokens of a pod are renewed; 0: it has none. One that was made before
// this node knew the time may lack them.
func (rn *Runner) tokenAge(r *record) time.Duration {
	age := podspec.TokenAge(rn.madeFrom(r))
	if !rn.timed() {
		age = min(age, orderRetryMax)
	}
	return age
}

// allFilesChanged makes every run stale that has files.
func (rn *Runner) allFilesChanged() {
	for id, r := range rn.runs {
		if r.wanted && podspec.Shows(rn.madeFrom(r), "", "") {
			r.stale, rn.dirty[id] = true, true
		}
	}
}

// filesChanged makes the runs stale that show an object as files, and tries those again that
// wait for some object. It looks at all: a node has a thousand at most, and an index would
// have to follow every template.
func (rn *Runner) filesChanged(key state.Key) {
	namespace, name := "", ""
	switch resource, in, of := key.Split(); resource {
	case state.ConfigMaps, state.Secrets, state.ServiceAccounts:
		namespace, name = in, of
	default:
		return
	}
	for id, r := range rn.runs {
		if !r.wanted || r.workload.Namespace != namespace {
			continue
		}
		if r.reason == configError {
			r.retryAt, rn.dirty[id] = 0, true // this may be what it waits for, for a variable as well
		}
		if podspec.Shows(rn.madeFrom(r), key.Resource(), name) {
			r.stale, rn.dirty[id] = true, true
		}
	}
}

// updateFiles orders that the files of a pod that runs become what its objects say now.
// A volume of which one is gone keeps what it has, until they change again; one with tokens,
// which end, asks again after a while.
func (rn *Runner) updateFiles(r *record) {
	age := rn.tokenAge(r)
	r.stale = false
	rn.renewIn(r, age)
	spec, sealed, err := rn.podOf(r).Files()
	if err != nil {
		rn.renewIn(r, min(age, orderRetryMax))
		rn.env.Warn(r.about(), "FailedMount", "cannot update the files of the pod: %v", err)
	}
	if spec != nil {
		rn.order(r, Order{Kind: Update, Spec: spec, Sealed: sealed})
	}
}

// filesFailed takes the word that files could not be written: they are written again
// with the next order, or after a while. The pod itself is no worse for it.
func (rn *Runner) filesFailed(r *record, err *runtime.Error) {
	r.stale, r.retryAt = err.Kind.Retry() && err.Kind != runtime.NotFound, rn.env.Now+orderRetryMax
	rn.env.Warn(r.about(), "FailedMount", "%s", err.Error())
}
