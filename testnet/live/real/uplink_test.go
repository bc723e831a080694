package real

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/api/holonv1"
	"holon/node/api/view"
	"holon/testnet/live/hosts"
	"holon/testnet/testenv"
)

const gitPort = 8000

// office has a hub of one node, and a git server as its visitor.
type office struct {
	*site
	hub        *hosts.Host
	repository string
}

// shop is a site of the hub, with a client of its database on the LAN.
type shop struct {
	*bank
	name, password string
}

// The office and both shops are behind NAT, and use the same addresses.
func TestASiteLivesWithoutItsHub(t *testing.T) {
	testenv.Need(t, testenv.Hours, testenv.Built("_real"), testenv.Program("git"))
	ctx, o := t.Context(), newOffice(t)
	large, small := newShop(t, "large", 3), newShop(t, "small", 1)
	o.check(hosts.Connect(ctx, o.fabric, large.fabric, small.fabric))
	hubAt, err := o.hub.Publish(ctx, state.DefaultHubPort)
	o.check(err)
	gitAt, err := o.visitor.Publish(ctx, gitPort)
	o.check(err)

	o.found()
	first := o.push("open the shops", "git init -qb main")
	o.run(o.hub, "release", "follow", fmt.Sprintf("http://%s:%d/cgi-bin/git/till", o.visitor.Address(), gitPort), "--soak", "5s", "--interval", "10s")
	url := fmt.Sprintf("http://%s/cgi-bin/git/till", gitAt)
	small.join(o.run(o.hub, "site", "add", "small", "--address", hubAt.String(), "--label", "wave=canary", "--set", "SHOP=small", "--set", "CLASS=local"), url)
	large.join(o.run(o.hub, "site", "add", "large", "--set", "SHOP=large", "--set", "CLASS=replicated"), url)
	for _, s := range []*shop{small, large} {
		s.sells("apples")
		o.shows(s, state.SiteCurrent, first)
	}
	large.open("CREATE TABLE IF NOT EXISTS ledger (n integer PRIMARY KEY)")
	c := large.whole()
	large.refuses(small.password)
	// A site that falls silent before it has soaked a commit counts against that commit.
	o.until("the large shop has soaked the commit", "till", holon(o.hub, "get", "site", "large", "-o", "jsonpath={.status.soaked}"))
	o.agreesWith(large)

	o.check(large.fabric.CutUplink(ctx))
	o.shows(large, state.SiteSilent, first)
	second := o.push("sell pears", "sed -i s/apples/pears/ compose.yaml")
	large.cut(c.primary)
	large.must("commits after the death of the primary", large.awaitCommit)
	large.kept()
	small.sells("pears")
	o.shows(small, state.SiteCurrent, second)
	large.start(c.primary)
	large.whole()

	large.cut(large.nodes...)
	large.start(large.nodes...)
	large.must("commits after a power cut of all", large.awaitCommit)
	large.whole()
	large.sells("apples")
	o.shows(large, state.SiteSilent, first)
	o.callsSilent(large)
	t.Logf("in the shop:\n%s", large.run(large.nodes[0], "status"))
	if out, err := large.nodes[0].Holon(ctx, "", "site", "call"); err == nil {
		t.Fatalf("the shop has reached its hub without an uplink: %s", out)
	}

	o.check(large.fabric.MendUplink(ctx))
	large.sells("pears")
	large.whole()
	o.shows(large, state.SiteCurrent, second)
	o.agreesWith(large)
	o.agreesWith(small)
	t.Logf("at the hub:\n%s\n%s\n%s", o.run(o.hub, "site", "ls"), o.run(o.hub, "release", "ls"), o.run(o.hub, "status"))

	// The first node is the one that calls. Now that the hub can hear of a death, it has to.
	large.cut(large.nodes[0])
	large.kept()
	o.until("the hub quotes the shop on its dead machine", "Site large says", holon(o.hub, "status"))
	o.agreesWith(large)
	if report := o.rowOf(large).Report; report.Nodes != 3 || report.NodesInReach != 2 {
		t.Errorf("the hub has %+v, and one machine of three is dead", report)
	}
	o.lacksPasswords(large, small)
	t.Logf("none of %d acknowledged commits is lost; at the hub:\n%s", len(large.acknowledged()), o.run(o.hub, "status"))
}

