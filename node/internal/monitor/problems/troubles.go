package problems

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"holon/crdt/state"
	"holon/node/api/view"
	"holon/node/core"
	"holon/node/internal/shell/object"
	"holon/node/internal/volume/gauge"
)

// troubleKind has the words for a reason of state.Trouble. NODE stands for the name of the node, and OBJECT for what it is about.
type troubleKind struct {
	topic    string // of the ID; empty: the reason
	severity view.Severity
	summary  string
	next     string
	command  string
}

const (
	warnings          = "holon events -A --types Warning"
	diskShort         = "DiskShort" // and no image can be removed
	volumeUnused      = "VolumeUnused"
	hookFailed        = "BackupHookFailed"
	backupsNotRemoved = "BackupsNotRemoved"
	readJournal       = "Read 'journalctl -u holon' on NODE."
)

var troubleKinds = map[string]troubleKind{
	"FirewallBlocks":           {"", view.Warning, "The firewall on NODE blocks what the cluster needs", "", ""},
	"PodNetworkDegraded":       {"", view.Warning, "The pod network on NODE does not fully work", "", warnings},
	"ServiceNotCarried":        {"", view.Warning, "Services do not fully work on NODE", "", warnings},
	"IngressNotServed":         {"", view.Warning, "Ingresses are not served on NODE", "", warnings},
	"AddressNotHeld":           {"", view.Warning, "NODE cannot hold floating addresses", "", "holon address ls"},
	"NetworkPolicyNotEnforced": {"", view.Critical, "NetworkPolicies are not in force on NODE", "", warnings},
	"ClientAddressHidden":      {"", view.Notice, "Pods on NODE do not see their clients' addresses", "", warnings},
	"MoreNetworkTroubles":      {"", view.Warning, "The network on NODE has more problems than are listed", "", warnings},
	"DiskNearlyFull":           {"disk", view.Warning, "Node NODE has a nearly full disk", freeSpace("NODE"), "holon volume ls"},
	diskShort:                  {"disk", view.Warning, "Node NODE has a nearly full disk", "", "holon image ls --node NODE"},
	gauge.MoreFlaws:            {"", view.Warning, "More volumes on NODE have problems than are listed", freeSpace("NODE"), "holon volume ls"},
	gauge.NotReserved: {
		"", view.Notice, "The room of replicated volumes on NODE is not reserved",
		"Keep that disk from filling up, or mount one with ext4 or XFS, such as a zvol, at the directory disks of the data directory.", "",
	},
	gauge.AtRisk: {
		"", view.Warning, "Replicated volumes on NODE may run out of room on its disk",
		"Free some space on NODE, or delete snapshots of that disk. A copy that you remove is built again with its room reserved.", "holon volume ls",
	},
	"PathNotShown": {
		"", view.Warning, "A path on NODE does not lead to the data of its Compose project", "The services are not affected, but edits at that path do not reach them.", "",
	},
	"SourceNotShipped": {
		"", view.Warning, "Files on NODE have changed, and their Compose project has the old ones",
		"Run 'holon compose up' in the project's directory. If a program of the host writes there, add --path PATH=data.", "",
	},
	"NoLock":   {"", view.Warning, "OBJECT is used as a lock, but each side of a partition would grant it", "", ""},
	"LinkDead": {"", view.Critical, "A link of OBJECT does not answer", "Read its log, and see that it listens at the port that is published.", "holon apps"},
	"NoLongerSurvives": {
		"", view.Warning, "The application of OBJECT would no longer survive the loss of a machine", "If that is meant, say so with 'holon apps accept APP'.", "holon apps",
	},
	"HubNotServed": {"", view.Warning, "NODE takes no calls of sites", "", "holon site ls"},
	"HubUnreachable": {
		"", view.Warning, "OBJECT does not get through to the hub", "The applications here go on as they are, and get no new releases meanwhile.", "holon site call",
	},
	"ClockWrong": {
		"", view.Warning, "The clock of NODE is wrong", "Set the clock on NODE, or run 'timedatectl set-ntp true' there.", "",
	},
	"SyncHeld": {
		"", view.Warning, "Node NODE waits for you before it catches up", "If those objects were deleted on purpose, run this on NODE.", "holon sync confirm",
	},
	"NodeBehind": {
		"", view.Warning, "Node NODE answers, but is behind the others",
		"On a thin link this ends by itself. If it lasts, see whether the link to NODE loses large packets, and read 'journalctl -u holon' there.", "",
	},
	"DiskSlow": {
		"", view.Warning, "Node NODE has a slow disk", "See what else writes to the disk with its data directory, read 'dmesg' on NODE, or replace the disk.", "",
	},
	"VolumesNotServed": {"", view.Warning, "Node NODE cannot serve replicated volumes", "Read 'dmesg' on NODE. A reboot of it may help.", "holon volume ls"},
	"VolumeGivenUp":    {"", view.Warning, "NODE could not start the pods of OBJECT, which have gone to another node", readJournal, warnings},
	"PartSlow":         {"", view.Notice, "A part of node NODE is slow", "Nothing moves for that. If it lasts, look at the load and 'dmesg' on NODE.", "holon top nodes"},
	"ProcessReplaced":  {"", view.Notice, "A process of holon on NODE had to be replaced", "If that happens again, read 'dmesg' and the logs in its data directory.", ""},

	// The core reports these once they have failed for a minute.
	"FailedMount": {
		"", view.Warning, "The files of OBJECT are not updated, and it could not start again", "Bring back what it mounts, or take that out of its manifest.", warnings,
	},
	"FilesNotWritten": {"", view.Warning, "NODE cannot update the files of OBJECT", readJournal, warnings},
	"ResizeError":     {"", view.Warning, "NODE cannot resize OBJECT", "Ask for another size, or delete the pod so that it starts with this one.", warnings},
	"StandbyFailed":   {"", view.Warning, "OBJECT has no warm standby on NODE", "Supply what it lacks there. A failover takes longer meanwhile.", warnings},
	"InvalidRecord":   {"", view.Warning, "The latest state of OBJECT is not in effect", "Apply it again, or delete it and create it anew.", warnings},
	"PlanNotWritten":  {"", view.Warning, "NODE cannot carry out what a workload asks for", "Correct the workload that is named.", warnings},
	"VolumeNotTidied": {"", view.Warning, "NODE cannot remove or rename a volume", "Check its disk with 'dmesg', and what still uses the volume.", "holon volume ls"},
	"CopyFailed":      {"", view.Warning, "NODE cannot write or remove its copy of a Snapshot", "Check the disk with its data directory.", "holon get snapshots"},
	"ThawFailed":      {"", view.Critical, "Pods that a backup has frozen on NODE may still be frozen", readJournal + " Deleting a pod thaws it.", warnings},
	"FailedCreate": {
		"", view.Warning, "OBJECT has no room for the next Job of a CronJob", "Delete Jobs that are not needed, let the CronJob keep fewer, or raise the quota.", warnings,
	},
	hookFailed: {
		"", view.Warning, "The hook after a backup of OBJECT has failed",
		"See whether the application is still locked or in maintenance, and mend the hook. This is listed until it works after a backup.", "holon backup now",
	},
	backupsNotRemoved: {
		"", view.Warning, "NODE cannot remove old backups of OBJECT", "Let holon delete files at the target, or it fills up. It tries again after each backup.", "holon backup ls",
	},
	"CIDRNotAvailable": {
		"", view.Warning, "No subnet is left for the pods of NODE", "Give all nodes a larger 'holon up --pod-range'.", "holon get nodes -o wide",
	},
	volumeUnused: {
		"", view.Notice, "NODE keeps data of OBJECT that is no longer used",
		"The claim has gone on with a volume on another node. If this one has nothing that you need, remove it with 'holon volume rm'.", "holon volume ls",
	},
}

