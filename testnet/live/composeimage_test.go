package live

import (
	"fmt"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"testing"
	"time"

	"holon/runtime"
	"holon/testnet/registry"
	"holon/testnet/testenv"
)

// composeDatabase has no volume and no health check but those of its image, and runs on another node than the one that is asked.
const composeDatabase = `
name: shop
services:
  db:
    image: db:1
    network_mode: host
    stop_grace_period: 0s
    deploy: {placement: {constraints: [node.hostname==b]}}
  report:
    image: %s
    network_mode: host
    restart: "no"
    command: [/bin/busybox, "true"]
    depends_on: {db: {condition: service_healthy}}
`

// TestComposeFollowsAnImage has two nodes with a Podman each, so that a name can stand for two images.
func TestComposeFollowsAnImage(t *testing.T) {
	testenv.Need(t, realNodes)
	hub, base := registry.Start(t), t.TempDir()
	program, err := os.ReadFile("/bin/busybox")
	if err != nil {
		t.Fatal(err)
	}
	push := func(version string) {
		hub.PushConfigured(t, "library/db", "1", goruntime.GOARCH, map[string][]byte{"/bin/busybox": program, "/version": []byte(version + "\n")},
			map[string]any{
				"Cmd":         []string{"/bin/busybox", "sh", "-c", "/bin/busybox cat /version >> /data/starts; exec /bin/busybox sleep 1000"},
				"Volumes":     map[string]any{"/data": struct{}{}},
				"Healthcheck": map[string]any{"Test": []string{"CMD", "/bin/busybox", "test", "-s", "/data/starts"}, "Interval": time.Second, "Retries": 60},
			})
	}
	if err := hub.Configure(base); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", base)
	_, urlA := podmanURL(t)
	_, urlB := podmanURL(t)
	a := startOnPodman(t, filepath.Join(base, "a"), urlA)
	b := startOnPodman(t, filepath.Join(base, "b"), urlB, "--join", a.must("token", "create"))
	testenv.Eventually(t, "b is ready", func() error { return says(a.ask("get", "node", "b"), " Ready ") })
	file := filepath.Join(base, "compose.yaml")
	write := func(image string) {
		if err := os.WriteFile(file, fmt.Appendf(nil, composeDatabase, image), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	compose := func(d *daemon, args ...string) string {
		return d.must(append([]string{"compose", "-f", file}, args...)...)
	}
	started := func(want string) {
		t.Helper()
		if got := strings.Fields(a.must("exec", "-n", "shop", "deploy/db", "--", "/bin/busybox", "cat", "/data/starts")); strings.Join(got, " ") != want {
			t.Fatalf("the volume has seen the versions %v, want %s", got, want)
		}
	}

	push("one")
	write("misspelled:1")
	if r := a.ask("compose", "-f", file, "up"); r.code != 1 || r.out != "" || !strings.Contains(r.err, "services.report.image: a cannot pull") {
		t.Fatalf("with an image that does not exist: %v", r)
	}
	write("db:1")
	if out := compose(a, "up"); !strings.Contains(out, " healthy ") {
		t.Errorf("the image's HEALTHCHECK was not awaited:\n%s", out)
	}
	push("two")
	compose(a, "up")
	started("one")
	compose(a, "pull")
	compose(a, "up", "--wait", "db")
	started("one two")
	if out := compose(b, "up", "db"); strings.Contains(out, "configured") {
		t.Errorf("asking the other node changed something:\n%s", out)
	}
	push("three")
	name, err := runtime.ParseImageName("db:1")
	if r := execute(t, "", "podman", "--remote", "--url", urlA, "pull", "--quiet", name.Full); err != nil || r.code != 0 {
		t.Fatal(err, r)
	}
	compose(a, "up", "--wait", "db") // only a has the new image
	started("one two three")
	compose(a, "down")
	push("four")
	compose(a, "up", "--wait", "--pull", "always", "db")
	started("four")
	if claims := strings.Fields(a.must("get", "pvc", "-n", "shop", "-o", "name")); len(claims) != 3 {
		t.Errorf("want the claim of report, and the old and the new one of db; got %v", claims)
	}
	compose(a, "down", "-v")
}
