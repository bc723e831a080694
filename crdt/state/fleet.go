package state

import "time"

// Fleet is what a hub knows of its sites. It is worked out for each request, and never stored.
// All texts in the reports are the sites' own, and cannot be trusted.
type Fleet struct {
	Node     string         `json:"answeredBy"`
	Sites    []FleetSite    `json:"sites"`
	Releases []FleetRelease `json:"releases"`
}

// FleetSite is one site.
type FleetSite struct {
	Name    string            `json:"name"`
	Labels  map[string]string `json:"labels,omitempty"`
	State   string            `json:"state"` // SiteCurrent or one of its neighbours
	Message string            `json:"message,omitempty"`
	// LastHeard is absent if no node of the hub has heard the site since they all started.
	LastHeard *time.Time `json:"lastHeard,omitempty"`
	// Report is the last one, which for a silent site may be long out of date. It is absent for a new site.
	Report *SiteReport `json:"report,omitempty"`
	// Ahead says that the site has taken an order that the hub does not know, as after the hub was restored.
	Ahead bool `json:"ahead,omitempty"`
	// Rival is the ID of a second cluster that calls with the site's key.
	Rival string `json:"rival,omitempty"`
}

// FleetRelease is how far a release has come.
type FleetRelease struct {
	Name    string      `json:"name"`
	State   string      `json:"state"` // current, updating, halted, waiting or held
	Message string      `json:"message,omitempty"`
	Error   string      `json:"error,omitempty"` // why the repository cannot be asked
	Waves   []FleetWave `json:"waves"`
}

// FleetWave counts the sites of a wave. Those that are in none of the counts wait for their turn, or are held.
type FleetWave struct {
	Name     string `json:"name"`
	Commit   string `json:"commit,omitempty"` // that is approved for it
	Halted   bool   `json:"halted,omitempty"`
	Sites    int    `json:"sites"`
	Current  int    `json:"current"`
	Updating int    `json:"updating"`
	Failed   int    `json:"failed"` // with those that fell silent soon after they took the commit
	Silent   int    `json:"silent"` // the other silent ones
}
