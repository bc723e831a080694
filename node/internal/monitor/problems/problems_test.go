package problems

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/core"
)

const dataOnN2 = `VolumeOnUnreachableNode: the data of persistentvolumeclaim "data" is on n2, which is unreachable; the pod waits until it returns`

func TestADeadNodeIsOneStory(t *testing.T) {
	c := newCluster(t)
	c.has()
	c.kill(2)
	c.workload(state.Deployments, "web", nil, run{node: "n2", lost: true, status: serving()}, run{node: "n1", status: serving()})
	c.workload(state.DaemonSets, "agent", nil, run{node: "n2", lost: true, status: serving()}, run{slot: 1, node: "n1", status: serving()})
	c.has("warning node/n2/down <> Node n2 is unreachable")

	compose := fields{"metadata": fields{"labels": fields{"compose.holon.dev/project": "blog", composeServiceLabel: "maria"}}}
	c.workload(state.Deployments, "db", compose, run{node: "n2", lost: true, status: serving(), pending: dataOnN2})
	c.workload(state.StatefulSets, "new", nil, run{pending: dataOnN2})
	c.has("critical node/n2/down <>",
		"critical deployments/shop/db <node/n2/down> Service maria of the Compose project blog is down | It waits for n2, which has its data ... "+
			"holon volume abandon shop/data ... holon why deployment/db -n shop",
		"critical statefulsets/shop/new <node/n2/down> ... It waits for n2")

	c.kill(3)
	c.has("critical cluster/majority <> No majority: n1 reaches only 1 of 3", "node/n2/down <cluster/majority>", "db <cluster/majority>",
		"new <cluster/majority>", "warning node/n3/down <cluster/majority>")
	if stories := view.Stories(c.find()); len(stories) != 1 || len(stories[0].Effects) != 4 {
		t.Errorf("the stories are %+v", stories)
	}
}

func TestWhatIsPlannedIsNoProblem(t *testing.T) {
	c := newCluster(t)
	c.node(3).State = "suspect" // as while its daemon restarts
	c.has()
	c.kill(3)
	c.put(state.Nodes, "", "n3", fields{"spec": fields{"unschedulable": true}})
	c.has()
	c.workload(state.Deployments, "web", nil, run{node: "n3", lost: true, status: serving()}, run{node: "n1", status: serving()})
	c.has("node/n3/down") // it was only cordoned
	c.node(3).Status.Draining = true
	c.has()

	c.node(2).Status.Conditions = []state.Condition{{Type: "Ready", Reason: core.NodeShutdown}}
	c.has()
	c.kill(2)
	c.workload(state.StatefulSets, "db", nil, run{node: "n2", lost: true, status: serving(), pending: dataOnN2})
	c.has()
	c.Now = c.due
	c.has("cluster/majority", "node/n2/down ... has not come back", "statefulsets/shop/db")
}

func TestAStartIsAProblemOnlyIfItLasts(t *testing.T) {
	for name, tc := range map[string]struct {
		status *state.RunStatus
		after  time.Duration
		says   string
	}{
		"unreported": {nil, readyPatience, "has not started it"},
		"pulling":    {waits("Pulling", ""), createPatience - time.Minute, "still waiting: Pulling"},
		"unready":    {containerIn(state.ContainerStatus{State: "running", Started: stamp(0)}), readyPatience, "readiness probe ... holon logs web-0 -c main -n shop"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.workload(state.Deployments, "web", nil, run{node: "n1", status: tc.status})
			c.has()
			if c.Now = c.due; c.Now.Sub(noon) != tc.after {
				t.Errorf("it looks again after %v, want %v", c.Now.Sub(noon), tc.after)
			}
			c.has("critical deployments/shop/web ... is down ... " + tc.says)
		})
	}
}

func TestWorkloadsThatFail(t *testing.T) {
	c := newCluster(t)
	c.workload(state.Deployments, "a", nil, run{node: "n1", status: waits("ErrImagePull", "no such tag")})
	c.workload(state.Deployments, "b", nil, run{node: "n1", status: serving()}, run{slot: 1, pending: "0/3 nodes are available: 3 Insufficient cpu"})
	c.workload(state.Deployments, "c", nil, run{node: "n1", status: serving()}, run{node: "n1", status: waits("CrashLoopBackOff", "")})
	c.workload(state.Deployments, "d", nil, run{node: "n1", status: serving()}, run{node: "n1", status: waits("ContainerCreating", "")})
	c.has("critical deployments/shop/a ... shop:2 ... no such tag ... holon describe pod a-0 -n shop",
		"warning deployments/shop/b ... only 1 of 2 pods ready ... Insufficient cpu",
		"warning deployments/shop/c ... the earlier ones still serve ... exit code 3 ... holon logs c-1 -c main --previous -n shop")
}