// rootCommands precedes the commands at the end of what a firewall's probes have found.
const rootCommands = ", run as root: "

// troubles lists what nodes say about themselves. What several say about one object is one problem.
func troubles(in *Input) (list []view.Problem) {
	type report struct {
		trouble      state.Trouble
		nodes, texts []string
	}
	var reports []*report
	byID := map[string]*report{}
	for i := range in.View.Members {
		m := &in.View.Members[i]
		if m.Status == nil || !m.InReach() {
			continue
		}
		for _, t := range m.Status.Troubles {
			if saidElsewhere(m, &t) || in.ordered(&t) {
				continue
			}
			if (t.Reason == hookFailed || t.Reason == backupsNotRemoved) && in.Cache.Find(object.APIKey(t.About)) == nil {
				continue // no later backup will tell its node
			}
			id := troubleID(m.Name, &t)
			if t.Reason == volumeUnused && !in.lasted(id, copyPatience) { // a move looks like that for a moment
				continue
			}
			if byID[id] == nil {
				byID[id] = &report{trouble: t}
				reports = append(reports, byID[id])
			}
			r := byID[id]
			if !slices.Contains(r.nodes, m.Name) {
				r.nodes = append(r.nodes, m.Name)
			}
			if m.Name == r.nodes[0] {
				r.texts = append(r.texts, in.wholeText(m.Name, t))
			}
		}
	}
	for _, r := range reports {
		list = append(list, ofTrouble(&r.trouble, r.nodes, r.texts))
	}
	return list
}

