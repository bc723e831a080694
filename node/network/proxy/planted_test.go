package proxy

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"testing"

	"holon/node/network"
	"holon/node/network/networktest"
)

// planted are faults in what a data path makes of an update. The suite catches each.
var planted = map[string]func(*network.Update){
	"not ready is ready": func(u *network.Update) {
		eachEndpoint(u, func(e *network.Endpoint) { e.Ready = true })
	},
	"what ends is gone": func(u *network.Update) {
		eachEndpoint(u, func(e *network.Endpoint) { e.Ending = false })
	},
	"one pod has all": func(u *network.Update) {
		for i := range u.Services {
			u.Services[i].Endpoints = u.Services[i].Endpoints[:min(1, len(u.Services[i].Endpoints))]
		}
	},
	"a client goes anywhere": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.Affinity = 0 })
	},
	"clients are forgotten": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.Affinity = min(s.Affinity, 1) })
	},
	"an address leads to all nodes": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.InternalLocal = false })
	},
	"a node port leads to all nodes": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.ExternalLocal = false })
	},
	"every source is served": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.Sources = nil })
	},
	"near is as good as far": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.Prefer = network.Elsewhere })
	},
	"a zone is as good as a node": func(u *network.Update) {
		eachService(u, func(s *network.Service) { s.Prefer = min(s.Prefer, network.SameZone) })
	},
	"gone is still there":    func(u *network.Update) { u.Services = without(u.Services) },
	"whole is only a change": func(u *network.Update) { u.Whole = false },
}

func eachService(u *network.Update, change func(*network.Service)) {
	for i := range u.Services {
		change(&u.Services[i])
	}
}

func eachEndpoint(u *network.Update, change func(*network.Endpoint)) {
	for i := range u.Services {
		for j := range u.Services[i].Endpoints {
			change(&u.Services[i].Endpoints[j])
		}
	}
}

func without(all []network.Service) (there []network.Service) {
	for _, s := range all {
		if !s.Gone {
			there = append(there, s)
		}
	}
	return there
}

type broken struct {
	*Proxy
	bug func(*network.Update)
}

func (b broken) Apply(ctx context.Context, u network.Update) ([]network.Problem, error) {
	b.bug(&u)
	return b.Proxy.Apply(ctx, u)
}

const plantedEnv = "HOLON_PLANTED_BUG"

// TestPlanted runs the suite in a process of its own for each bug, where it has to fail.
func TestPlanted(t *testing.T) {
	if name := os.Getenv(plantedEnv); name != "" {
		networktest.Run(t, func(t *testing.T) network.Network {
			p := New(nil, slog.New(slog.DiscardHandler))
			t.Cleanup(p.Close)
			return broken{p, planted[name]}
		})
		return
	}
	for name := range planted {
		t.Run(name, func(t *testing.T) {
			c := exec.Command(os.Args[0], "-test.run", "^TestPlanted$")
			c.Env = append(os.Environ(), plantedEnv+"="+name)
			if out, err := c.CombinedOutput(); err == nil {
				t.Errorf("the suite does not notice:\n%s", out)
			}
		})
	}
}
