package node

import (
	"strings"
	"testing"
	"time"

	"holon/crdt/state"
	"holon/node/internal/shell/object"
	"holon/runtime/runtimetest"
)

// TestOneImageOfManySpellings comes once, and the pods keep theirs.
func TestOneImageOfManySpellings(t *testing.T) {
	imageCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.image.Pull = 10 * time.Second
		n.image.SetRegistry(map[string][]byte{"web": []byte("of the hub")})
		spellings := []string{"web", "web:latest", "library/web", runtimetest.FullName("web")}
		for i, image := range spellings {
			if err := n.create(state.Deployments, "web"+string(rune('a'+i)), policyOf(image, "IfNotPresent", 1)); err != nil {
				t.Fatal(err)
			}
		}
		c.await("all are ready", func() bool { return len(n.readyPods()) == len(spellings) })
		if asked := n.image.Pulls(); len(asked) != 1 {
			t.Errorf("the registry was asked for %q", asked)
		}
		pods, _ := n.cfg.Cache.List(state.Pods, "")
		shown := map[any]bool{}
		for _, p := range pods {
			shown[object.List(p.Value()["spec"].(map[string]any)["containers"])[0]["image"]] = true
		}
		for _, image := range spellings {
			if !shown[image] {
				t.Errorf("no pod shows %s: %v", image, shown)
			}
		}
	})
}

// TestABuiltImageIsFoundByItsShortName, on other nodes, too, where it goes on being a built
// one: what names the registry does not get it.
func TestABuiltImageIsFoundByItsShortName(t *testing.T) {
	imageCluster(t, 2, func(t *testing.T, c *cluster) {
		a, b := c.nodes[0], c.nodes[1]
		digest := "sha256:" + strings.Repeat("7", 64)
		id := a.image.Add("localhost/app:1", []byte("built"))
		if err := a.image.TagImage(t.Context(), id, "localhost/app@"+digest); err != nil {
			t.Fatal(err)
		}
		cordon(t, a)
		for name, image := range map[string]string{"short": "app:1", "pinned": "localhost/app:9@" + digest, "bare": digest, "hub": runtimetest.FullName("app:1")} {
			if err := a.create(state.Deployments, name, policyOf(image, "Never", 1)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if ready := a.readyPods(); len(ready) != 3 || strings.Contains(strings.Join(ready, " "), "hub") {
			t.Errorf("ready: %q", ready)
		}
		if found, err := b.image.FindImage(t.Context(), "localhost/app:1"); err != nil || found.ID != id {
			t.Errorf("%+v, %v", found, err)
		}
	})
}

// TestASilentRegistryIsNotAskedWithoutEnd: each answer reaches the pod, however long the
// registry takes to say nothing.
func TestASilentRegistryIsNotAskedWithoutEnd(t *testing.T) {
	imageCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.image.Pull = 2 * time.Second
		if err := n.create(state.Deployments, "web", policyOf("web:1", "IfNotPresent", 1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute)
		if asked := len(n.image.Pulls()); asked < 15 || asked > 30 {
			t.Errorf("it was asked %d times in ten minutes", asked)
		}
		if waits := n.waits(); len(waits) != 1 || !strings.HasPrefix(waits[0], "ImagePullBackOff: ") || !strings.Contains(waits[0], "connection refused") {
			t.Errorf("the pod says %q", waits)
		}
		n.image.SetRegistry(map[string][]byte{"web:1": []byte("it is back")})
		time.Sleep(45 * time.Second)
		if len(n.readyPods()) != 1 {
			t.Error("the registry is back, and the pod is not ready")
		}
	})
}

// TestABusyRegistryIsLeftAlone for as long as one that says no; a copy does meanwhile.
func TestABusyRegistryIsLeftAlone(t *testing.T) {
	imageCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.nodes[0]
		n.image.Busy = true
		n.image.SetRegistry(map[string][]byte{})
		n.image.Add("copied:1", []byte("a copy"))
		for name, d := range map[string]map[string]any{"lacks": policyOf("web:1", "IfNotPresent", 1), "has": policyOf("copied:1", "Always", 1)} {
			if err := n.create(state.Deployments, name, d); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(15 * time.Minute)
		if asked := len(n.image.Pulls()); asked < 7 || asked > 10 {
			t.Errorf("it was asked %d times", asked)
		}
		if ready := n.readyPods(); len(ready) != 1 || !strings.Contains(ready[0], "has") {
			t.Errorf("ready: %q", ready)
		}
	})
}
