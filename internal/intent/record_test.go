package intent

import "testing"

func TestWhatACommandFinishes(t *testing.T) {
	for _, c := range []struct {
		left     Intent
		verb     Verb
		services []string
		finishes bool
	}{
		{Intent{Verb: Restart}, Start, nil, true},
		{Intent{Verb: Restart}, Start, []string{"db"}, false},
		{Intent{Verb: Stop, Services: []string{"db"}}, Start, []string{"db", "web"}, true},
		{Intent{Verb: Stop, Services: []string{"db", "web"}}, Stop, []string{"db"}, false},
		{Intent{Verb: Up}, Restart, nil, false},
		{Intent{Verb: Move}, Up, []string{"web"}, false},
		{Intent{Verb: Move}, Up, nil, true},
		{Intent{Verb: Move}, Down, nil, true},
	} {
		r := Record{App: "shop", Switching: c.left.Verb == Move}
		r.Intend(c.left)
		r.Finish(c.verb, c.services)
		if refuses := r.Admits("shop", Start) != nil; (len(r.Unfinished) == 0) != c.finishes || refuses != (c.left.Verb == Move && !c.finishes) {
			t.Errorf("%s %v after %v leaves %v", c.verb, c.services, c.left, &r)
		}
	}
}

func TestARecordCannotPutWordsIntoAnAdministratorsShell(t *testing.T) {
	r := Parse(NameOf("shop"), `{"app":"shop","unfinished":[{"verb":"exec"},
		{"verb":"move","source":"a/b;c","flags":["--replicated","--volumes","--node=$(id)"],"services":["db","-v","a b"]}]}`)
	if got := r.Unfinished[0].Command("team", r.App); got != "holon compose -p shop -n team up --replicated db" {
		t.Error(got)
	}
	if Parse(NameOf("a;b"), `{"app":"a;b"}`) != nil || Parse(NameOf("blog"), `{"app":"shop"}`) != nil {
		t.Error("a record with a wrong name is read")
	}
}
