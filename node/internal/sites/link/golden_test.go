package link

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/testnet/golden"
)

var commit = strings.Repeat("c", 40)

func encoded(v any) []byte {
	text, _ := json.Marshal(v)
	return text
}

func sampleCall() []byte {
	report := encoded(state.SiteReport{
		Serial: 7, Interval: "1m0s", Nodes: 3, NodesInReach: 2, Versions: []string{"0.4.0"}, LastBackup: "2026-01-02T03:04:05Z", Omitted: 1,
		Sources:  []state.SiteSource{{Name: "holon-git/till", Release: "till", Serial: 5, Commit: commit, State: state.SiteUpdating, Message: "not ready"}},
		Apps:     []state.SiteApp{{Name: "till", Answers: "yes", Survives: "no", BackedUp: "-"}},
		Problems: []state.SiteProblem{{Severity: "warning", Reason: "NodeUnreachable", Summary: "Node n3 is unreachable"}},
	})
	return encoded(Call{Cluster: "0123456789abcdef", Digest: Digest(report), Report: report})
}

func TestGolden(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "sitecall.v1", Text: true, Make: func(*testing.T) []byte { return sampleCall() },
		Read: func(data []byte) (string, error) {
			call, r, err := readCall(bytes.NewReader(data))
			if err != nil {
				return "", err
			}
			s, a, p := r.Sources[0], r.Apps[0], r.Problems[0]
			return fmt.Sprintln(call.Cluster, r.Serial, r.Period(), r.Nodes, r.NodesInReach, r.Versions, r.LastBackup, r.Omitted) +
				fmt.Sprintln(s.Name, s.Release, s.Serial, s.Commit, s.State, s.Message) +
				fmt.Sprintln(a.Name, a.Answers, a.Survives, a.BackedUp) + fmt.Sprintln(p.Severity, p.Reason, p.Summary), nil
		},
	})
	golden.Check(t, golden.Format{
		Name: "siteorder.v1", Text: true,
		Make: func(*testing.T) []byte {
			return encoded(sign(keyOf(hubSeed), &state.SiteOrder{
				Site: "shop", Serial: 7, Values: map[string]string{"A": "1"}, Releases: []state.ReleaseCommit{{Release: "till", Serial: 5, Commit: commit, Prune: true}},
			}))
		},
		Read: func(data []byte) (string, error) {
			order, err := openOrder(data, publicOf(hubSeed), "shop")
			if err != nil {
				return "", err
			}
			c := order.Release("till")
			return fmt.Sprintln(order.Serial, order.Values, c.Serial, c.Commit, c.Prune), nil
		},
	})
	golden.Check(t, golden.Format{
		Name: "sitetoken.v1", Text: true,
		Make: func(*testing.T) []byte {
			token := holonv1.SiteToken{Site: "shop", Addresses: []string{"hub.example:6445"}, HubKey: state.LinkKeyText(publicOf(hubSeed)), Seed: siteSeed[:]}
			return []byte(token.Text())
		},
		Read: func(data []byte) (string, error) {
			token, err := holonv1.ParseSiteToken(string(data))
			return fmt.Sprintln(token.Site, token.Addresses, token.HubKey, token.Seed), err
		},
	})
}

// Before you add a field, see that it carries no record, member, voter or key of either cluster.
func TestOnlyTheseFieldsCrossTheLink(t *testing.T) {
	var fields func(reflect.Type) string
	fields = func(of reflect.Type) string {
		if of.Kind() == reflect.Slice {
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct {
			return ""
		}
		var names []string
		for f := range of.Fields() {
			names = append(names, f.Name+fields(f.Type))
		}
		return "{" + strings.Join(names, " ") + "}"
	}
	got := fields(reflect.TypeFor[Call]()) + fields(reflect.TypeFor[state.SiteReport]()) + fields(reflect.TypeFor[state.SiteOrder]())
	const want = "{Cluster Digest Report Insist}{Serial Interval Nodes NodesInReach Versions Sources{Name Release Serial Commit State Message} " +
		"Apps{Name Answers Survives BackedUp} Problems{Severity Reason Summary} LastBackup Omitted}{Site Serial Values Releases{Release Serial Commit Prune}}"
	if got != want {
		t.Errorf("the link has\n%s, want\n%s", got, want)
	}
}

func FuzzCall(f *testing.F) {
	f.Add(sampleCall())
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, report, err := readCall(bytes.NewReader(data)); err == nil && report != nil && report.Check() != nil {
			t.Errorf("%q is let through", data)
		}
	})
}

func FuzzOrderAndToken(f *testing.F) {
	f.Add(encoded(sign(keyOf(hubSeed), &state.SiteOrder{Site: "shop"})))
	f.Add([]byte((&holonv1.SiteToken{Seed: siteSeed[:]}).Text()))
	f.Fuzz(func(t *testing.T, data []byte) {
		if order, err := openOrder(data, publicOf(hubSeed), "shop"); err == nil && order.Serial != 0 {
			t.Errorf("%q opens as an order that nobody has signed", data)
		}
		if token, err := holonv1.ParseSiteToken(string(data)); err == nil && len(token.Seed) != len(siteSeed) {
			t.Errorf("%q is a token without a key", data)
		}
	})
}
