package testenv

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
)

// verdict is a test that only notes how it was ended.
type verdict struct {
	testing.TB
	said string
}

func (v *verdict) Skip(args ...any)               { v.said = "skip: " + fmt.Sprint(args...) }
func (v *verdict) Fatal(args ...any)              { v.said = "fail: " + fmt.Sprint(args...) }
func (v *verdict) Fatalf(format string, a ...any) { v.Fatal(fmt.Sprintf(format, a...)) }

func TestAMissingNeedSkipsOnlyInTheFirstTier(t *testing.T) {
	for name, c := range map[string]struct {
		need Requirement
		want [3]string // by tier
	}{
		"met":     {That("nothing", nil), [3]string{"", "", ""}},
		"tried":   {That("luck", errors.New("none")), [3]string{"skip", "fail", "fail"}},
		"program": {Program("no-such-program"), [3]string{"skip", "fail", "fail"}},
		"built":   {Built("no-such-file"), [3]string{"skip", "fail", "fail"}},
		"release": {Release("no-such-commit"), [3]string{"skip", "fail", "fail"}},
		"time":    {Time, [3]string{"skip", "", ""}},
		"hours":   {Hours, [3]string{"skip", "skip", ""}},
	} {
		for tier, set := range [][2]string{{"", ""}, {"1", ""}, {"", "1"}} {
			t.Setenv("HOLON_TEST_SYSTEM", set[0])
			t.Setenv("HOLON_TEST_LONG", set[1])
			v := &verdict{TB: t}
			Need(v, c.need)
			if got, _, _ := strings.Cut(v.said, ":"); got != c.want[tier] {
				t.Errorf("%s in tier %d: %q, want %q", name, tier+1, v.said, c.want[tier])
			}
		}
	}
}

func TestEventuallySaysWhatItSawLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, looks := &verdict{TB: t}, 0
		Eventually(v, "three looks", func() error { looks++; return Unless(looks == 3, looks) })
		if v.said != "" || looks != 3 {
			t.Errorf("after %d looks: %q", looks, v.said)
		}
		Eventually(v, "no looks", func() error { looks++; return Unless(looks == 0, looks) })
		if want := fmt.Sprintf("fail: no looks: not within 1m0s; last seen: [%d]", looks); v.said != want {
			t.Errorf("got %q, want %q", v.said, want)
		}
	})
}

func TestAnIsolatedTestKeepsItsNetworkAndMountsToItself(t *testing.T) {
	const shared = "HOLON_TEST_SHARED_DIRECTORY"
	if os.Getenv(shared) == "" {
		t.Setenv(shared, t.TempDir())
	}
	dir, inside := os.Getenv(shared), false
	Isolated(t, func() {
		inside = true
		Need(t, Isolation, Mounts)
		links, err := net.Interfaces()
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range links {
			if up := l.Flags&net.FlagUp != 0; up != (l.Name == "lo") {
				t.Errorf("the interface %s is %v", l.Name, l.Flags)
			}
		}
		if err := errors.Join(os.Mkdir(dir+"/mounted", 0o700), syscall.Mount("tmpfs", dir+"/mounted", "tmpfs", 0, ""),
			os.Mkdir(dir+"/mounted/hidden", 0o700)); err != nil {
			t.Fatal(err)
		}
	})
	if files, err := os.ReadDir(dir + "/mounted"); err != nil || (len(files) > 0) != inside {
		t.Errorf("inside=%v: the mount shows %v, %v", inside, files, err)
	}
}