func newOffice(t *testing.T) *office {
	s := newSiteOf(t, hosts.Config{Hosts: 2})
	s.nodes, s.visitor = s.fabric.Hosts[:1], s.fabric.Hosts[1]
	www := filepath.Join(s.dir, "www")
	o := &office{site: s, hub: s.nodes[0], repository: filepath.Join(www, "till")}
	s.check(os.CopyFS(o.repository, os.DirFS("testdata/till")))
	s.script(s.visitor, "serve git", fmt.Sprintf(`cd %s; mkdir cgi-bin
		printf '#!/bin/sh\nGIT_PROJECT_ROOT=%%s GIT_HTTP_EXPORT_ALL=1 exec git http-backend\n' "$PWD" >cgi-bin/git; chmod +x cgi-bin/git
		busybox httpd -p %s:%d </dev/null >/dev/null 2>&1`, www, s.visitor.Address(), gitPort))
	t.Cleanup(func() {
		if t.Failed() {
			out, err := o.hub.Holon(context.Background(), "", "site", "ls", "-o", "yaml")
			t.Logf("holon site ls: %v\n%s", err, out)
		}
	})
	return o
}

// push commits what a script changes, and returns the hash.
func (o *office) push(message, script string) string {
	o.t.Helper()
	return mustScript(o.t, `export HOME=$1; cd "$2"; `+script+`
		git add -A; git -c user.name=test -c user.email=test@localhost commit -qm "$3"; git rev-parse HEAD`, o.dir, o.repository, message)
}

func askJSON(ctx context.Context, h *hosts.Host, answer any, args ...string) error {
	out, err := h.Holon(ctx, "", append(args, "-o", "json")...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), answer)
}

func (o *office) rowOf(s *shop) state.FleetSite {
	o.t.Helper()
	var fleet struct{ Items []state.FleetSite }
	o.check(askJSON(o.t.Context(), o.hub, &fleet, "site", "ls"))
	at := slices.IndexFunc(fleet.Items, func(row state.FleetSite) bool { return row.Name == s.name })
	if at < 0 {
		o.t.Fatalf("the hub lists no %s in %+v", s.name, fleet)
	}
	return fleet.Items[at]
}

// shows waits until the hub has a shop in some state, with a commit in its last report.
func (o *office) shows(s *shop, word, commit string) {
	o.t.Helper()
	o.until("the hub calls "+s.name+" "+word, word+" at "+commit, func(context.Context) (string, error) {
		row := o.rowOf(s)
		if row.Report == nil || len(row.Report.Sources) != 1 {
			return fmt.Sprintf("%+v", row), nil
		}
		return fmt.Sprintf("%s at %s: %s", row.State, row.Report.Sources[0].Commit, row.Message), nil
	})
}

// aboutSites has the problems of the hub that are about a shop or a release, as reason and summary.
func (o *office) aboutSites(s *shop) (list []string) {
	o.t.Helper()
	var status holonv1.ClusterStatus
	o.check(askJSON(o.t.Context(), o.hub, &status, "status"))
	for _, p := range status.Problems {
		if p.Object.Kind == "Release" || p.Object.Kind == "Site" && strings.Contains(p.Summary, s.name) {
			list = append(list, p.Reason+": "+p.Summary)
		}
	}
	return list
}

func (o *office) callsSilent(s *shop) {
	o.t.Helper()
	if got, want := o.aboutSites(s), []string{"SiteSilent: The hub does not hear from " + s.name}; !slices.Equal(got, want) {
		o.t.Errorf("the hub's problems are %q, want %q", got, want)
	}
}

