package runtimetest

import (
	"fmt"
	"strings"

	"holon/runtime"
	"holon/testnet/testenv"
)

const (
	someUser   = 1234
	ownGroup   = 2345
	otherGroup = 3456
)

// volumeKinds are the columns of identities. Those that can hold anything from before have root's file "old", with mode 0600.
var volumeKinds = []runtime.Mount{
	{Volume: "empty"}, {Volume: "empty", SubPath: "a/b"}, {Volume: "memory"}, {Volume: "memory", SubPath: "a"}, {Volume: "tmpfs"},
	{Volume: "claim"}, {Volume: "claim", SubPath: "ROW/b"}, {Volume: "local"}, {Volume: "host"}, {Volume: "config"}, {Volume: "secret"},
}

// identities says what a program can do in each kind of volume: r is reading "old", w is making a file, and g is that this
// file belongs to otherGroup. The rows share their claims, so those with an fsGroup, which changes them, come last.
var identities = []struct {
	name     string
	security runtime.Security
	fsGroup  bool
	want     string
}{
	{"root", runtime.Security{}, false, "w w w w w rw w rw rw r r"},
	{"privileged", runtime.Security{Privileged: true}, false, "w w w w w rw w rw rw r r"},
	{"capabilities", runtime.Security{Drop: []string{"ALL"}}, false, "w w w w w rw w rw rw r r"},
	{"runAsUser", runtime.Security{User: id(someUser)}, false, "w w w w - w w - - r r"}, // its group is 0
	{"runAsGroup", runtime.Security{User: id(someUser), Group: id(otherGroup)}, false, "wg wg wg wg wg wg wg - - r -"},
	{"supplementalGroups", runtime.Security{User: id(someUser), Groups: []int64{otherGroup}}, false, "w w w w w w w - - r r"},
	{"fsGroup", runtime.Security{User: id(someUser), Groups: []int64{otherGroup}}, true, "wg wg wg wg wg rwg wg rwg - r r"},
	{"hardened", runtime.Security{
		User: id(someUser), Group: id(ownGroup), Groups: []int64{otherGroup}, NonRoot: true, NoNewPrivs: true, ReadOnlyRoot: true, Drop: []string{"ALL"},
	}, true, "wg wg wg wg wg rwg wg rwg - r r"},
}

// needIdentities: where mounts are links, they lead through directories that only the node's user may enter.
func (h *harness) needIdentities() {
	if h.SubPathFollows {
		h.t.Skip("not for a runtime that cannot mount volumes for another user")
	}
	testenv.Need(h.t, testenv.Root, testenv.Mounts)
}

// claim names a kept volume that is removed after the test's pods.
func (h *harness) claim() string {
	name := "kept-" + string(h.pod().ID)
	h.t.Cleanup(func() {
		for _, id := range h.ids {
			h.stop(id, 0)
		}
		if err := h.rt.RemoveVolume(h.ctx, name); err != nil {
			h.t.Error(err)
		}
	})
	return name
}

// says runs a pod until its container "main" has printed a line "done", and returns what came before.
func (h *harness) says(spec runtime.Spec) string {
	h.t.Helper()
	h.ensure(spec)
	said, _, _ := strings.Cut(h.awaitLog(spec.ID, "main", "done\n"), "done\n")
	return strings.Join(strings.Fields(said), " ")
}

func testIdentitiesAndVolumes(h *harness) {
	h.needIdentities()
	old := func(mode uint32) []runtime.File { return []runtime.File{{Path: "old", Mode: mode}} }
	volumes := []runtime.Volume{
		{Name: "empty"}, {Name: "memory", Memory: true}, {Name: "tmpfs", Memory: true, Top: &runtime.Ownership{Mode: 0o770, GID: otherGroup}},
		{Name: "claim", Claim: h.claim()}, {Name: "local", Claim: "written", Local: true, HostPath: &runtime.HostPath{Path: h.t.TempDir()}},
		{Name: "host", HostPath: &runtime.HostPath{Path: h.t.TempDir()}},
		{Name: "config", Files: old(0o644)}, {Name: "secret", Secret: true, Files: old(0o440)},
	}
	for _, row := range identities {
		var script string
		var mounts []runtime.Mount
		for i, m := range volumeKinds {
			m.Path, m.SubPath = fmt.Sprint("/holon-", i), strings.Replace(m.SubPath, "ROW", row.name, 1)
			mounts = append(mounts, m)
			script += fmt.Sprintf("d=%s; can=\n", h.Path(m.Path))
			if row.name == "root" && m.SubPath == "" && strings.Contains("claim local host", m.Volume) {
				script += "(umask 077; : > $d/old)\n"
			}
			script += "cat $d/old 2>/dev/null && can=r\n"
			if m.Volume != "config" && m.Volume != "secret" {
				script += fmt.Sprintf(`f=$d/by-%s; touch $f 2>/dev/null && can=${can}w && [ $(stat -c %%g $f) = %d ] && can=${can}g`+"\n", row.name, otherGroup)
			}
			script += "echo ${can:--}\n"
		}
		c := h.container("main", script+"echo done")
		c.Mounts, c.Security = mounts, row.security
		spec := h.pod(c)
		if spec.Volumes = volumes; row.fsGroup {
			spec.FSGroup = id(otherGroup)
		}
		if got := h.says(spec); got != row.want {
			h.t.Errorf("%s:\n got %s\nwant %s", row.name, got, row.want)
		}
	}
}

// testPrivateDirectories: a database closes its directory to others, and refuses to start once that has been undone.
func testPrivateDirectories(h *harness) {
	h.needIdentities()
	claim := h.claim()
	for _, fsGroup := range []*int64{nil, id(otherGroup)} { // a second pod, on the same claim
		c := h.container("main", fmt.Sprintf(`for d in %s/db %s %s; do
			[ -d $d ] || mkdir $d; [ -e $d/data ] || { chmod 700 $d; : > $d/data; chmod 600 $d/data; }
			stat -c %%A $d | cut -c6,8-10; done; echo done`, h.Path("/holon-claim"), h.Path("/holon-empty"), h.Path("/holon-memory")))
		c.Security.User = id(someUser)
		c.Mounts = []runtime.Mount{{Volume: "claim", Path: "/holon-claim"}, {Volume: "empty", Path: "/holon-empty"}, {Volume: "memory", Path: "/holon-memory"}}
		spec := h.pod(c)
		top := &runtime.Ownership{Mode: 0o777, UID: someUser}
		spec.FSGroup, spec.Volumes = fsGroup, []runtime.Volume{{Name: "claim", Claim: claim}, {Name: "empty", Top: top}, {Name: "memory", Memory: true, Top: top}}
		const want = "---- ---- ----" // the group cannot write, and others can do nothing
		if got := h.says(spec); got != want {
			h.t.Errorf("a new pod finds %s", got)
		}
		h.awaitState(spec.ID, "main", 0, runtime.Exited)
		if err := h.rt.StartContainer(h.ctx, spec, "main", 1); err != nil {
			h.t.Fatal(err)
		}
		if got := h.says(spec); got != want {
			h.t.Errorf("a container that restarts finds %s", got)
		}
	}
}

// testOOMScore: a score that the runtime may not set keeps no container from starting.
func testOOMScore(h *harness) {
	for _, score := range []int{900, -997} {
		c := h.container("main", "cat /proc/self/oom_score_adj; echo done")
		c.OOMScoreAdj = score
		if got := h.says(h.pod(c)); score > 0 && got != fmt.Sprint(score) {
			h.t.Errorf("oom_score_adj is %s, want %d", got, score)
		}
	}
}