func TestACrashLoopLastsThroughItsTries(t *testing.T) {
	c := newCluster(t)
	c.workload(state.Deployments, "web", nil, run{node: "n1", status: waits("CrashLoopBackOff", "waiting 10s")})
	before := c.find()
	try := state.ContainerStatus{
		State: "running", Ready: true, Restarts: 4, Started: stamp(0),
		Last: state.Termination{ExitCode: 3, Reason: "Error", Started: stamp(3 * time.Minute), Finished: stamp(2 * time.Minute)},
	}
	c.Now = noon.Add(time.Minute)
	c.workload(state.Deployments, "web", nil, run{node: "n1", status: containerIn(try)})
	if after := c.find(); len(after) != 1 || len(before) != 1 || after[0] != before[0] {
		t.Errorf("%+v has become %+v", before, after)
	}
	c.Now = c.due
	c.has()
}

func jobThat(outcome, cron string, ago time.Duration) fields {
	meta := fields{"creationTimestamp": stamp(ago)}
	if cron != "" {
		meta["ownerReferences"] = []any{fields{"kind": "CronJob", "name": cron}}
	}
	return fields{"metadata": meta, "status": fields{"conditions": []any{
		fields{"type": outcome, "status": "True", "message": "Job has reached the specified backoff limit", "lastTransitionTime": stamp(ago)},
	}}}
}

func TestFailedJobs(t *testing.T) {
	c := newCluster(t)
	ended := containerIn(state.ContainerStatus{State: "terminated", Reason: "Error", ExitCode: 7})
	ended.Phase = state.Failed
	c.workload(state.Jobs, "once", jobThat("Suspended", "", 0), run{node: "n1", status: ended})
	c.has() // it tries again
	c.workload(state.Jobs, "once", jobThat("Failed", "", 0), run{node: "n1", status: ended})
	c.has("warning jobs/shop/once <> Job shop/once has failed ... exit code 7 ... holon logs job/once -n shop")
	c.Now = c.due
	c.has("notice jobs/shop/once")

	c = newCluster(t)
	c.put(state.CronJobs, "shop", "dump", fields{})
	c.put(state.Jobs, "shop", "dump-1", jobThat("Failed", "dump", 3*time.Hour))
	c.put(state.Jobs, "shop", "dump-2", jobThat("Failed", "dump", 2*time.Hour))
	c.put(state.Jobs, "shop", "dump-3", jobThat("Suspended", "dump", time.Hour))
	c.has("warning cronjobs/shop/dump <> The last run of CronJob shop/dump has failed ... dump-2")
	c.put(state.Jobs, "shop", "dump-3", jobThat("Complete", "dump", time.Hour))
	c.has()
	c.workload(state.Jobs, "dump-4", jobThat("Suspended", "dump", 0), run{node: "n1", status: waits("ErrImagePull", "")})
	c.has("warning cronjobs/shop/dump <> A run of CronJob shop/dump is stuck")
}

func TestAFillingDiskIsOneProblem(t *testing.T) {
	c := newCluster(t)
	s := c.node(2).Status
	s.Troubles = []state.Trouble{{Reason: "DiskNearlyFull"}}
	c.has("warning node/n2/disk <> Node n2 has a nearly full disk")
	s.Conditions = []state.Condition{{Type: "DiskPressure", True: true}, {Type: "MemoryPressure"}, {Type: "Ready", True: true}}
	c.has("critical node/n2/disk <> Node n2 has a full disk")
	c.DiskError = "disk full"
	c.kill(2) // what it said last may be over
	c.has("critical node/n1/disk ... disk full", "node/n2/down")
}

func TestTroublesOfAllNodes(t *testing.T) {
	c := newCluster(t)
	blocked := state.Trouble{Reason: "FirewallBlocks", Text: "others cannot reach 80/tcp. To allow that, run as root: " + strings.Repeat("ufw allow 80/tcp; ", 40) + "true"}
	port := state.Trouble{Reason: "ServiceNotCarried", About: state.MakeKey(state.Services, "shop", "web"), Text: "port taken"}
	c.Unabridged = []state.Trouble{blocked}
	c.node(1).Status.Troubles = []state.Trouble{blocked.Abridged(), port}
	c.node(2).Status.Troubles = []state.Trouble{blocked.Abridged(), port}
	c.node(3).Status.Troubles = []state.Trouble{{Reason: "Later", About: "nonsense", Text: "news"}}
	c.has("node/n1/FirewallBlocks ... 80/tcp. | To allow that, run as root on n1: | ufw allow 80/tcp; ... ; true",
		"node/n2/FirewallBlocks ... see 'holon status' on n2. |  | ", "Node n3 reports Later",
		"Service shop/web does not fully work on n1, n2 | port taken. |")
}

