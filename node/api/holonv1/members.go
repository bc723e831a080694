package holonv1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"holon/node/api/access"
)

// TokenRequest asks for a join token.
type TokenRequest struct {
	Uses       int   `json:"uses"`
	TTLSeconds int64 `json:"ttlSeconds"`
}

// TokenCreated is a new token with its secret, shown only once.
type TokenCreated struct {
	Token string    `json:"token"`
	Info  TokenInfo `json:"info"`
}

// TokenList is the answer to a list of tokens.
type TokenList struct {
	Items []TokenInfo `json:"items"`
}

// TokenInfo describes a join token without its secret.
type TokenInfo struct {
	ID       string `json:"id"`
	UsesLeft int    `json:"usesLeft"`
	Expires  string `json:"expires"` // a duration on the issuer's monotonic clock, or "unknown here"
	Issuer   string `json:"issuer"`
	Revoked  bool   `json:"revoked,omitempty"`
}

// Progress is one line of the answer to drain and leave: some with Progress, then
// one with Done or Error.
type Progress struct {
	Progress string `json:"progress,omitempty"`
	Done     bool   `json:"done,omitempty"`
	Error    string `json:"error,omitempty"`
}

// MemberEviction says how a membership ends. Gone: only if the node is out of reach. Force: it
// counts no more for a majority at once, though those who are left may be too few to say so.
type MemberEviction struct {
	Gone  bool `json:"gone,omitempty"`
	Force bool `json:"force,omitempty"`
	// HandOver first asks a member in reach for its vote, if the voters have no majority without it, and fails unless it gives that.
	HandOver bool `json:"handOver,omitempty"`
}

// MemberEvicted is the answer to a MemberEviction.
type MemberEvicted struct {
	metav1.Status `json:",inline"`
	// Credentials is missing in the answers of earlier versions, which revoke nothing.
	Credentials *EvictedCredentials `json:"credentials,omitempty"`
}

// EvictedCredentials says what became of the credentials of an evicted member.
type EvictedCredentials struct {
	// Own: the eviction was asked for with a credential that it has revoked.
	Own bool `json:"own,omitempty"`
	// Unknown: the member never listed its kubeconfig, so that ends only with all Unlisted ones.
	Unknown bool `json:"unknown,omitempty"`
	// Earlier: it has run an earlier version, and may have issued credentials that are in no list.
	Earlier bool `json:"earlier,omitempty"`
	// Unlisted: all owners' kubeconfigs from earlier versions that are in no list are revoked.
	Unlisted bool `json:"unlisted,omitempty"`
	// NotUpdated are the remaining members whose own kubeconfigs are in no list.
	NotUpdated []string `json:"notUpdated,omitempty"`
	// Issued are the credentials that it issued to others. They stay valid.
	Issued access.Ledger `json:"issued,omitempty"`
}

// LinkRequest asks for a link to the console of a node; without a name, of the one that is asked.
type LinkRequest struct {
	Node       string `json:"node,omitempty"`
	TTLSeconds int32  `json:"ttlSeconds,omitempty"`
}

// Link opens one session in the console, with the rights of the user who asked for it.
type Link struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}
