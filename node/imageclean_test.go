package node

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	apiruntime "k8s.io/apimachinery/pkg/runtime"

	"holon/crdt/state"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/p2p"
	"holon/runtime/runtimetest"
)

// The disk of these tests is short below 150 MB, and has enough from 200 MB on.
const imageDisk = 1000e6

func (m *member) leaveFree(free int64) {
	m.image.SetDisk(imageDisk, 0)
	disk, _ := m.image.ImageDisk(m.c.t.Context())
	m.image.SetDisk(imageDisk, disk.Free-free)
}

func (m *member) pullImages(names ...string) {
	for _, name := range names {
		if err := m.images.PullImage(m.c.t.Context(), holonv1.ImagePull{Name: name}, func(string) {}); err != nil {
			m.c.t.Fatal(err)
		}
	}
}

// loadEverywhere is 'holon image load --all'.
func (m *member) loadEverywhere(name string) {
	archive, ctx := runtimetest.ImageArchive("", []byte("built as "+name), name), m.c.t.Context()
	_, err := m.LoadImage(ctx, bytes.NewReader(archive), func() string { return fmt.Sprintf("%x", sha256.Sum256(archive)) }, func(string) {})
	if err := errors.Join(err, m.CopyImage(ctx, holonv1.ImageCopy{Name: name}, func(string) {})); err != nil {
		m.c.t.Fatal(err)
	}
}

// rewrite changes a stored object.
func (m *member) rewrite(key cache.Key, change func(map[string]any)) {
	o, _ := m.cfg.Cache.Get(key)
	after := apiruntime.DeepCopyJSON(o.Value())
	change(after)
	if _, err := m.Mutate(m.c.t.Context(), holonv1.Mutation{Key: key, UID: cache.UIDOf(after), Old: o.Value(), New: after}); err != nil {
		m.c.t.Fatal(err)
	}
}

func (m *member) chooseImageRemoval(choice string) {
	m.rewrite(cache.Key{Resource: state.Namespaces, Name: "kube-system"}, func(ns map[string]any) {
		ns["metadata"].(map[string]any)["annotations"] = map[string]any{"defaults.holon.dev/remove-unused-images": choice}
	})
}

func (m *member) diskTrouble() (text string) {
	for _, member := range m.view.Load().Members {
		if member.Name == m.id.Name {
			for _, trouble := range member.Status.Troubles {
				if trouble.Reason == "DiskShort" {
					text = trouble.Text
				}
			}
		}
	}
	return text
}

