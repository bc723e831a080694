package state

// SwaggerDoc is what `kubectl explain site` says.
func (Site) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "Site is a cluster that reports to this one, and takes releases from it. Its labels put it into waves.",
		"spec":   "Who the site is, and how it differs from the others.",
		"status": "What it has reported, and what it was told. 'holon site ls' also shows when it was last heard.",
	}
}

// SwaggerDoc documents the fields.
func (SiteSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "SiteSpec says who the site is, and how it differs from the others.",
		"key":    "The site's public key, which 'holon site add' and 'holon site token' set. Without one, nobody can speak for the site.",
		"values": "What replaces ${NAME} in the site's releases. A change goes to the site at once, not through the waves.",
		"hold":   "The site gets no orders, and counts for nothing in its waves.",
	}
}

// SwaggerDoc documents the fields.
func (SiteStatus) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "SiteStatus is written by the hub's nodes.",
		"last":   "The last call that brought a new report.",
		"soaked": "For each release, the serial of the last commit with which the site was current for its wave's soak time.",
		"orders": "The last order that each of the hub's nodes has made. The one with the greatest serial holds.",
	}
}

// SwaggerDoc documents the fields.
func (SiteCall) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "SiteCall is a call of a site.",
		"key":     "The key that it used.",
		"cluster": "The ID of the cluster that called. No other may use this key.",
		"digest":  "A digest of the report.",
		"report":  "What the site said. The hub has not checked that it is true.",
	}
}

// SwaggerDoc documents the fields.
func (SiteReport) SwaggerDoc() map[string]string {
	return map[string]string{
		"":             "SiteReport is what a site says about itself.",
		"serial":       "That of the last order that it took.",
		"interval":     "How often it calls.",
		"nodes":        "How many members it has.",
		"nodesInReach": "How many of them the reporting node reaches.",
		"versions":     "The versions of holon that they run.",
		"sources":      "Its GitSources.",
		"apps":         "Its applications, the worst first.",
		"problems":     "Its problems, the worst first.",
		"lastBackup":   "When the application was last backed up for which that is longest ago. Absent if one with data never was.",
		"omitted":      "How many sources, applications and problems did not fit.",
	}
}

// SwaggerDoc documents the fields.
func (SiteSource) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "SiteSource is a GitSource of a site.",
		"name":    "NAMESPACE/NAME.",
		"release": "The release that it takes its commits from, if any.",
		"serial":  "That of the release's commit that the state is about.",
		"commit":  "The commit that it applied last.",
		"state":   "One of current, updating, failed, waiting and held.",
		"message": "Why it is not current.",
	}
}

// SwaggerDoc documents the fields.
func (SiteApp) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "SiteApp has the verdicts of 'holon apps'.",
		"name":     "The application, with its namespace if that has another name.",
		"answers":  "Whether it answers.",
		"survives": "Whether it would survive the loss of any one machine.",
		"backedUp": "Whether its data has a current backup.",
	}
}

// SwaggerDoc documents the fields.
func (SiteProblem) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "SiteProblem is a problem of a site.",
		"severity": "One of critical, warning and notice.",
		"reason":   "One word for it.",
		"summary":  "One line about it.",
	}
}

// SwaggerDoc documents the fields.
func (SiteOrder) SwaggerDoc() map[string]string {
	return map[string]string{
		"":         "SiteOrder is all that a hub wants of one site.",
		"site":     "The site's name.",
		"serial":   "Greater than that of every earlier order.",
		"values":   "The site's values.",
		"releases": "The commit of each release. A release that is not named stays as it is.",
	}
}

// SwaggerDoc is what `kubectl explain uplink` says.
func (Uplink) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "Uplink makes this cluster a site of a hub. There is at most one, named hub, and the Secret kube-system/holon-uplink has its key. Whoever can write it chooses the commits and values of the sources that belong to a release.",
		"spec":   "Where the hub is.",
		"status": "What the hub has ordered.",
	}
}

// SwaggerDoc documents the fields.
func (UplinkSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":          "UplinkSpec says where the hub is, and what it calls this cluster.",
		"site":      "This cluster's name at the hub. It cannot be changed.",
		"addresses": "HOST:PORT of the hub's nodes. Any one will do.",
		"hubKey":    "The hub's public key. It cannot be changed.",
		"interval":  "How often the site calls. From 5s to 1h. Default: 1m.",
	}
}

// SwaggerDoc documents the fields.
func (UplinkStatus) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "UplinkStatus is written by the site's nodes.",
		"orders": "The last order that each node has taken. The one with the greatest serial holds.",
	}
}

// SwaggerDoc is what `kubectl explain release` says.
func (Release) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "Release brings the commits of a repository to the sites of this hub, wave by wave. A site takes part if one of its GitSources names the release. Writing its spec takes the right to get its Secret, and lets one make nodes connect to any address.",
		"spec":   "Which commit goes out, and in what order.",
		"status": "What the repository said. 'holon release ls' shows the waves.",
	}
}

// SwaggerDoc documents the fields.
func (ReleaseSpec) SwaggerDoc() map[string]string {
	return map[string]string{
		"":           "ReleaseSpec says which commit goes out, and in what order.",
		"url":        "The repository, as in a GitSource. The hub only asks it for the branch's head; each site fetches from its own source's URL.",
		"branch":     "Default: the repository's own default branch.",
		"interval":   "How often the repository is asked. From 5s to 24h. Default: 1m.",
		"secretName": "A Secret in kube-system with the credentials, as for a GitSource.",
		"commit":     "A full hash. This commit goes out instead of the branch's head, and the repository is not asked.",
		"prune":      "A commit, by 7 or more digits of its hash, that may prune most of what a site has applied.",
		"sync":       "Any new text here has the repository asked at once.",
		"hold":       "No site gets a commit that it has not taken yet.",
		"waves":      "A site belongs to the first wave that selects it.",
	}
}

// SwaggerDoc documents the fields.
func (Wave) SwaggerDoc() map[string]string {
	return map[string]string{
		"":           "Wave is a group of sites that gets a commit before the next group does.",
		"selector":   "A label selector such as wave=canary. Default: all sites that no earlier wave has.",
		"soak":       "How long a site must be current before it counts for opening the next wave. Up to 720h. Default: 10m.",
		"atOnce":     "How many sites may be updating at a time. Default: all.",
		"maxFailed":  "With more failed sites than this number or percentage, no further site gets the commit. Default: 10%, rounded down.",
		"minCurrent": "The number or percentage of sites that must have soaked for the next wave to open. Default: 50%, and at least one.",
	}
}

// SwaggerDoc documents the fields.
func (ReleaseStatus) SwaggerDoc() map[string]string {
	return map[string]string{
		"":     "ReleaseStatus is written by the hub's nodes.",
		"head": "What the repository said last.",
	}
}

// SwaggerDoc documents the fields.
func (ReleaseHead) SwaggerDoc() map[string]string {
	return map[string]string{
		"":       "ReleaseHead is what a repository said.",
		"spec":   "A digest of url, branch, secretName and sync.",
		"commit": "Where the branch was when the repository last answered.",
		"error":  "Why it does not answer now.",
	}
}

// SwaggerDoc documents the fields.
func (ReleaseCommit) SwaggerDoc() map[string]string {
	return map[string]string{
		"":        "ReleaseCommit is a commit that a hub has approved.",
		"release": "The release's name.",
		"serial":  "Greater than that of every commit that was approved before, also in a rollback.",
		"commit":  "Its hash.",
		"prune":   "It may prune most of what was applied.",
	}
}