// agreesWith waits until the hub has the shop's own problems and verdicts, and its status quotes the worst problem unless that is a notice.
func (o *office) agreesWith(s *shop) {
	o.t.Helper()
	began := time.Now()
	defer func() { o.t.Logf("that took %.0f s", time.Since(began).Seconds()) }()
	s.await("the hub and "+s.name+" agree", func(ctx context.Context) error {
		var status holonv1.ClusterStatus
		if err := askJSON(ctx, s.nodes[len(s.nodes)-1], &status, "status"); err != nil {
			return err
		}
		var own []state.SiteProblem
		for _, p := range status.Problems {
			own = append(own, state.SiteProblem{Severity: string(p.Severity), Reason: p.Reason, Summary: state.SiteText(p.Summary)})
		}
		report, quoted := o.rowOf(s).Report, o.aboutSites(s)
		agree := len(quoted) == 0
		if len(own) > 0 && status.Problems[0].Severity != view.Notice {
			agree = len(quoted) == 1 && strings.Contains(quoted[0], own[0].Summary)
		}
		if !agree || !slices.Equal(own, report.Problems) {
			return fmt.Errorf("the shop has %q; the hub has %q from it, and says %q", own, report.Problems, quoted)
		}
		app := s.apps(s.nodes[len(s.nodes)-1])["till"]
		verdicts := state.SiteApp{Name: "till", Answers: string(app.Answers.Answer), Survives: string(app.Survives.Answer), BackedUp: string(app.BackedUp.Answer)}
		if !slices.Equal(report.Apps, []state.SiteApp{verdicts}) {
			return fmt.Errorf("the shop has %+v, and the hub %+v", app, report.Apps)
		}
		o.t.Logf("%s has %q and %+v, and the hub says %q", s.name, own, app.Survives, quoted)
		return nil
	})
}

func (o *office) lacksPasswords(shops ...*shop) {
	o.t.Helper()
	all := o.run(o.hub, "get", "sites,releases,secrets,configmaps,events", "-A", "-o", "json")
	for _, s := range shops {
		if strings.Contains(all, s.password) || strings.Contains(all, base64.StdEncoding.EncodeToString([]byte(s.password))) {
			o.t.Errorf("the hub has the password of %s", s.name)
		}
	}
}

func newShop(t *testing.T, name string, machines int) *shop {
	s := &shop{name: name, password: rand.Text()}
	s.bank = newBank(t, machines, func(conn net.Conn) (session, error) { return postgresWith(conn, s.password) }, testenv.Bin("_real", "store"))
	s.namespace, s.claim = "till", "data"
	return s
}

// join founds the shop's cluster, and has it take the release.
func (s *shop) join(token, url string) {
	s.t.Helper()
	s.found()
	env := filepath.Join(s.dir, "env")
	s.check(os.WriteFile(env, []byte("PASSWORD="+s.password+"\n"), 0o600))
	_, err := s.nodes[0].Holon(s.t.Context(), token, "site", "join", "-", "--interval", "5s")
	s.check(err)
	s.t.Log(s.run(s.nodes[0], "follow", url, "--release", "till", "--env-file", env))
}

// sells waits until the database has the shop's value, and the word of a commit.
func (s *shop) sells(fruit string) {
	s.t.Helper()
	want := s.name + " sells " + fruit
	s.until(want, want, func(ctx context.Context) (string, error) {
		rows, err := s.query(ctx, "SHOW till.says")
		return strings.Join(rows, "\n"), err
	})
}

func (s *shop) refuses(password string) {
	s.t.Helper()
	stranger := newLedger(s.t, s.visitor, s.nodes, func(conn net.Conn) (session, error) { return postgresWith(conn, password) })
	if _, err := stranger.query(s.t.Context(), "SELECT 1"); err == nil || !strings.Contains(err.Error(), "password authentication failed") {
		s.t.Fatalf("with another shop's password: %v", err)
	}
}
