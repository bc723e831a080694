package problems

import (
	"fmt"
	"slices"
	"time"

	"holon/crdt/state"
	"holon/node/api/view"
)

const (
	// ailingMax is how many sites get a problem of their own. A fault that hits all of them must not bury the rest of the list.
	ailingMax = 20
	// A release that has not moved for so long is worth a look. Waves that soak for longer are rare.
	stalledAfter = 48 * time.Hour
)

var allSites = view.Ref{Kind: "Site", Resource: state.Sites}

// fleet lists what a hub knows to be wrong. Of a silent site it says only that: its last report may be long out of date.
func fleet(in *Input) (list []view.Problem) {
	if in.Fleet == nil {
		return nil
	}
	var silent, ahead, rivalled []string
	var ailing []view.Problem
	for i := range in.Fleet.Sites {
		s := &in.Fleet.Sites[i]
		if s.Ahead {
			ahead = append(ahead, s.Name)
		}
		if s.Rival != "" {
			rivalled = append(rivalled, s.Name)
		}
		if s.State == state.SiteSilent {
			silent = append(silent, s.Name)
		} else if p, is := ofSite(s); is {
			ailing = append(ailing, p)
		}
	}
	slices.SortStableFunc(ailing, func(a, b view.Problem) int { return b.Severity.Rank() - a.Severity.Rank() })
	if len(ailing) > ailingMax {
		ailing = append(ailing[:ailingMax], view.Problem{
			ID: "sites/more", Severity: ailing[ailingMax].Severity, Reason: "SiteAiling", Object: allSites,
			Summary: fmt.Sprintf("%d more sites report problems", len(ailing)-ailingMax), Command: "holon site ls",
		})
	}
	for _, group := range []struct {
		sites                           []string
		id, reason, summary, next, verb string
	}{
		{silent, "silent", "SiteSilent", "The hub does not hear from ", "Check their uplinks. A site goes on without its hub, so its applications may well be answering.", "ls"},
		{
			ahead, "ahead", "HubRestored", "The hub gives no orders to ",
			"They have taken orders that it does not know, as after it was restored. See that the Sites' values and the Releases are up to date, and confirm. " +
				"If it was not restored, give those sites new tokens.", "confirm",
		},
		{rivalled, "rivals", "SiteClaimedTwice", "A second cluster calls with the token of ", "Give each cluster a Site of its own, and the first one a new token.", "ls -o yaml"},
	} {
		if len(group.sites) > 0 {
			list = append(list, view.Problem{
				ID: "sites/" + group.id, Severity: view.Warning, Reason: group.reason, Object: allSites,
				Summary: group.summary + some(group.sites), Next: group.next, Command: "holon site " + group.verb,
			})
		}
	}
	for i := range in.Fleet.Releases {
		list = append(list, in.ofRelease(&in.Fleet.Releases[i])...)
	}
	return append(list, ailing...)
}

// ofSite quotes the worst of what a site says. No word of the site gets into a command.
func ofSite(s *state.FleetSite) (p view.Problem, is bool) {
	p = view.Problem{ID: "sites/" + s.Name + "/ailing", Severity: view.Warning, Reason: "SiteAiling", Object: allSites, Command: "holon site show " + s.Name}
	p.Object.Name = s.Name
	worst := state.SiteProblem{}
	if s.Report != nil && len(s.Report.Problems) > 0 {
		worst = s.Report.Problems[0]
	}
	switch severity := view.Severity(worst.Severity); {
	case severity == view.Critical || severity == view.Warning && s.State != state.SiteFailed:
		p.Severity, p.Summary = severity, "Site "+s.Name+" says: "+quote(worst.Summary)
	case s.State == state.SiteFailed:
		p.Summary, p.Cause = "Site "+s.Name+" cannot run its commit", "It says: "+sentence(quote(s.Message))
	}
	return p, p.Summary != ""
}

func (in *Input) ofRelease(r *state.FleetRelease) (list []view.Problem) {
	add := func(topic string, severity view.Severity, reason, summary, cause, next string) {
		list = append(list, view.Problem{
			ID: "releases/" + r.Name + "/" + topic, Severity: severity, Reason: reason, Object: view.Ref{Kind: "Release", Resource: state.Releases, Name: r.Name},
			Summary: "Release " + r.Name + " " + summary, Cause: sentence(cause), Next: next, Command: "holon release ls",
		})
	}
	if r.Error != "" {
		add("behind", view.Warning, state.GitFetchFailed, "does not follow its repository", r.Error, "Check the URL, the branch and the credentials, and that a node has git.")
	}
	switch r.State {
	case state.ReleaseHalted:
		add("halted", view.Warning, "ReleaseHalted", "is halted", r.Message,
			"Push a commit that mends or reverts it. If the fault is the site's own, go on without it: 'holon site hold NAME'.")
	case state.SiteUpdating, state.SiteWaiting:
		if in.lasted("releases/"+r.Name+"/"+r.Message, stalledAfter) {
			add("stalled", view.Notice, "ReleaseStalled", "has not moved for two days", r.Message, "")
		}
	}
	return list
}
