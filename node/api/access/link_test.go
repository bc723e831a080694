package access

import (
	"reflect"
	"testing"
	"time"

	"holon/node/api/rbac"
)

func TestALinkPassesOnItsMakerAndNoMore(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	issuer := &Issuer{CA: must2(NewCA("test")), Time: func() (time.Time, bool) { return now, true }}
	eve := User{User: rbac.User{Name: "eve", Groups: []string{"devs"}}, serial: "1f", life: lifeFrom(now, time.Hour)}
	link, _, err := issuer.Link(eve, "n1", LinkLife)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := issuer.identify(link, []string{apiAudience}); err == nil {
		t.Error("the API takes a link for a credential")
	}
	now = now.Add(time.Minute)
	token := must2(issuer.Redeem(link, "n1", time.Hour)).Token
	if u, _, err := issuer.identify(token, []string{apiAudience}); err != nil || !reflect.DeepEqual(u, eve) {
		t.Errorf("the session is of %+v, %v; want %+v, so that it expires and is revoked with her credential", u, err, eve)
	}
	refused := func(what, link, node string, uptime time.Duration) {
		if _, err := issuer.Redeem(link, node, uptime); err == nil {
			t.Errorf("%s is accepted", what)
		}
	}
	refused("a credential", token, "n1", time.Hour)
	refused("a link for another node", link, "n2", time.Hour)
	refused("a link from before a restart", link, "n1", time.Second)
	now = now.Add(LinkLife)
	refused("an expired link", link, "n1", time.Hour)
	eve.by = "ann"
	if _, _, err := issuer.Link(eve, "n1", LinkLife); err == nil {
		t.Error("a link outlives the right to act as somebody else")
	}
}
