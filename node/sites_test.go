package node

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/internal/sites/link"
	"holon/node/internal/sites/link/linktest"
)

const (
	sitesPath    = holonv1.Path + "/sites"
	tillRelease  = holonv1.Path + "/releases/till"
	tillSource   = holonv1.Path + "/namespaces/default/gitsources/till"
	systemSecret = "/api/v1/namespaces/kube-system/secrets"
)

var hubSeed, shopSeed, otherSeed = [32]byte{1}, [32]byte{2}, [32]byte{3}

func linkKey(seed [32]byte) ed25519.PublicKey {
	return ed25519.NewKeyFromSeed(seed[:]).Public().(ed25519.PublicKey)
}

func hash(digit string) string { return strings.Repeat(digit, 40) }

// fleet is a hub and the site shop, of three nodes each. No node has git, so the shop's source gets orders and never applies them.
type fleet struct {
	hub, shop threeNodes
	wire      *linktest.Wire
}

func withFleet(t *testing.T, play func(fleet)) {
	t.Setenv("PATH", "")
	synctest.Test(t, func(t *testing.T) {
		f := fleet{wire: linktest.NewWire()}
		for _, s := range []*threeNodes{&f.hub, &f.shop} {
			s.cluster = newClusterOf(t, 3, func(m *member) {
				m.configure = func(cfg *Config) {
					cfg.Dial = f.wire.Dial
					cfg.Listen = func(port string) (net.Listener, error) {
						return f.wire.Listen("127.0.0." + m.id.Name[1:] + ":" + port), nil
					}
				}
			})
			defer s.close()
			for _, m := range s.nodes {
				client, stop := m.runAPI()
				defer stop()
				s.api = append(s.api, client)
			}
		}
		secret := func(name string, seed [32]byte) string {
			return fmt.Sprintf(`{"metadata": {"name": %q}, "data": {"seed": %q}}`, name, base64.StdEncoding.EncodeToString(seed[:]))
		}
		hub, shop := f.hub.api[0], f.shop.api[0]
		hub.want(http.StatusCreated, "POST "+systemSecret, secret(state.HubRecord, hubSeed))
		f.add("shop", shopSeed)
		hub.want(http.StatusCreated, "POST "+holonv1.Path+"/releases", `{"metadata": {"name": "till"}, "spec": {"commit": "`+hash("1")+`", "waves": [{}]}}`)
		shop.want(http.StatusCreated, "POST "+systemSecret, secret(state.UplinkSecret, shopSeed))
		shop.want(http.StatusCreated, "POST "+holonv1.Path+"/uplinks", fmt.Sprintf(
			`{"metadata": {"name": "hub"}, "spec": {"site": "shop", "addresses": ["127.0.0.1:6445", "127.0.0.2:6445", "127.0.0.3:6445"], "hubKey": %q}}`, state.LinkKeyText(linkKey(hubSeed))))
		f.follow()
		time.Sleep(150 * time.Second)
		f.shop.api[2].shows(tillSource, hash("1"), `"values":{"NAME":"shop"}`)
		play(f)
	})
}

func (f fleet) add(site string, seed [32]byte) {
	f.hub.api[0].want(http.StatusCreated, "POST "+sitesPath,
		fmt.Sprintf(`{"metadata": {"name": %q}, "spec": {"key": %q, "values": {"NAME": %[1]q}}}`, site, state.LinkKeyText(linkKey(seed))))
}

func (f fleet) follow() {
	f.shop.api[1].want(http.StatusCreated, "POST "+strings.TrimSuffix(tillSource, "/till"),
		`{"metadata": {"name": "till"}, "spec": {"url": "https://git.example/till", "serviceAccountName": "default", "release": "till"}}`)
}

// call is that of anybody with a key. It returns the hub's refusal as a code.
func (f fleet) call(site string, seed [32]byte, cluster, report string) (*state.SiteOrder, int) {
	client := link.Client{Site: site, Seed: seed, Hub: linkKey(hubSeed), Dial: f.wire.Dial}
	order, err := client.Call(f.hub.t.Context(), "127.0.0.2:6445", cluster, []byte(report), true)
	if refusal, is := errors.AsType[*link.Refusal](err); is {
		return nil, refusal.Code
	}
	must(f.hub.t, err)
	return order, http.StatusOK
}

