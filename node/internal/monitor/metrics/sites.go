package metrics

import (
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
)

// fleet has a few series for each site, and no label that a site could choose.
func fleet(s *sheet, f *state.Fleet) {
	if f == nil {
		return
	}
	count := map[string]int{
		state.SiteCurrent: 0, state.SiteUpdating: 0, state.SiteWaiting: 0, state.SiteFailed: 0, state.SiteHeld: 0, state.SiteSilent: 0, state.SiteNew: 0,
	}
	for i := range f.Sites {
		site := &f.Sites[i]
		count[site.State]++
		s.gauge("holon_site_state", "Always 1, with the state of the site.", 1, "site", site.Name, "state", site.State)
		if site.LastHeard != nil {
			s.gauge("holon_site_last_heard_timestamp_seconds", "When the site last called the hub.", float64(site.LastHeard.Unix()), "site", site.Name)
		}
		if site.Report != nil {
			siteReport(s, site.Name, site.Report)
		}
	}
	for name, n := range count {
		s.gauge("holon_sites", "Sites by their state.", float64(n), "state", name)
	}
	for i := range f.Releases {
		r := &f.Releases[i]
		s.gauge("holon_release_halted", "1 if a commit of the release has failed in a wave.", oneIf(r.State == state.ReleaseHalted), "release", r.Name)
	}
}

func siteReport(s *sheet, site string, r *state.SiteReport) {
	down, last := 0, int64(0)
	for _, app := range r.Apps {
		down += int(oneIf(app.Answers == string(holonv1.No)))
	}
	if at, err := time.Parse(time.RFC3339, r.LastBackup); err == nil {
		last = at.Unix()
	}
	s.gauge("holon_site_apps_not_answering", "Applications that did not answer, by the site's last report.", float64(down), "site", site)
	s.gauge("holon_site_last_backup_timestamp_seconds", "The oldest of the last backups of the site's applications; 0 if one has none.", float64(last), "site", site)
}
