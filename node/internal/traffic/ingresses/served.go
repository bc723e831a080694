package ingresses

import (
	"crypto/x509"
	"slices"
	"sync"

	"holon/crdt/state"
	"holon/node/acme"
	"holon/node/api/cache"
	"holon/node/ingress"
	"holon/node/network"
)

// Served is a certificate that an Ingress has.
type Served struct {
	Namespace, Ingress, Secret string
	Leaf                       *x509.Certificate
	Renewed                    bool // by holon
}

// Survey is how the Ingresses of the cluster stand. Every node comes to the same.
type Survey struct {
	Ingresses    []network.Ingress // without their certificates
	Problems     []ingress.Problem
	Wishes       []acme.Wish
	Certificates []Served
}

// servedMemo spares opening the Secrets for each reader.
type servedMemo struct {
	mu     sync.Mutex
	marks  ingressMarks
	survey Survey
}

// Survey returns that of a state, or the last one while a Secret cannot be opened. Do not change its slices.
func (ic *Controller) Survey(now *cache.State) Survey {
	m := &ic.served
	m.mu.Lock()
	defer m.mu.Unlock()
	marks := ingressMarksOf(now)
	if marks == m.marks {
		return m.survey
	}
	if len(now.List(state.Ingresses, "")) == 0 {
		m.marks, m.survey = marks, Survey{}
		return m.survey
	}
	all, problems, err := ic.ingressesIn(now)
	if err != nil {
		return m.survey
	}
	s := Survey{Ingresses: all, Problems: problems, Wishes: certificateWishes(now, all, ic.cfg.Open)}
	for i := range all {
		for _, c := range all[i].Certificates {
			if leaf := acme.Leaf(c.Chain, c.Key); leaf != nil {
				renewed := slices.ContainsFunc(s.Wishes, func(w acme.Wish) bool { return w.Namespace == all[i].Namespace && w.Secret == c.Secret })
				s.Certificates = append(s.Certificates, Served{all[i].Namespace, all[i].Name, c.Secret, leaf, renewed})
			}
		}
		all[i].Certificates = nil
	}
	m.marks, m.survey = marks, s
	return s
}
