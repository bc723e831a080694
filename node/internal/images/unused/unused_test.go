package unused

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"holon/runtime"
	"holon/testnet/golden"
)

func idOf(digit string) string { return strings.Repeat(digit, 64) }

func named(digit string, names ...string) runtime.Image {
	i := runtime.Image{ID: idOf(digit)}
	for _, name := range names {
		i.Names = append(i.Names, FullName(name))
	}
	return i
}

func bring(l *Ledger, now time.Time, images ...runtime.Image) {
	for _, i := range images {
		l.Bring(i.ID, now)
		for _, name := range i.Names {
			l.Name(i.ID, name, "")
		}
	}
}

func usesOf(need Need, refs ...string) Uses {
	uses := Uses{}
	for _, ref := range refs {
		uses.Add(ref, Use{need, "deployment/web"})
	}
	return uses
}

func chosen(images []runtime.Image, l *Ledger, uses Uses) (digits string) {
	order, _ := Choose(images, l, uses)
	for _, c := range order {
		digits += c.ID[:1]
	}
	return digits
}

func TestTarget(t *testing.T) {
	const gib = 1 << 30
	for _, test := range []struct{ free, total, wanted, want int64 }{
		{0, 0, gib, 0}, // not known
		{1600e6, 10e9, 0, 0},
		{1400e6, 10e9, 0, 2e9},
		{6 * gib, 2000 * gib, 0, 0},
		{4 * gib, 2000 * gib, 0, 7 * gib},
		{100 << 20, 256 << 20, 0, 128 << 20},
		{3e9, 10e9, 4e9, 4e9},
		{3e9, 10e9, 2e9, 0},
		{3e9, 10e9, 11e9, 0},
	} {
		if got := Target(runtime.Space{Free: test.free, Total: test.total}, test.wanted); got != test.want {
			t.Errorf("%+v: %d", test, got)
		}
	}
}

func TestOrderIgnoresTheClockAndSurvivesARestart(t *testing.T) {
	images := []runtime.Image{named("4", "d:1"), named("3", "c:1"), named("2", "b:1"), named("1", "a:1")}
	var l Ledger
	bring(&l, time.Unix(2e9, 0), images...)
	l.Touch(usesOf(ByPodHere, "d:1", "c:1"), time.Unix(0, 0)) // the clock has gone back to 1970
	l, err := Decode(l.Encode())
	if got := chosen(images, &l, nil); err != nil || got != "2143" {
		t.Errorf("order %s, %v", got, err)
	}
	uses := usesOf(ByWorkload, "b:1")
	uses.Add("a:1", Use{Need: ForRollback})
	if got := chosen(images, &l, uses); got != "4312" {
		t.Errorf("with a rollback and a workload: %s", got)
	}
}

func TestOnlyWhatHolonBroughtAndNothingUsesIsChosen(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l Ledger
		var images []runtime.Image
		uses, want := Uses{}, ""
		for _, digit := range strings.Split("123456", "") {
			i := named(digit, "app:"+digit)
			i.Digests = []string{"sha256:" + digit + idOf("f")[1:]}
			guard := rapid.SampledFrom([]string{"", "host's", "tagged", "container", "base", "name", "digest", "id"}).Draw(t, "guard")
			if guard != "host's" {
				bring(&l, time.Time{}, i)
			}
			switch guard {
			case "":
				want += digit
			case "tagged":
				i.Names = append(i.Names, "localhost/mine:"+digit)
			case "container":
				i.Used = 1
			case "base":
				i.Base = true
			case "name", "digest", "id":
				uses.Add(map[string]string{"name": "app:" + digit, "digest": "app:x@" + i.Digests[0], "id": i.ID}[guard], Use{Need: ByPodHere})
			}
			images = append(images, i)
		}
		if got := chosen(images, &l, uses); got != want {
			t.Fatalf("chose %q, want %q", got, want)
		}
	})
}

func TestANameOfTheHostStaysTheHosts(t *testing.T) {
	var l Ledger
	l.Bring(idOf("2"), time.Time{})
	l.Name(idOf("2"), "nginx", idOf("1"))
	if got := chosen([]runtime.Image{named("1"), named("2", "nginx")}, &l, nil); got != "" {
		t.Errorf("after a pull over the host's name: %q", got)
	}
	l.Bring(idOf("3"), time.Time{})
	l.Name(idOf("3"), "nginx", idOf("2"))
	if got := chosen([]runtime.Image{named("1"), named("2"), named("3", "nginx")}, &l, nil); got != "2" {
		t.Errorf("after another: %q", got)
	}
}

func TestPruneSparesWhatCameDuringTheListing(t *testing.T) {
	var l Ledger
	bring(&l, time.Time{}, named("1"))
	turn := l.Turn
	bring(&l, time.Time{}, named("2"))
	if l.Prune(nil, turn); l.Note(named("1")) != nil || l.Note(named("2")) == nil {
		t.Errorf("left %v", l.Images)
	}
}