func (f fleet) disks() (all []map[string][]byte) {
	for _, m := range slices.Concat(f.hub.nodes, f.shop.nodes) {
		m.disk.mu.Lock()
		all = append(all, maps.Clone(m.disk.pairs))
		m.disk.mu.Unlock()
	}
	return all
}

func TestACalmOrSilentSiteCostsNoWrite(t *testing.T) {
	withFleet(t, func(f fleet) {
		time.Sleep(time.Minute)
		before := f.disks()
		time.Sleep(3 * time.Minute)
		for _, api := range f.hub.api { // of which only one is called
			api.shows(holonv1.FleetPath, `"state":"updating"`, `"nodesInReach":3`, `"lastHeard"`)
		}
		f.hub.api[1].shows(problemsPath, "Site shop says: The cluster does not follow the repository till")
		f.wire.Cut(true)
		time.Sleep(4 * time.Minute)
		f.hub.api[1].shows(problemsPath, "The hub does not hear from shop")
		f.hub.api[1].says(http.StatusOK, "!Site shop says", "GET "+problemsPath, "")
		for i, after := range f.disks() {
			for key, value := range after {
				// A site that falls silent before it has soaked its commit halts its wave, which is in the ledger.
				if strings.HasPrefix(key, "r/") && string(before[i][key]) != string(value) && !strings.Contains(key, state.HubRecord) {
					t.Errorf("node %d of 6 has written %q", i+1, key)
				}
			}
		}
	})
}

func TestASiteGoesOnWithoutItsHubOrItsFirstNode(t *testing.T) {
	withFleet(t, func(f fleet) {
		f.wire.Cut(true)
		f.shop.cutOff(0)
		f.hub.cutOff(0)
		time.Sleep(10 * time.Second)
		f.shop.api[1].want(http.StatusOK, "DELETE "+tillSource, "")
		f.follow()
		f.hub.api[1].patch(tillRelease, `{"spec": {"commit": "`+hash("2")+`"}}`)
		time.Sleep(90 * time.Second)
		f.shop.api[2].shows(tillSource, hash("1"))

		f.wire.Cut(false)
		time.Sleep(3 * time.Minute)
		f.shop.api[2].shows(tillSource, hash("2"))
	})
}

func TestASiteLeavesANodeThatIsCutOffFromItsHub(t *testing.T) {
	withFleet(t, func(f fleet) {
		f.shop.api[0].patch(holonv1.Path+"/uplinks/hub", `{"spec": {"addresses": ["127.0.0.1:6445", "127.0.0.2:6445"]}}`)
		f.wire.Refuse("127.0.0.2:6445", true)
		f.shop.api[0].want(http.StatusOK, "POST "+holonv1.UplinkCallPath, "") // so that it has settled on the first node
		f.wire.Refuse("127.0.0.2:6445", false)

		f.hub.cutOff(0)
		f.hub.api[1].patch(tillRelease, `{"spec": {"commit": "`+hash("2")+`"}}`)
		time.Sleep(3 * time.Minute)
		f.shop.api[2].shows(tillSource, hash("2"))
	})
}

func TestAHubWithoutAMajorityServesOnlyWhatWasApproved(t *testing.T) {
	withFleet(t, func(f fleet) {
		f.hub.api[0].patch(sitesPath+"/shop", `{"spec": {"values": {"NAME": "approved"}}}`)
		f.wire.Cut(true)
		time.Sleep(6 * time.Second)
		f.hub.cutOff(0)
		f.hub.cutOff(1)
		f.wire.Cut(false)
		for _, api := range f.hub.api {
			api.patch(tillRelease, `{"spec": {"commit": "`+hash("2")+`"}}`)
			api.patch(sitesPath+"/shop", `{"spec": {"values": {"NAME": "later"}}}`)
		}
		time.Sleep(3 * time.Minute)
		f.shop.api[2].shows(tillSource, hash("1"), `"values":{"NAME":"approved"}`)
	})
}

