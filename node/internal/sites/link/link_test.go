package link

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holon/crdt/state"
	"holon/node/internal/sites/link/linktest"
)

const hubAddress = "127.0.0.1:1" // for which no proxy of the environment counts

var hubSeed, siteSeed = [32]byte{1}, [32]byte{2}

func keyOf(seed [32]byte) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(seed[:]) }

func publicOf(seed [32]byte) ed25519.PublicKey { return keyOf(seed).Public().(ed25519.PublicKey) }

// oneSite is a hub that knows the site shop, and always has an order.
type oneSite struct {
	order   state.SiteOrder
	reports []*state.SiteReport
}

func (h *oneSite) Admit(site string, key ed25519.PublicKey) (func(), error) {
	if site != "shop" || !key.Equal(publicOf(siteSeed)) {
		return nil, &Refusal{http.StatusForbidden, "who\x1b[2J are you"}
	}
	return func() {}, nil
}

func (h *oneSite) Answer(_ context.Context, _ string, _ ed25519.PublicKey, _ *Call, report *state.SiteReport) (*state.SiteOrder, error) {
	if h.reports = append(h.reports, report); report == nil {
		return nil, &Refusal{http.StatusPreconditionRequired, ""}
	}
	return &h.order, nil
}

func withHub(t *testing.T, play func(*testing.T, *oneSite, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		wire, hub := linktest.NewWire(), &oneSite{order: state.SiteOrder{Site: "shop", Serial: 7}}
		go Serve(t.Context(), wire.Listen(hubAddress), hubSeed, hub)
		play(t, hub, &Client{Site: "shop", Seed: siteSeed, Hub: publicOf(hubSeed), Dial: wire.Dial})
	})
}

func TestAReportIsSentOnlyWhenItIsLacking(t *testing.T) {
	withHub(t, func(t *testing.T, hub *oneSite, c *Client) {
		order, err := c.Call(t.Context(), hubAddress, "c1", []byte(`{"nodes":3,"fromANewerSite":1}`), false)
		if err != nil || order.Serial != 7 || len(hub.reports) != 2 || hub.reports[0] != nil || hub.reports[1].Nodes != 3 {
			t.Errorf("%+v, %v; the hub got %+v", order, err, hub.reports)
		}
	})
}

func TestBadReportsAreRefused(t *testing.T) {
	problem := func(summary string) string {
		text, _ := json.Marshal(state.SiteReport{Problems: []state.SiteProblem{{Summary: summary}}})
		return string(text)
	}
	for name, c := range map[string]struct {
		report string
		code   int
	}{
		"a byte too large":  {`{"x":"` + strings.Repeat("a", state.SiteReportBytesMax-7) + `"}`, 413},
		"far too large":     {`{"x":"` + strings.Repeat("a", 50_000) + `"}`, 413},
		"no object":         {`[]`, 400},
		"another type":      {`{"nodes":"3"}`, 400},
		"negative":          {`{"serial":-1}`, 400},
		"a long list":       {`{"apps":[{}` + strings.Repeat(",{}", state.SiteAppsMax) + `]}`, 400},
		"a sentence a word": {`{"sources":[{"state":"rm -rf"}]}`, 400},
		"no time":           {`{"lastBackup":"today"}`, 400},
		"an escape":         {problem("\x1b[2J"), 400},
		"two lines":         {problem("a\nb"), 400},
		"reversed":          {problem("\u202eabc"), 400},
		"a long text":       {problem(strings.Repeat("a", state.SiteTextMax+1)), 400},
	} {
		t.Run(name, func(t *testing.T) {
			withHub(t, func(t *testing.T, hub *oneSite, client *Client) {
				_, err := client.Call(t.Context(), hubAddress, "c1", []byte(c.report), true)
				if refusal, is := errors.AsType[*Refusal](err); !is || refusal.Code != c.code || len(hub.reports) > 0 {
					t.Errorf("%v, want %d; the hub got %d reports", err, c.code, len(hub.reports))
				}
			})
		})
	}
}

func TestBothSidesProveTheirKeys(t *testing.T) {
	withHub(t, func(t *testing.T, hub *oneSite, c *Client) {
		stranger, misled := *c, *c
		stranger.Seed, misled.Hub = [32]byte{3}, publicOf([32]byte{3})
		if _, err := stranger.Call(t.Context(), hubAddress, "c1", []byte("{}"), true); err == nil || err.Error() != "who [2J are you" {
			t.Errorf("a stranger: %q", err)
		}
		if _, err := misled.Call(t.Context(), hubAddress, "c1", []byte("{}"), true); !errors.Is(err, errNotTheHub) {
			t.Errorf("another hub: %v", err)
		}
		if len(hub.reports) > 0 {
			t.Errorf("the hub got %d reports", len(hub.reports))
		}
	})
}

func TestOnlyTheHubsOrderForThisSiteOpens(t *testing.T) {
	order := &state.SiteOrder{Site: "shop", Serial: 7}
	changed := sign(keyOf(hubSeed), order)
	changed.Order = []byte(strings.Replace(string(changed.Order), "7", "8", 1))
	for name, answer := range map[string]*signed{
		"changed": changed, "of another hub": sign(keyOf(siteSeed), order), "unsigned": {Order: changed.Order},
		"for another site": sign(keyOf(hubSeed), &state.SiteOrder{Site: "other", Serial: 7}),
	} {
		if got, err := openOrder(encoded(answer), publicOf(hubSeed), "shop"); err == nil {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// slow moves 200 bytes a second each way, until it has written stopAt.
type slow struct {
	net.Conn
	written, stopAt int
}

func (c *slow) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 200)])
	time.Sleep(time.Second)
	return n, err
}

func (c *slow) Write(p []byte) (int, error) {
	for at := 0; at < len(p) && c.written < c.stopAt; at += 200 {
		time.Sleep(time.Second)
		n, err := c.Conn.Write(p[at:min(at+200, len(p))])
		if c.written += n; err != nil {
			return at, err
		}
	}
	return len(p), nil
}

func TestACallEndsOnlyWhenNothingMoves(t *testing.T) {
	for stopAt, arrives := range map[int]bool{1 << 20: true, 4000: false} {
		withHub(t, func(t *testing.T, hub *oneSite, c *Client) {
			hub.order.Values = map[string]string{"A": strings.Repeat("a", 8000)}
			dial := c.Dial
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := dial(ctx, network, address)
				return &slow{Conn: conn, stopAt: stopAt}, err
			}
			order, err := c.Call(t.Context(), hubAddress, "c1", []byte(`{"x":"`+strings.Repeat("a", 8000)+`"}`), true)
			if (order != nil) != arrives {
				t.Errorf("a link that stops after %d bytes: %v", stopAt, err)
			}
			time.Sleep(time.Minute) // for the last read to end
		})
	}
}
