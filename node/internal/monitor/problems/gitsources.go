package problems

import (
	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/view"
	"holon/node/internal/shell/object"
)

var gitSteps = map[string]string{
	state.GitMissing:     "Install git, and for SSH its client, on at least one node.",
	state.GitFetchFailed: "Check the URL, the branch and the credentials. What was applied goes on running.",
	state.GitOlderCommit: "If the branch was reset on purpose, rewind to it. Otherwise the nodes see a stale mirror.",
	state.GitReadFailed:  "Push a commit that mends it, or give the source the values that it lacks. Nothing of this one was applied.",
	state.GitApplyFailed: "Push a commit that mends it, or give the ServiceAccount the right that it lacks. Nothing is pruned meanwhile.",
	state.GitNoMajority:  "Bring the missing nodes back, or evict those that are gone for good.",
	state.GitPruneWaits:  "If that is meant, let the commit through. Otherwise push one that brings them back. Nothing of this one was applied.",
}

func gitSources(in *Input) (list []view.Problem) {
	for _, o := range in.Cache.List(state.GitSources, "") {
		typed, err := object.Typed[state.GitSource]([]cache.Object{o})
		if err != nil {
			continue // the node's log says so
		}
		s := typed[0].Summary()
		if !s.Failed {
			continue
		}
		p := view.Problem{
			ID: "gitsource/" + o.Namespace + "/" + o.Name + "/behind", Severity: view.Warning, Reason: s.State,
			Object:  view.Ref{Kind: "GitSource", Resource: state.GitSources, Namespace: o.Namespace, Name: o.Name},
			Summary: "The cluster does not follow the repository " + o.Name, Cause: s.Node + ": " + s.Message, Next: gitSteps[s.State],
			Command: "holon follow sync " + o.Name + " -n " + o.Namespace,
		}
		if commit := s.Run.Commit.Short(); s.State == state.GitApplyFailed {
			p.Summary = "Commit " + commit + " of the repository " + o.Name + " is only partly applied"
		} else if commit != "" {
			p.Summary += ", and stays at commit " + commit
		}
		if s.State == state.GitOlderCommit {
			p.Command += " --rewind"
		}
		if s.State == state.GitPruneWaits {
			p.Command += " --prune " + s.Waiting
		}
		list = append(list, p)
	}
	return list
}
