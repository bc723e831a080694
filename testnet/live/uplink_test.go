package live

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"sync/atomic"
	"testing"

	"holon/testnet/registry"
	"holon/testnet/testenv"
)

// TestAHubAndItsSite has one node be both, which is enough for the commands.
func TestAHubAndItsSite(t *testing.T) {
	n, g := up(t, 1, "process"), serveGit(t)
	do := func(code int, words, line string) { t.Helper(); n.says(code, words, "n1", strings.Fields(line)...) }
	shows := func(words, line string) {
		t.Helper()
		testenv.Eventually(t, line+" shows "+words, func() error { return says(n.ask("n1", strings.Fields(line)...), words) })
	}
	g.commit("till.yaml", tillManifest)
	token := strings.TrimSpace(n.on("n1", "site", "add", "shop17", "--label", "wave=canary", "--set", "ADDRESS=192.0.2.1"))
	do(1, "there is a site shop17 already", "site add shop17")
	do(1, "damaged", "site join "+token[:60])
	do(0, "is the site shop17", "site join --interval 5s "+token)
	do(0, "the hub has this site's report", "site call")
	do(0, "waits for the hub's order", "follow "+g.url+" --release home")
	do(0, "commit "+g.head()[:12], "release follow "+g.url+" --interval 5s")
	shows("192.0.2.1", "get cm/till -o yaml")
	shows(`"state": "current"`, "site ls -l wave=canary -o json")
	do(0, g.head()[:12], "site show shop17")

	do(0, "is held", "site hold shop17")
	do(0, "new values", "site set shop17 ADDRESS-")
	do(0, "held", "site ls")
	do(0, "no longer held", "site resume shop17")
	shows("no value for ADDRESS", "release ls")
	shows("Release home is halted", "status")

	do(0, "holon-site-1.", "site token shop17")
	do(1, "has given it another token", "site call")
	do(0, "has ended", "release rm home")
	do(0, "is shut out", "site rm shop17")
	do(0, "no longer a site", "site leave")
	do(0, "192.0.2.1", "get cm/till -o yaml")
}

func TestAReleaseWaitsForItsImages(t *testing.T) {
	testenv.Need(t, testenv.Hours, realNodes)
	images, g, base := registry.Start(t), serveGit(t), t.TempDir()
	program, err := os.ReadFile("/bin/busybox")
	if err := errors.Join(err, images.Configure(base)); err != nil {
		t.Fatal(err)
	}
	var down atomic.Bool
	images.Before(func(w http.ResponseWriter, _ *http.Request) bool {
		if down.Load() {
			http.Error(w, "down", http.StatusServiceUnavailable)
		}
		return down.Load()
	})
	for _, tag := range []string{"1", "2"} {
		images.Push(t, "library/db", tag, goruntime.GOARCH, map[string][]byte{"/bin/busybox": program, "/version": []byte("version " + tag)})
	}
	commit := func(tag string) {
		g.commit("shop/compose.yaml", `{services: {db: {image: "`+images.Host+`/library/db:`+tag+`", command: [/bin/busybox, sleep, "9999"], stop_grace_period: 1s,
			volumes: ["data:/data"]}}, volumes: {data: {}}}`)
	}
	t.Setenv("HOME", base)
	_, urlA := podmanURL(t)
	_, urlB := podmanURL(t)
	a := startOnPodman(t, filepath.Join(base, "a"), urlA)
	startOnPodman(t, filepath.Join(base, "b"), urlB, "--join", a.must("token", "create"))
	shows := func(words, line string) {
		t.Helper()
		testenv.Eventually(t, line+" shows "+words, func() error { return says(a.ask(strings.Fields(line)...), words) })
	}
	const version, pods = "exec -n shop deploy/db -- /bin/busybox cat /version", "get pods -n shop -o jsonpath={.items[*].metadata.uid}"
	commit("1")
	a.must("site", "join", "--no-wait", "--interval", "5s", a.must("site", "add", "shop17"))
	a.must("follow", g.url, "--release", "home", "--interval", "5s")
	a.must("release", "follow", g.url, "--waves", "rest", "--interval", "5s")
	shows("version 1", version)
	shows("home is current", "release ls")
	first := a.must(strings.Fields(pods)...)

	commit("typo")
	shows("home is halted", "release ls")
	down.Store(true)
	commit("2")
	shows("waits for an image", "site ls")
	shows("updating", "site ls")
	if now := a.must(strings.Fields(pods)...); now != first {
		t.Fatalf("the pod %s was replaced by %q before its image was here", first, now)
	}
	down.Store(false)
	shows("version 2", version)
	shows("home is current", "release ls")
}
