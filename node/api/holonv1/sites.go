package holonv1

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"strings"
)

const (
	// FleetPath answers GET with a state.Fleet. It takes the right to list Sites.
	FleetPath = Path + "/fleet"
	// FleetConfirmPath takes a POST without a body, by which a person lets a hub that was restored give orders again.
	// It takes the right to update Sites.
	FleetConfirmPath = FleetPath + "/confirm"
	// UplinkCallPath takes a POST without a body. The site then calls its hub at once, and the answer says whether it got through.
	// It takes the right to update Uplinks.
	UplinkCallPath = Path + "/uplink/call"
)

// SiteToken is all that a cluster needs to become a site. It has the site's private key.
type SiteToken struct {
	Site      string   `json:"s"`
	Addresses []string `json:"a"`
	HubKey    string   `json:"h"`
	Seed      []byte   `json:"k"`
}

const siteTokenPrefix = "holon-site-1."

// Text is the token as people pass it on.
func (t *SiteToken) Text() string {
	text, _ := json.Marshal(t) // strings and bytes always encode
	return siteTokenPrefix + base64.RawURLEncoding.EncodeToString(text)
}

// ParseSiteToken passes over spaces and line ends, which mail programs put in.
func ParseSiteToken(text string) (t SiteToken, err error) {
	body, is := strings.CutPrefix(strings.Join(strings.Fields(text), ""), siteTokenPrefix)
	if !is {
		return t, errors.New("this is not a site's token, which begins with " + siteTokenPrefix + "; 'holon site add' on the hub prints one")
	}
	data, err := base64.RawURLEncoding.DecodeString(body)
	if err != nil || json.Unmarshal(data, &t) != nil || len(t.Seed) != 32 {
		return t, errors.New("the token is damaged or cut short; copy all of it")
	}
	return t, nil
}
