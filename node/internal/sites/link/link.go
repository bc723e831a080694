// Package link is the wire between a site and its hub: one HTTPS request to a connection, between two pinned keys.
// Nothing stays open between calls, so NATs have nothing to forget and the hub keeps nothing for a site that is not calling.
// docs/internals/formats.md has the format.
package link

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"holon/crdt/state"
)

const (
	protocol   = "http/1.1"
	pathPrefix = "/v1/sites/" // and the site's name
	signedAs   = "holon-order/1\x00"

	callBytesMax  = state.SiteReportBytesMax + 256
	orderBytesMax = 256 << 10

	// stallTimeout ends a call in which nothing has moved for so long. There is no limit on its whole time.
	stallTimeout = 30 * time.Second
	dialTimeout  = 10 * time.Second
)

// Call is what a site sends. It leaves Report out while it believes that the hub has it.
type Call struct {
	Cluster string          `json:"cluster"`
	Digest  string          `json:"digest"`
	Report  json.RawMessage `json:"report,omitempty"`
	Insist  bool            `json:"insist,omitempty"` // see ErrCutOff
}

// Digest is that of an encoded report.
func Digest(report []byte) string {
	sum := sha256.Sum256(report)
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// signed is an order as it travels.
type signed struct {
	Order     []byte `json:"order"`
	Signature []byte `json:"signature"`
}

func sign(key ed25519.PrivateKey, order *state.SiteOrder) *signed {
	text, _ := json.Marshal(order) // plain data always encodes
	return &signed{text, ed25519.Sign(key, append([]byte(signedAs), text...))}
}

// openOrder returns the order in an answer if the hub has signed it for this site.
func openOrder(answer []byte, hub ed25519.PublicKey, site string) (*state.SiteOrder, error) {
	var s signed
	if json.Unmarshal(answer, &s) != nil || !ed25519.Verify(hub, append([]byte(signedAs), s.Order...), s.Signature) {
		return nil, errors.New("the order does not have the hub's signature")
	}
	order := new(state.SiteOrder)
	if err := json.Unmarshal(s.Order, order); err != nil {
		return nil, fmt.Errorf("the order cannot be read: %w", err)
	}
	if order.Site != site {
		return nil, errors.New("the order is for another site")
	}
	return order, nil
}

// Refusal is an answer of the hub that is neither an order nor "unchanged".
type Refusal struct {
	Code int // of HTTP
	Text string
}

func (r *Refusal) Error() string { return r.Text }

// ErrCutOff is the answer of a node that does not reach most of its hub. It may not know of a new order or a halt, and the other
// nodes would take the site for silent. So the site tries the other addresses first, and insists only if none of them answers.
var ErrCutOff = &Refusal{http.StatusMisdirectedRequest, "this node does not reach most of the hub's nodes"}

// patient gives each read and write stallTimeout anew.
type patient struct{ net.Conn }

// pieceBytes is written under one deadline, so that a slow link is not taken for a dead one.
const pieceBytes = 1 << 10

func (c patient) extend() error { return c.SetDeadline(time.Now().Add(stallTimeout)) }

func (c patient) Read(p []byte) (int, error) {
	if err := c.extend(); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c patient) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		n := 0
		if err = c.extend(); err == nil {
			n, err = c.Conn.Write(p[written:min(written+pieceBytes, len(p))])
		}
		written += n
	}
	return written, err
}
