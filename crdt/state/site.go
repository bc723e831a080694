package state

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// What a hub and a site keep in kube-system.
const (
	// HubRecord names both the Secret with the hub's key and the ConfigMap with what it has approved.
	HubRecord = "holon-hub"
	// UplinkSecret has the site's key.
	UplinkSecret = "holon-uplink"

	// The keys of those Secrets. Only the hub's has a port, and the addresses that go into tokens.
	LinkSeed     = "seed"
	HubPort      = "port"
	HubAddresses = "addresses"
)

// Defaults and bounds of the link between a site and its hub.
const (
	UplinkName            = "hub" // of the one Uplink
	DefaultHubPort        = 6445
	HubAddressesMax       = 8
	DefaultUplinkInterval = time.Minute
	UplinkIntervalMin     = 5 * time.Second
	UplinkIntervalMax     = time.Hour
)

// LinkKeyText is how a hub's or a site's public key is written in a spec.
func LinkKeyText(key ed25519.PublicKey) string { return base64.StdEncoding.EncodeToString(key) }

// ParseLinkKey is the reverse of LinkKeyText.
func ParseLinkKey(text string) (ed25519.PublicKey, error) {
	key, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil || len(key) != ed25519.PublicKeySize {
		return nil, errors.New("must be an Ed25519 public key in base64")
	}
	return key, nil
}

// Site is a cluster that reports to this one.
type Site struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              SiteSpec   `json:"spec"`
	Status            SiteStatus `json:"status,omitzero"`
}

// SiteSpec says who the site is, and how it differs from the others.
type SiteSpec struct {
	Key    string            `json:"key,omitempty"`
	Values map[string]string `json:"values,omitempty"`
	Hold   bool              `json:"hold,omitempty"`
}

// SiteStatus is what the hub's nodes keep about a site. When it was last heard is only in their memory.
type SiteStatus struct {
	Last   SiteCall         `json:"last,omitzero"`
	Soaked map[string]int64 `json:"soaked,omitempty"`
	Orders SiteOrders       `json:"orders,omitempty"`
}

// SiteCall is the last call of a site that brought a new report.
type SiteCall struct {
	Key     string     `json:"key"`
	Cluster string     `json:"cluster"`
	Digest  string     `json:"digest"`
	Report  SiteReport `json:"report"`
}

// Cluster is the ID of the cluster that has used the site's present key; empty: none has.
func (s *Site) Cluster() string {
	if s.Status.Last.Key != s.Spec.Key {
		return ""
	}
	return s.Status.Last.Cluster
}

// SiteOrder is all that a hub wants of one site.
type SiteOrder struct {
	Site     string            `json:"site"`
	Serial   int64             `json:"serial"`
	Values   map[string]string `json:"values,omitempty"`
	Releases []ReleaseCommit   `json:"releases,omitempty"`
}

// Release is what the order says about a release; zero if that is nothing.
func (o *SiteOrder) Release(name string) ReleaseCommit {
	if i := slices.IndexFunc(o.Releases, func(c ReleaseCommit) bool { return c.Release == name }); i >= 0 {
		return o.Releases[i]
	}
	return ReleaseCommit{}
}

// SiteOrders has the last order that each node has stored. With a register for each, a late write cannot hide a newer order.
type SiteOrders map[string]SiteOrder

// Newest is the order with the greatest serial; zero if there is none.
func (all SiteOrders) Newest() (newest SiteOrder) {
	for _, node := range slices.Sorted(maps.Keys(all)) {
		if all[node].Serial > newest.Serial {
			newest = all[node]
		}
	}
	return newest
}

// Uplink makes this cluster a site of a hub.
type Uplink struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              UplinkSpec   `json:"spec"`
	Status            UplinkStatus `json:"status,omitzero"`
}

// UplinkSpec says where the hub is, and what it calls this cluster.
type UplinkSpec struct {
	Site      string   `json:"site"`
	Addresses []string `json:"addresses"`
	HubKey    string   `json:"hubKey"`
	Interval  string   `json:"interval,omitempty"`
}

// Period is Interval. One that is missing or out of bounds is the default.
func (s *UplinkSpec) Period() time.Duration {
	return periodWithin(s.Interval, UplinkIntervalMin, UplinkIntervalMax, DefaultUplinkInterval)
}

func periodWithin(text string, least, most, usual time.Duration) time.Duration {
	if d, err := time.ParseDuration(text); err == nil && d >= least && d <= most {
		return d
	}
	return usual
}

// UplinkStatus has the orders that the site has taken.
type UplinkStatus struct {
	Orders SiteOrders `json:"orders,omitempty"`
}

// DeepCopyObject implements runtime.Object.
func (s *Site) DeepCopyObject() runtime.Object {
	out := &Site{TypeMeta: s.TypeMeta, Spec: copyOf(s.Spec), Status: copyOf(s.Status)}
	s.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	return out
}

// DeepCopyObject implements runtime.Object.
func (u *Uplink) DeepCopyObject() runtime.Object {
	out := &Uplink{TypeMeta: u.TypeMeta, Spec: copyOf(u.Spec), Status: copyOf(u.Status)}
	u.ObjectMeta.DeepCopyInto(&out.ObjectMeta)
	return out
}

// copyOf copies plain data by way of JSON, so that a new field cannot be forgotten.
func copyOf[T any](v T) (out T) {
	text, err := json.Marshal(v)
	if err = errors.Join(err, json.Unmarshal(text, &out)); err != nil {
		panic(fmt.Sprintf("state: a %T does not encode: %v", v, err))
	}
	return out
}
