package metrics

import (
	"strings"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/kinds"
	"holon/node/api/view"
	"holon/node/core"
	"holon/runtime"
)

// own writes /metrics. What it says of the cluster is this node's view. States are listed even when nothing is in them,
// because an alert on a series that is absent never fires.
func (e *Exporter) own(s *sheet) {
	v, now, host := e.cfg.View(), e.cfg.Cache.Now(), e.cfg.Host()
	s.gauge("holon_build_info", "Always 1, with the version of holon and the name of the runtime.", 1, "version", host.HolonVersion, "runtime", host.Runtime.Name)
	members(s, v)
	problems(s, e.cfg.Problems())
	clusterPods(s, now)
	backups(s, now)
	replicated(s, v.Replicated)
	volumeStats(s, e.cfg.Volumes())
	addresses(s, now)
	fleet(s, e.cfg.Fleet())
	s.gauge("holon_records", "Records in this node's store. Nodes that are in sync have about the same number.", float64(v.Records))
	s.gauge("holon_records_quarantined", "Records that this node has put aside.", float64(len(v.Aside)))
	s.gauge("holon_sync_held", "1 while a sync waits for 'holon sync confirm'.", oneIf(v.Held != nil))
	s.gauge("holon_disk_writable", "0 while the store takes no writes.", oneIf(e.cfg.DiskError() == ""))
	filesystems(s, host.Spare)
	ownPods(s, e.cfg.Node, e.cfg.Pods())
}

func members(s *sheet, v *core.View) {
	count := map[string]int{"alive": 0, "suspect": 0, "unreachable": 0}
	for i := range v.Members {
		if m := &v.Members[i]; m.State != "left" {
			count[m.State]++
			s.gauge("holon_member_reachable", "1 if this node reaches the member.", oneIf(m.InReach()), "member", m.Name)
		}
	}
	for name, n := range count {
		s.gauge("holon_members", "Members by their state.", float64(n), "state", name)
	}
	s.gauge("holon_majority", "1 if this node reaches more than half of the members.", oneIf(v.Majority))
}

func problems(s *sheet, list []view.Problem) {
	type kind struct {
		severity view.Severity
		reason   string
	}
	count, reasons := map[view.Severity]int{view.Critical: 0, view.Warning: 0, view.Notice: 0}, map[kind]int{}
	for i := range list {
		count[list[i].Severity]++
		reasons[kind{list[i].Severity, list[i].Reason}]++
	}
	for severity, n := range count {
		s.gauge("holon_problems", "Problems that 'holon status' lists.", float64(n), "severity", string(severity))
	}
	for k, n := range reasons {
		s.gauge("holon_problems_by_reason", "The same by their reason.", float64(n), "severity", string(k.severity), "reason", k.reason)
	}
}

func clusterPods(s *sheet, now *cache.State) {
	count, ready := map[string]int{"Pending": 0, "Running": 0, "Succeeded": 0, "Failed": 0, "Unknown": 0}, 0
	for _, o := range now.List(state.Pods, "") {
		status, _ := o.Value()["status"].(map[string]any)
		phase, _ := status["phase"].(string)
		if _, known := count[phase]; !known {
			phase = "Unknown"
		}
		count[phase]++
		conditions, _ := status["conditions"].([]any)
		for _, c := range conditions {
			if c, _ := c.(map[string]any); c["type"] == "Ready" && c["status"] == "True" {
				ready++
			}
		}
	}
	for phase, n := range count {
		s.gauge("holon_pods", "Pods of the cluster by their phase.", float64(n), "phase", phase)
	}
	s.gauge("holon_pods_ready", "Pods of the cluster that are ready.", float64(ready))
}

func backups(s *sheet, now *cache.State) {
	for _, o := range now.List(state.BackupTargets, "") {
		var t state.BackupTarget
		if kinds.IntoGo(o.Value(), &t) != nil || t.Spec.Suspend {
			continue
		}
		for _, c := range append([]state.ClaimBackup{{BackupState: t.Status.Objects}}, t.Status.Claims...) {
			if c.Phase == state.BackupExcluded {
				continue
			}
			labels, last := []string{"target", o.Name, "namespace", c.Namespace, "persistentvolumeclaim", c.Name}, int64(0)
			if c.LastGood != nil {
				last = c.LastGood.Time.Unix()
			}
			s.gauge("holon_backup_last_success_timestamp_seconds",
				"When the last good backup of a claim, or of the cluster's objects, was made; 0 if there is none.", float64(last), labels...)
			s.gauge("holon_backup_failing", "1 if the last attempt failed, or a backup is overdue or damaged.",
				oneIf(c.Troubled()), labels...)
		}
	}
}

func addresses(s *sheet, now *cache.State) {
	for _, o := range now.List(state.AddressPools, "") {
		var pool state.AddressPool
		if kinds.IntoGo(o.Value(), &pool) != nil {
			continue
		}
		for _, a := range pool.Status.Addresses {
			s.gauge("holon_floating_address_held", "1 if a node holds the address.", oneIf(a.Node != ""), "pool", o.Name, "address", a.Address, "holder", a.Node)
		}
	}
}

func filesystems(s *sheet, spare core.Spare) {
	all := map[string]core.Gauge{"volumes": spare.Volumes}
	if n := len(spare.Disks); n > 0 { // one, if both are on the same
		all["data"], all["images"] = spare.Disks[0], spare.Disks[n-1]
	}
	for use, g := range all {
		if g.Total > 0 {
			s.gauge("holon_filesystem_size_bytes", "Size of the file system that has the data directory, the images or the volumes.", float64(g.Total), "use", use)
			s.gauge("holon_filesystem_avail_bytes", "What is free of it.", float64(g.Free), "use", use)
		}
	}
}

// ownPods is the part of the page that a kubelet has.
func ownPods(s *sheet, node string, pods []runtime.Status) {
	count, running := map[runtime.ContainerState]int{runtime.Created: 0, runtime.Running: 0, runtime.Exited: 0}, 0
	for i := range pods {
		before := count[runtime.Running]
		for _, c := range pods[i].Containers {
			count[c.State]++
		}
		running += min(count[runtime.Running]-before, 1)
	}
	s.gauge("kubelet_node_name", "Always 1, with the name of this node.", 1, "node", node)
	s.gauge("kubelet_running_pods", "Pods on this node that have a running container.", float64(running))
	for name, n := range count {
		s.gauge("kubelet_running_containers", "Containers on this node by their state.", float64(n), "container_state", strings.ToLower(string(name)))
	}
}
