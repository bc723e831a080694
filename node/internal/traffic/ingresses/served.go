package ingresses

import (
	"crypto/x509"
	"slices"
	"sync"

	"holon/crdt/state"
	"holon/node/acme"
	"holon/node/api/cache"
)

// Served is a certificate that an Ingress has.
type Served struct {
	Namespace, Ingress, Secret string
	Leaf                       *x509.Certificate
	Renewed                    bool // by holon
}

// servedMemo spares opening the Secrets for each reader.
type servedMemo struct {
	mu    sync.Mutex
	marks ingressMarks
	list  []Served
}

// Certificates lists those of all Ingresses, or the last list while a Secret cannot be opened. Do not change the slice.
func (ic *Controller) Certificates(now *cache.State) []Served {
	m := &ic.served
	m.mu.Lock()
	defer m.mu.Unlock()
	marks := ingressMarksOf(now)
	if marks == m.marks {
		return m.list
	}
	if len(now.List(state.Ingresses, "")) == 0 {
		m.marks, m.list = marks, nil
		return nil
	}
	all, _, err := ic.ingressesIn(now)
	if err != nil {
		return m.list
	}
	wishes := certificateWishes(now, all, ic.cfg.Open)
	m.marks, m.list = marks, nil
	for i := range all {
		for _, c := range all[i].Certificates {
			if leaf := acme.Leaf(c.Chain, c.Key); leaf != nil {
				renewed := slices.ContainsFunc(wishes, func(w acme.Wish) bool { return w.Namespace == all[i].Namespace && w.Secret == c.Secret })
				m.list = append(m.list, Served{all[i].Namespace, all[i].Name, c.Secret, leaf, renewed})
			}
		}
	}
	return m.list
}