func TestUnusedImagesGoWhenTheDiskIsShort(t *testing.T) {
	imageCluster(t, 1, func(t *testing.T, c *cluster) {
		m := c.nodes[0]
		all := []string{"host:1", "loaded:1", "withdrawn:1", "web:2", "nightly:1", "web:1", "recent:1", "old:1"}
		registry := map[string][]byte{}
		for _, name := range all {
			registry[name] = []byte(name)
		}
		registry["old:1"] = make([]byte, 51e6)
		m.image.SetRegistry(registry)
		m.image.Add("host:1", registry["host:1"])
		m.loadEverywhere("loaded:1")
		m.pullImages("host:1", "withdrawn:1", "nightly:1", "recent:1", "old:1")
		template := map[string]any{"spec": map[string]any{"restartPolicy": "Never", "containers": []any{map[string]any{"name": "c", "image": "nightly:1"}}}}
		nightly := map[string]any{"apiVersion": "batch/v1", "kind": "CronJob", "metadata": map[string]any{}, "spec": map[string]any{
			"schedule": "0 3 1 6 *", "jobTemplate": map[string]any{"spec": map[string]any{"template": template}},
		}}
		if err := errors.Join(m.create(state.CronJobs, "nightly", nightly), m.create(state.Deployments, "web", policyOf("web:1", "IfNotPresent", 1))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		m.rewrite(cache.Key{Resource: state.Deployments, Namespace: "default", Name: "web"}, func(d map[string]any) {
			podOf(d)["containers"].([]any)[0].(map[string]any)["image"] = "web:2"
		})
		if err := m.create(state.Deployments, "once", policyOf("recent:1", "IfNotPresent", 1)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if err := m.remove(state.Deployments, "once"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		m.down()
		m.up()
		expect := func(when string, left int, trouble string) {
			t.Helper()
			time.Sleep(6 * time.Minute)
			have := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return len(c.having(name)) == 0 })
			if said := m.diskTrouble(); !slices.Equal(have, all[:left]) || !strings.Contains(said, trouble) || (said == "") != (trouble == "") {
				t.Fatalf("%s the node has %v, and says %q", when, have, said)
			}
		}
		m.leaveFree(151e6)
		expect("with room", 8, "")
		m.chooseImageRemoval("declined")
		m.leaveFree(1e6)
		expect("without the default", 8, "holon defaults adopt remove-unused-images")
		m.image.SetRegistry(nil)
		m.chooseImageRemoval("adopted")
		expect("offline", 8, "in use: 1; the host's own: 1; last or spare copies: 6")
		m.leaveFree(149e6)
		delete(registry, "withdrawn:1")
		m.image.SetRegistry(registry)
		expect("a little short", 7, "")
		m.leaveFree(1e6)
		expect("full", 5, "No more images can be removed")
		told := c.told("ImageRemoved")
		for _, name := range all[5:] {
			if !slices.ContainsFunc(told, func(m string) bool { return strings.Contains(m, name) && strings.Contains(m, "its registry has it") }) {
				t.Errorf("no Event about %s: %q", name, told)
			}
		}
		m.leaveFree(500e6)
		expect("with room again", 5, "")
	})
}

func TestLastCopyOfAnImageStays(t *testing.T) {
	imageCluster(t, 3, func(t *testing.T, c *cluster) {
		a := c.nodes[0]
		a.chooseImageRemoval("adopted")
		a.loadEverywhere("shop:1")
		a.loadEverywhere("idle:1")
		if err := a.create(state.Deployments, "idle", policyOf("idle:1", "Never", 0)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		c.net.Partition(peersOf(c.nodes[:1]), peersOf(c.nodes[1:]))
		for _, m := range c.nodes {
			m.leaveFree(1e6)
		}
		time.Sleep(12 * time.Minute)
		if shop, idle := c.having("shop:1"), c.having("idle:1"); len(shop) != 2 || shop[0] != "n1" || len(idle) != 3 {
			t.Errorf("in a split, %v have the unused image and %v the workload's", shop, idle)
		}
		c.net.Heal()
		time.Sleep(20 * time.Minute)
		if shop, idle := c.having("shop:1"), c.having("idle:1"); len(shop) != 1 || len(idle) != 2 {
			t.Errorf("%v have the unused image and %v the workload's", shop, idle)
		}
	})
}

func TestImageRemoval(t *testing.T) {
	imageCluster(t, 3, func(t *testing.T, c *cluster) {
		a := c.nodes[0]
		remove := func(name, node string, force bool, want string) {
			t.Helper()
			done, err := a.images.RemoveImage(t.Context(), holonv1.ImageRemoval{Name: name, Node: node, Force: force})
			if got := fmt.Sprintf("%q, silent %v, %v, left on %v", done.Objections, done.Silent, err, c.having(name)); !strings.Contains(got, want) {
				t.Errorf("rm %s from %q: %s; %+v", name, node, got, done.Items)
			}
		}
		for _, m := range c.nodes {
			m.image.SetRegistry(map[string][]byte{"public:1": []byte("public")})
		}
		c.nodes[1].pullImages("public:1")
		if err := a.CopyImage(t.Context(), holonv1.ImageCopy{Name: "public:1"}, func(string) {}); err != nil {
			t.Fatal(err)
		}
		remove("public:1", "n2", false, "left on [n1 n3]")
		remove("public:1", "", false, "left on []") // the copies know its registry
		remove("public:1", "", false, "not found")
		remove("public:1", "n9", false, "there is no node")

		a.loadEverywhere("web:1")
		web := policyOf("web:1", "Never", 1)
		podOf(web)["nodeSelector"] = map[string]any{"kubernetes.io/hostname": "n1"}
		if err := a.create(state.Deployments, "web", web); err != nil {
			t.Fatal(err)
		}
		c.await("it runs", func() bool { return len(a.readyPods()) == 1 })
		if list, err := a.Images(t.Context(), ""); err != nil || list.Items[0].NamedBy != "deployment/web" || list.Items[0].Origin != holonv1.ImageLoaded {
			t.Errorf("%+v, %v", list, err)
		}
		remove("web:1", "n2", false, `["deployment/web names it"]`)
		remove("web:1", "n2", true, "left on [n1 n3]")
		remove("web:1", "n3", true, "left on [n1]")
		time.Sleep(11 * time.Minute)
		if have := c.having("web:1"); len(have) != 1 {
			t.Errorf("a spare copy brought it back: %v", have)
		}

		a.loadEverywhere("shop:1")
		remove("shop:1", "", false, "no copy would be left")
		remove("shop:1", "n2", false, "left on [n1 n3]")
		c.net.Partition([]p2p.PeerID{c.nodes[2].id.Peer()}, peersOf(c.nodes[:2]))
		remove("shop:1", "n1", false, "no copy would be left")
		remove("shop:1", "n3", true, "no answer from n3")
		remove("shop:1", "", true, "silent [n3], <nil>, left on [n3]")
	})
}