func TestAStolenSiteReachesNoOtherAndCanBeShutOut(t *testing.T) {
	withFleet(t, func(f fleet) {
		f.add("stolen", otherSeed)
		time.Sleep(6 * time.Second)
		want := func(what string, code int, site string, seed [32]byte, cluster string) {
			if order, got := f.call(site, seed, cluster, `{"nodes":66}`); got != code || order != nil && order.Values["NAME"] != site {
				t.Errorf("%s: %d with %+v, want %d", what, got, order, code)
			}
		}
		want("as another site", http.StatusForbidden, "shop", otherSeed, testCluster)
		want("as no site", http.StatusForbidden, "nobody", otherSeed, testCluster)
		want("as itself", http.StatusOK, "stolen", otherSeed, "first")
		want("from a second cluster", http.StatusConflict, "stolen", otherSeed, "second")
		for name, report := range map[string]func(int) string{
			"reports": func(i int) string { time.Sleep(2 * time.Second); return fmt.Sprintf(`{"nodes":%d}`, i) },
			"calls":   func(int) string { return `{"nodes":66}` },
		} {
			time.Sleep(30 * time.Second)
			refused := 0
			for i := range 50 {
				if _, code := f.call("stolen", otherSeed, "first", report(i)); code == http.StatusTooManyRequests {
					refused++
				}
			}
			if refused < 5 {
				t.Errorf("only %d of 50 %s were refused", refused, name)
			}
		}
		f.shop.api[1].want(http.StatusOK, "POST "+holonv1.UplinkCallPath, "")
		f.hub.api[2].shows(sitesPath+"/shop", `"nodes":3`)
		f.hub.api[2].shows(problemsPath, "A second cluster calls with the token of stolen")
		for _, request := range []string{"GET " + holonv1.FleetPath, "POST " + holonv1.FleetConfirmPath, "POST " + holonv1.UplinkCallPath} {
			f.hub.api[2].want(http.StatusForbidden, request, "", "Impersonate-User: ann")
		}

		f.hub.api[0].patch(sitesPath+"/stolen", `{"spec": {"key": null}}`)
		want("without its key", http.StatusForbidden, "stolen", otherSeed, "first")
		f.hub.api[0].want(http.StatusOK, "DELETE "+tillRelease, "")
		f.hub.api[0].want(http.StatusOK, "DELETE "+sitesPath+"/shop", "")
		time.Sleep(90 * time.Second)
		f.shop.api[2].shows(problemsPath, "the hub has no such site")
		f.shop.api[2].shows(tillSource, hash("1"), `"values":{"NAME":"shop"}`)
	})
}

func TestAHubThatLostItsOrdersWaitsForAConfirmation(t *testing.T) {
	withFleet(t, func(f fleet) {
		hub := f.hub.api[0]
		hub.says(http.StatusConflict, "nothing to confirm", "POST "+holonv1.FleetConfirmPath, "")
		hub.want(http.StatusOK, "DELETE "+sitesPath+"/shop", "")
		hub.want(http.StatusOK, "DELETE /api/v1/namespaces/kube-system/configmaps/"+state.HubRecord, "")
		hub.patch(tillRelease, `{"spec": {"commit": "`+hash("2")+`"}}`)
		f.add("shop", shopSeed)
		time.Sleep(150 * time.Second)
		f.shop.api[2].shows(tillSource, hash("1"))
		hub.shows(problemsPath, "The hub gives no orders to shop")

		f.hub.api[2].want(http.StatusOK, "POST "+holonv1.FleetConfirmPath, "")
		time.Sleep(80 * time.Second)
		f.shop.api[2].shows(tillSource, hash("2"))
	})
}

func TestAFullDiskHoldsUpNoRelease(t *testing.T) {
	withFleet(t, func(f fleet) {
		for _, s := range []threeNodes{f.hub, f.shop} {
			s.nodes[0].disk.breakWith(syscall.ENOSPC)
			defer s.nodes[0].disk.breakWith(nil)
			s.api[1].want(http.StatusCreated, "POST "+inDefault+"configmaps", `{"metadata": {"generateName": "any-"}}`) // so that it notices
		}
		f.hub.api[1].patch(tillRelease, `{"spec": {"commit": "`+hash("2")+`"}}`)
		time.Sleep(3 * time.Minute)
		f.shop.api[2].shows(tillSource, hash("2"))
	})
}
