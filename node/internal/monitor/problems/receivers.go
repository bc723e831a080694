package problems

import (
	"fmt"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
)

// ReceiversMax is how many Receivers are served: the first by name.
const ReceiversMax = 16

// AddressRefused is the reason of a Receiver whose e-mails reach only some of its addresses.
const AddressRefused = "AddressRefused"

// Receivers lists those that can be read, by name.
func Receivers(now *cache.State) (all []*state.Receiver) {
	for _, o := range now.List(state.Receivers, "") {
		if r := new(state.Receiver); kinds.IntoGo(o.Value(), r) == nil {
			all = append(all, r)
		}
	}
	return all
}

// receivers finds those to which nothing gets through, or not everything.
func receivers(in *Input) (list []view.Problem) {
	for i, r := range Receivers(in.Cache) {
		p := view.Problem{
			ID: "receiver/" + r.Name + "/failing", Severity: view.Warning, Reason: "ReceiverFailing",
			Object:  view.Ref{Kind: "Receiver", Resource: state.Receivers, Name: r.Name},
			Summary: "Nothing gets through to the receiver " + r.Name,
		}
		ref, failing := r.Spec.SecretRef, r.Status.Merged().Failing
		switch {
		case i >= ReceiversMax:
			p.Cause, p.Next, p.Command = fmt.Sprintf("Only the first %d receivers are served.", ReceiversMax), "Remove some.", "holon notify ls"
		case in.Cache.Find(cache.Key{Resource: state.Secrets, Namespace: ref.Namespace, Name: ref.Name}) == nil:
			p.Cause, p.Next = fmt.Sprintf("Its Secret %s/%s does not exist.", ref.Namespace, ref.Name), "Create the Secret, or set the receiver up again with 'holon notify add'."
		case len(failing) > 0:
			last := failing[len(failing)-1]
			p.Cause, p.Next, p.Command = "From "+last.By.Node+": "+last.Error+".", "Check the receiver and the way to it. holon keeps trying.", "holon notify test "+r.Name
			if last.Partial {
				p.ID, p.Reason, p.Summary = "receiver/"+r.Name+"/address", AddressRefused, "An address of the receiver "+r.Name+" gets no e-mail"
				p.Next = "Mend the mailbox and send a test, or remove the address with 'holon notify add --replace'. The other addresses get their mail."
			}
			p.Since, _ = time.Parse(time.RFC3339, last.Since) // zero: not known
		default:
			continue
		}
		list = append(list, p)
	}
	return list
}
