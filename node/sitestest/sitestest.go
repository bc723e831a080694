// Package sitestest lets the benchmark call a hub with the code that a site uses.
package sitestest

import "holon/node/internal/sites/link"

type (
	// Client calls a hub as one site.
	Client = link.Client
	// Refusal is the error of a call to which the hub said no.
	Refusal = link.Refusal
)
