package problems

import (
	"testing"
	"time"

	"holon/crdt/state"
	"holon/crdt/state/defaults"
	"holon/crdt/state/valid"
	"holon/node/core"
)

func annotated(key, value string) fields {
	return fields{"metadata": fields{"annotations": fields{key: value}}}
}

func TestVotersOutOfReachMatterOnlyWhileSomethingNeedsThem(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.Voters = []core.VoterView{{Name: "n1", InReach: true}, {Name: "n2"}, {Name: "n3"}}
	needs := func(want bool) {
		t.Helper()
		c.find()
		if c.Now = c.Now.Add(votersPatience); want {
			c.has("critical cluster/voters <> n1 reaches no majority of the voters | Out of reach: n2, n3.")
		} else {
			c.has()
		}
	}
	needs(false)
	c.put(state.Leases, "shop", "leader", fields{})
	needs(false)
	c.put(state.Namespaces, "", defaults.ClusterRecord, annotated(defaults.MajorityLeases.Annotation(), "adopted"))
	needs(true)
	c.put(state.Namespaces, "", "shop", annotated(valid.LeaseAnnotation, valid.LeaseEachSide))
	c.put(state.Leases, "kube-system", "holon-update", fields{})
	c.put(state.Leases, "kube-node-lease", "n1", fields{})
	needs(false)
	c.put(state.Leases, "shop", "leader", annotated(valid.LeaseAnnotation, valid.LeaseMajority))
	needs(true)
	c.put(state.Leases, "shop", "leader", fields{})
	needs(false)
	c.put(state.CronJobs, "shop", "bill", fields{"spec": fields{"jobTemplate": annotated(valid.AtMostOnceAnnotation, "true")}})
	needs(true)
	c.View.Quorum.InReach = true
	needs(false)
}

func TestALockThatIsNoLeaseNeedsTheVotersToo(t *testing.T) {
	patroni := fields{"metadata": fields{"annotations": fields{"leader": "db-0", "ttl": "30"}}}
	for _, resource := range []string{state.ConfigMaps, state.Endpoints} {
		c := newCluster(t)
		c.View.Quorum.Voters = []core.VoterView{{Name: "n1", InReach: true}, {Name: "n2"}, {Name: "n3"}}
		needs := func(when string, want bool) {
			t.Helper()
			c.find()
			c.Now = c.Now.Add(votersPatience)
			if got := c.find(); (len(got) > 0) != want {
				t.Errorf("%s, %s: the problems are %v", resource, when, got)
			}
		}
		c.put(resource, "shop", "db-leader", patroni)
		needs("before the default is adopted", false)
		c.put(state.Namespaces, "", defaults.ClusterRecord, annotated(defaults.MajorityLocks.Annotation(), "adopted"))
		needs("a known lock", true)
		c.put(state.Namespaces, "", "shop", annotated(valid.LeaseAnnotation, valid.LeaseEachSide))
		needs("a known lock that each side may grant", false)
		c.put(resource, "shop", "db-leader", annotated(valid.LeaseAnnotation, valid.LeaseMajority))
		needs("one that asks for the voters", true)
		c.put(state.Namespaces, "", "shop", annotated(valid.LeaseAnnotation, valid.LeaseMajority))
		c.put(resource, "shop", "db-leader", fields{})
		needs("no lock, in a namespace whose locks ask for the voters", false)
	}
}

func TestLostVotersLeadToARecovery(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum.Voters = []core.VoterView{{Name: "n1", InReach: true}, {Name: "n4", Lost: true}, {Name: "n5"}}
	c.has()
	c.View.Quorum.Voters[2].Lost = true
	c.has("notice cluster/voters <> Too many voters are lost for good: n4, n5 ... holon quorum recover")
	c.workload(state.Deployments, "db", annotated(valid.AtMostOnceAnnotation, "true"), run{node: "n1", status: waits(state.AwaitsLease, "no majority")})
	c.has("critical cluster/voters")
	c.Now = c.due
	c.has("critical cluster/voters", "critical deployments/shop/db <cluster/voters> ... Its pod waits for a lease: no majority.")
}

func TestAPodMayWaitForTheLeaseOfItsPredecessor(t *testing.T) {
	c := newCluster(t)
	c.View.Quorum = core.QuorumView{InReach: true, Voters: []core.VoterView{{Name: "n1", InReach: true}}}
	c.workload(state.Deployments, "db", annotated(valid.AtMostOnceAnnotation, "2m"), run{node: "n1", status: waits(state.AwaitsLease, "n2 holds it")})
	c.has()
	c.Now = noon.Add(2 * time.Minute)
	c.has()
	c.Now = c.due
	c.has("critical deployments/shop/db <> ... n2 holds it. | See who holds the lease ... holon why deployment/db -n shop")
	c.View.Quorum.Calm = time.Hour
	c.has()
}
