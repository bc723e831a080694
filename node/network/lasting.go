package network

import (
	"net/netip"
	"slices"
)

// A service of a Compose project declares no ports, because under Docker its name leads to it on all of them. So its Service
// is headless, and has a lasting address besides, which the kernel translates to that of a pod whatever the port.

// AnyPort reports whether the Service leads to its pods on every port.
func (s *Service) AnyPort() bool { return s.Project != "" && len(s.Ports) == 0 && !s.Address.IsValid() }

// WithPort is such a Service as if it had declared one TCP port.
func (s *Service) WithPort(port int32) *Service {
	declared := *s
	declared.Ports, declared.Endpoints = []Port{{Protocol: "TCP", Port: port}}, slices.Clone(s.Endpoints)
	for i := range declared.Endpoints {
		declared.Endpoints[i].Ports = []int32{port}
	}
	return &declared
}

// Behind lists the pods that the lasting address leads to, in order.
//
// Pods that are not ready come last, but they count: such a pod is on a node whose daemon does not answer, and it may well be running.
func (s *Service) Behind() (pods []netip.Addr) {
	for _, fits := range []func(*Endpoint) bool{
		func(e *Endpoint) bool { return e.Ready && !e.Ending && !e.Suspect },
		func(e *Endpoint) bool { return e.Ready },
		func(*Endpoint) bool { return true },
	} {
		for i := range s.Endpoints {
			if e := &s.Endpoints[i]; fits(e) && e.Address.Is4() && !e.Address.IsLoopback() && (!e.Far || e.Routed) {
				pods = append(pods, e.Address)
			}
		}
		if len(pods) > 0 {
			break
		}
	}
	slices.SortFunc(pods, netip.Addr.Compare)
	return slices.Compact(pods)
}