func TestTheEndOfACertificate(t *testing.T) {
	const day = 24 * time.Hour
	c := newCluster(t)
	c.Certificates = []Certificate{{Namespace: "shop", Ingress: "web", Secret: "tls", From: noon.Add(-60 * day), Until: noon.Add(30 * day), Renewed: true}}
	c.has()
	c.Now = c.due
	c.has("warning certificate/shop/tls ... expires on 2026-05-31 ... could not be renewed")
	c.Now = c.due
	c.has("critical certificate/shop/tls ... expired on")

	c = newCluster(t)
	issue := func(serial string, age, left time.Duration) {
		c.put(state.IssuedCredentials, "", serial, fields{"metadata": fields{"creationTimestamp": stamp(age)}, "spec": fields{"user": "ci", "expires": stamp(-left)}})
	}
	issue("01", day, time.Minute)
	c.has()
	issue("02", 300*day, day)
	c.has("notice issuedcredentials/02 ... the user ci")
	issue("03", 0, 300*day)
	c.has()
}

func TestBackupsAddressesAndConflicts(t *testing.T) {
	c := newCluster(t)
	c.kill(2)
	c.Conflicts = map[string]int{"shop": 2}
	c.put(state.BackupTargets, "", "nas", fields{"status": fields{
		"objects": fields{"phase": state.BackupFailed, "message": "wrong password"},
		"claims":  []any{fields{"namespace": "shop", "name": "data", "phase": state.BackupOverdue, "message": "n2, which has its data, is out of reach"}},
	}})
	c.put(state.AddressPools, "", "lan", fields{"status": fields{"addresses": []any{
		fields{"address": "192.0.2.1", "node": "n1"}, fields{"address": "192.0.2.2", "message": "n1 is about to take it"},
		fields{"address": "192.0.2.3", "message": "another device has it", "services": []any{"shop/web"}},
	}}})
	c.put(state.Services, "shop", "dns", fields{"status": fields{"conditions": []any{
		fields{"type": state.LoadBalancerAssigned, "status": "False", "message": "no address is free"},
	}}})
	c.has("critical address/192.0.2.3", "node/n2/down", "<> Backups to nas have failed for the cluster's objects | wrong password",
		"<node/n2/down> Backups to nas are overdue for shop/data", "2 objects in the namespace shop have", "services/shop/dns/address ... no address is free")
}

func TestADigestReadsOnlyWhatHasChanged(t *testing.T) {
	c := newCluster(t)
	var d digest[any]
	read := 0
	values := func() (all []any) {
		for _, o := range d.of(c.store.Now(), state.Jobs, func(o cache.Object) any { read++; return o.Value()["n"] }) {
			all = append(all, o.summary)
		}
		return all
	}
	for _, name := range []string{"a", "c", "d", "e"} {
		c.put(state.Jobs, "shop", name, fields{"n": name})
	}
	values()
	c.put(state.Jobs, "shop", "b", fields{"n": "b"})
	c.put(state.Jobs, "shop", "d", fields{"n": "D"})
	if err := c.store.Apply(nil, []cache.Key{{Resource: state.Jobs, Namespace: "shop", Name: "a"}}); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(values(), values()); got != "[b c D e] [b c D e]" || read != 6 {
		t.Errorf("it has %s after reading %d objects", got, read)
	}
}

// BenchmarkFind has 5,000 pods in 500 Deployments.
func BenchmarkFind(b *testing.B) {
	c := newCluster(b)
	runs := make([]run, 10)
	for i := range runs {
		runs[i] = run{slot: i, node: "n1", status: serving()}
	}
	for i := range 500 {
		c.workload(state.Deployments, fmt.Sprint("web", i), nil, runs...)
	}
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			c.finder = Finder{}
			c.find()
		}
	})
	b.Run("unchanged", func(b *testing.B) {
		for b.Loop() {
			c.find()
		}
	})
	b.Run("one changed", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			c.workload(state.Deployments, "bad", nil, run{node: "n1", status: waits("CrashLoopBackOff", fmt.Sprint(i))})
			c.find()
		}
	})
}
