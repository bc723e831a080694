package explain

import (
	"fmt"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
)

// whyClaim says where the data of a claim is.
func (x *Explainer) whyClaim(claim *cache.Object) holonv1.Why {
	why, v, value := x.whyIn(claim.Key), x.cfg.View(), claim.Value()
	why.Volumes = replicatedOf(v, claim.Namespace, map[string]bool{claim.Name: true})
	status, _ := value["status"].(map[string]any)
	switch node := state.DataNode(cache.MetaMap(value, "annotations")); {
	case len(why.Volumes) > 0:
		why.Reasons = withoutReplicas(v)
	case status["phase"] == "Pending":
		why.Reasons = []string{"it has no data yet: a volume is made or chosen when its first pod starts; see 'holon describe'"}
	case node != "":
		why.Reasons = []string{fmt.Sprintf("its data is a directory on %s, so its pods run there or not at all", node)}
	default:
		why.Reasons = []string{"its data is on no node; see 'holon describe'"}
	}
	return why
}

// volumesOf lists the replicated volumes that the pods of a workload have.
func (x *Explainer) volumesOf(owner cache.Key) []view.Replicated {
	v := x.cfg.View()
	if len(v.Replicated) == 0 {
		return nil
	}
	claims := map[string]bool{}
	for _, pod := range x.cfg.Cache.Now().List(state.Pods, owner.Namespace) {
		if object.APIKey(object.PodRef(pod).Workload) == owner {
			for _, name := range x.podSummary(pod).Claims {
				claims[name] = true
			}
		}
	}
	return replicatedOf(v, owner.Namespace, claims)
}

func replicatedOf(v *core.View, namespace string, claims map[string]bool) (list []view.Replicated) {
	for i := range v.Replicated {
		if _, in, name := v.Replicated[i].Claim.Split(); in == namespace && claims[name] {
			list = append(list, object.Replicated(&v.Replicated[i]))
		}
	}
	return list
}

// withoutReplicas names the first few nodes that cannot have a copy of any volume.
func withoutReplicas(v *core.View) []string {
	say := []string{}
	for _, m := range v.Members {
		if why := noReplicas(m); why != "" && len(say) < awaitingMax {
			say = append(say, m.Name+" cannot have replicated volumes: "+why)
		}
	}
	return say
}

// noReplicas says why a member that runs pods cannot serve replicated volumes; empty if it can, or has not said.
func noReplicas(m core.MemberView) string {
	if m.Status == nil || m.Status.Witness || m.State == "left" {
		return ""
	}
	return m.Status.Disks.Reason
}

func (x *Explainer) replicatedEntries(view.Entries) view.Entries {
	all, v := view.Entries{}, x.cfg.View()
	for i := range v.Replicated {
		r := object.Replicated(&v.Replicated[i])
		all[r.Namespace+"/"+r.Claim] = view.NewEntry(view.ListRight(state.Claims, r.Namespace), r)
	}
	return all
}