// saidElsewhere reports whether another source has better words for the same.
func saidElsewhere(m *core.MemberView, t *state.Trouble) bool {
	if t.Reason == "DiskNearlyFull" {
		return troubleText(m.Status, diskShort) != ""
	}
	if t.Reason == certificateFailed || t.Reason == "IngressNotServed" && strings.HasSuffix(t.Text, "the certificate has expired") {
		return true
	}
	return t.Reason == "ServiceNotCarried" && t.About == "" && slices.ContainsFunc(m.Status.Conditions, func(c state.Condition) bool {
		return c.True && strings.Contains(c.Message, strings.TrimSuffix(t.Text, "..."))
	})
}

func troubleText(s *state.NodeStatus, reason string) string {
	if i := slices.IndexFunc(s.Troubles, func(t state.Trouble) bool { return t.Reason == reason }); i >= 0 {
		return s.Troubles[i].Text
	}
	return ""
}

func troubleID(node string, t *state.Trouble) string {
	if t.About != "" {
		return idOf(object.APIKey(t.About)) + "/" + t.Reason
	}
	if topic := troubleKinds[t.Reason].topic; topic != "" {
		return "node/" + node + "/" + topic
	}
	return "node/" + node + "/" + t.Reason
}

// wholeText undoes the abridging of this node's troubles. Of another node's it keeps no command that was cut in half.
func (in *Input) wholeText(node string, t state.Trouble) string {
	head, cut := strings.CutSuffix(t.Text, "...")
	if !cut {
		return t.Text
	}
	for _, own := range in.Unabridged {
		if own.Since = t.Since; node == in.Node && own.Abridged() == t {
			return own.Text
		}
	}
	if what, _, found := strings.Cut(head, rootCommands); found {
		return what + ", see 'holon status' on " + node
	}
	return t.Text
}

func ofTrouble(t *state.Trouble, nodes, texts []string) view.Problem {
	if p, is := ofLocalFlaw(t, nodes[0]); is {
		p.Since = time.Unix(t.Since, 0)
		return p
	}
	kind, known := troubleKinds[t.Reason]
	if !known {
		kind = troubleKind{severity: view.Warning, summary: "Node NODE reports " + t.Reason, command: warnings}
	}
	named := strings.NewReplacer("NODE", some(nodes)).Replace
	p := view.Problem{
		ID: troubleID(nodes[0], t), Severity: kind.severity, Reason: t.Reason, Object: NodeRef(nodes[0]), Summary: named(kind.summary),
		Next: named(kind.next), Command: named(kind.command),
	}
	if t.Since != 0 && t.Reason != "ClockWrong" {
		p.Since = time.Unix(t.Since, 0)
	}
	if key := object.APIKey(t.About); t.About != "" {
		p.Object = view.Ref{Resource: key.Resource, Namespace: key.Namespace, Name: key.Name}
		if of := state.Builtin().Look(key.Resource); of != nil {
			p.Object.Kind = of.Kind
		}
		name := cmp.Or(p.Object.Kind, key.Resource) + " " + strings.TrimPrefix(key.Namespace+"/"+key.Name, "/")
		if about := strings.NewReplacer("NODE", some(nodes), "OBJECT", name); strings.Contains(kind.summary, "OBJECT") {
			p.Summary = about.Replace(kind.summary)
		} else if key.Resource == state.Services || key.Resource == state.Ingresses {
			p.Summary = p.Object.Kind + " " + key.Namespace + "/" + key.Name + " does not fully work on " + some(nodes)
			p.Command = command(key.Namespace, "why", strings.ToLower(p.Object.Kind)+"/"+key.Name)
		}
	}
	var causes, commands []string
	for _, text := range texts {
		if what, line, found := strings.Cut(text, rootCommands); found && t.Reason == "FirewallBlocks" {
			// The last sentence only leads up to the commands, but may say how long they last.
			end := max(strings.LastIndex(what, ". "), 0)
			text, commands = what[:end], append(commands, line)
			p.Next = strings.TrimPrefix(what[end:], ". ") + ", run as root on " + nodes[0] + ":"
		}
		causes = append(causes, sentence(text))
	}
	if p.Cause = strings.Join(causes, " "); len(commands) > 0 {
		p.Command = strings.Join(commands, "; ")
	} else if t.Reason == "FirewallBlocks" {
		p.Summary = "The firewall on " + nodes[0] + " may block what the cluster needs"
	}
	return p
}