func TestCopiesThatCount(t *testing.T) {
	names := []string{FullName("shop:1"), "localhost/shop:1"}
	for want, copies := range [][]Copy{
		{{"own", names}, {"", names}, {"b", []string{"localhost/shop:2"}}, {"c", nil}},
		{{"b", names[1:]}, {"b", names}},
		{{"b", names[:1]}, {"c", names[1:]}},
	} {
		if got := Others(copies, "own", names); got != want || Others(copies, "", names) != 0 {
			t.Errorf("%v count as %d", copies, got)
		}
	}
	for _, test := range []struct {
		need           Need
		others         int
		registry, want bool
	}{
		{NotNeeded, 0, false, false}, {NotNeeded, 0, true, true}, {NotNeeded, 1, false, true},
		{ForRollback, 0, false, false}, {ByWorkload, 1, true, false}, {ByWorkload, 2, false, true},
	} {
		if got := (&Candidate{Need: test.need}).MayGo(test.others, func() bool { return test.registry }); got != test.want {
			t.Errorf("%+v: %t", test, got)
		}
	}
	i := named("1", "app:1")
	i.Note = &runtime.ImageNote{Sources: []string{FullName("app@sha256:" + idOf("a"))}}
	if len(Sources(i)) != 1 {
		t.Errorf("no source for %+v", i)
	}
	if i.Names = append(i.Names, "localhost/mine:1"); Sources(i) != nil {
		t.Error("a registry counts for a name that it does not have")
	}
}

func TestRemovals(t *testing.T) {
	ours := func(i runtime.Image, containers int) runtime.Image {
		i.Note, i.Used = &runtime.ImageNote{}, containers
		return i
	}
	near := runtime.Image{ID: "11112" + idOf("2")[5:]}
	nodes := map[string][]runtime.Image{
		"n1": {ours(named("1", "shop:1", "localhost/shop:1"), 0), ours(named("2", "a:1", "a:2"), 1), named("3", "mine:1"), near},
		"n2": {ours(named("1", "localhost/shop:1"), 0), ours(named("4", "web:1"), 0)},
	}
	for ref, want := range map[string]string{
		"localhost/shop:1": "n1 2 true, n2 1 true: no copy would be left",
		"shop:1":           "n1 2 true, n2 1 true: no copy would be left",
		"a:1":              "n1 1 false: .",
		"2222":             "n1 2 true: containers use it on n1; deployment/web names it.",
		"mine:1":           "n1 1 true: it may be the host's own on n1.",
		"web:1":            "n2 1 true: deployment/web names it.",
		"1111":             "several images",
		"222":              "no such image",
		"No Name":          "no such image",
	} {
		list, err := Resolve(ref, nodes)
		var steps []string
		for _, r := range list {
			steps = append(steps, fmt.Sprint(r.Node, " ", len(r.Names), " ", r.Whole))
		}
		reasons := Objections(list, nodes, usesOf(ByWorkload, "web:1", "a:2"), map[string]bool{idOf("2"): true, idOf("3"): true, idOf("4"): true})
		if got := fmt.Sprintf("%s: %s. %v", strings.Join(steps, ", "), strings.Join(reasons, "; "), err); !strings.Contains(got, want) {
			t.Errorf("%s: %s", ref, got)
		}
	}
	list, _ := Resolve("shop:1", map[string][]runtime.Image{"n2": nodes["n2"]})
	if reasons := Objections(list, nodes, nil, nil); len(list) != 1 || len(reasons) > 0 {
		t.Errorf("one of two copies: %v, %q", list, reasons)
	}
}

func TestLedgerThatCannotBeReadIsEmpty(t *testing.T) {
	images := `"images":{"` + idOf("1") + `":{}}`
	for text, later := range map[string]bool{`{"version":2,` + images + `}`: true, `{` + images + `,"turn":"x"}`: false, `{` + images: false} {
		if l, err := Decode([]byte(text)); err == nil || errors.Is(err, ErrLater) != later || len(l.Images) > 0 {
			t.Errorf("%s: %+v, %v", text, l, err)
		}
	}
}

func example() []byte {
	var l Ledger
	bring(&l, time.Unix(1_800_000_000, 0), named("1", "registry.example/app:1"))
	l.AddSources(idOf("1"), []string{"registry.example/app@sha256:" + idOf("a"), "no source", "registry.example/app:1"}, true)
	l.Refuse(idOf("2"), []string{"localhost/shop:1"})
	return l.Encode()
}

func TestGoldenFormats(t *testing.T) {
	golden.Check(t, golden.Format{
		Name: "imageledger.v1", Text: true, Make: func(*testing.T) []byte { return example() },
		Read: func(text []byte) (string, error) {
			l, err := Decode(text)
			e := l.Images[idOf("1")]
			return fmt.Sprintf("turn %d\nnames %v\nsources %v, pulled %t\nused in turn %d, at %d\nrefused %v",
				l.Turn, e.Names, e.Sources, e.Pulled, e.Turn, e.Used, l.Refused), err
		},
	})
}

// FuzzLedger: whatever the file holds, an image that is not in it is not chosen, and the ledger can be used and written again.
func FuzzLedger(f *testing.F) {
	f.Add(example())
	f.Fuzz(func(t *testing.T, text []byte) {
		l, _ := Decode(text)
		images := []runtime.Image{named("1", "registry.example/app:1")}
		if _, listed := l.Images[idOf("1")]; !listed && chosen(images, &l, nil) != "" {
			t.Fatal("the host's image was chosen")
		}
		l.Touch(usesOf(ByPodHere, "registry.example/app:1"), time.Time{})
		l.Forgive(nil)
		bring(&l, time.Time{}, images...)
		if l, err := Decode(l.Encode()); err != nil || chosen(images, &l, nil) != "1" {
			t.Fatalf("%+v, %v", l, err)
		}
	})
}
