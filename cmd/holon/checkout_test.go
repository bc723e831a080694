package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/manifests"
	"holon/crdt/state"
	"holon/node/api"
	"holon/node/api/access"
	"holon/node/api/cache"
	"holon/node/api/holonv1"
	"holon/runtime"
)

// podmanNode is a fakeNode whose every image has a VOLUME, unless it is mute about that.
type podmanNode struct {
	*fakeNode
	mute, pulled atomic.Bool
}

func (*podmanNode) Status(context.Context) (holonv1.ClusterStatus, error) {
	members := []holonv1.MemberInfo{{Name: "n1", State: "alive", Runtime: "podman", Level: state.Level}}
	return holonv1.ClusterStatus{Node: "n1", Runtime: "podman", Members: members}, nil
}

func (n *podmanNode) FindImage(context.Context, string) (holonv1.ImageHoldings, error) {
	if n.mute.Load() {
		return holonv1.ImageHoldings{Items: []holonv1.ImageHolding{{Node: "n1", Arch: "amd64", ID: "1b"}}}, nil
	}
	config := &runtime.ImageConfig{Volumes: []string{"/data"}}
	return holonv1.ImageHoldings{Items: []holonv1.ImageHolding{{Node: "n1", Arch: "amd64", ID: "1b", Config: config}}}, nil
}

func (n *podmanNode) PullImage(context.Context, holonv1.ImagePull, func(string)) error {
	n.pulled.Store(true)
	return nil
}

// following applies checkouts as the child of a node does, but outside a jail.
type following struct {
	t      *testing.T
	node   *podmanNode
	socket string
}

func newFollowing(t *testing.T) *following {
	dir := t.TempDir()
	f := &following{t, &podmanNode{fakeNode: startFakeNode(t, dir)}, filepath.Join(dir, "s")}
	ca, err := access.NewCA("testers")
	must(t, err)
	server, err := api.New(api.Config{Backend: f.node, Cache: f.node.cache, CA: ca, Listen: "127.0.0.1:0", SocketPath: f.socket})
	must(t, err)
	done := make(chan error, 1)
	go func() { done <- server.Run(t.Context()) }()
	t.Cleanup(func() { must(t, <-done) })
	return f
}

// apply takes names and texts of files in turn, and returns all that was said. A failure says "failed".
func (f *following) apply(order holonv1.GitOrder, files ...string) (holonv1.GitOutcome, string) {
	order.Root = f.t.TempDir()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(order.Root, files[i])
		must(f.t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(f.t, os.WriteFile(path, []byte(files[i+1]), 0o600))
	}
	var said bytes.Buffer
	a := &client.App{Out: &said, Err: &said, Socket: f.socket, As: order.User, Namespace: order.Namespace}
	// No service ever starts on this node, so a project that is wrongly let through would wait for ten minutes.
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	outcome, err := manifests.ApplyCheckout(ctx, a, "n1", &order)
	if err != nil {
		fmt.Fprintln(&said, "failed:", err)
	}
	return outcome, said.String()
}

func (f *following) expect(order holonv1.GitOrder, want string, files ...string) holonv1.GitOutcome {
	f.t.Helper()
	outcome, said := f.apply(order, files...)
	if !strings.Contains(said, want) || want == "" && strings.Contains(said, "failed") {
		f.t.Fatalf("want %q, got:\n%s", want, said)
	}
	return outcome
}

const (
	shopProject = "name: shop\nservices: {db: {image: 'db:1'}}\n"
	dataClaim   = `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: staging%s},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`
	someMap = "{apiVersion: v1, kind: ConfigMap, metadata: {name: %s, namespace: staging}}\n"
)

func TestAProjectMeansTheSameToAConfinedAccount(t *testing.T) {
	f := newFollowing(t)
	const binding = `{apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: %s, namespace: staging},
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: %s, name: %[1]s}, subjects: [{kind: User, name: %[1]s}]}`
	const reader = `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: reader, namespace: staging},
  rules: [{apiGroups: ["*"], resources: ["*"], verbs: [get, list]}]}`
	f.expect(holonv1.GitOrder{}, "", "a.yaml", fmt.Sprintf(binding, "admin", "ClusterRole"), "b.yaml", fmt.Sprintf(binding, "reader", "Role"), "c.yaml", reader)

	const project = `
name: shop
services:
  db: {image: 'db:1', networks: [back], extra_hosts: ['host:host-gateway']}
networks: {back: {internal: true}}
`
	order := holonv1.GitOrder{Check: true, Namespace: "staging"}
	free, saidFree := f.apply(order, "compose.yaml", project)
	order.User = "admin"
	confined, said := f.apply(order, "compose.yaml", project)
	if len(free.Marks) != 4 || !slices.Equal(free.Marks, confined.Marks) || said != saidFree { // Deployment, Service, claim, NetworkPolicy
		t.Errorf("with all rights %d objects and %q, confined %d and %q", len(free.Marks), saidFree, len(confined.Marks), said)
	}
	f.expect(order, "another project may have the data",
		"compose.yaml", "name: shop\nservices: {db: {image: 'db:1', volumes: ['data:/data']}}\nvolumes: {data: {name: orders}}\n")
	order.User = "reader"
	f.expect(order, "create Deployments", "compose.yaml", project)

	f.node.mute.Store(true)
	f.expect(holonv1.GitOrder{Namespace: "staging", User: "admin"}, "can tell the VOLUMEs",
		"compose.yaml", "name: shop\nservices: {db: {image: 'db:1', pull_policy: always}}\n")
	if !f.node.pulled.Load() {
		t.Error("the image was not pulled")
	}
}

func TestAProjectIsInOnePlace(t *testing.T) {
	f, check := newFollowing(t), holonv1.GitOrder{Check: true, Namespace: "staging"}
	f.expect(check, "the project shop is in the repository twice", "a/compose.yaml", shopProject, "b/compose.yaml", strings.Replace(shopProject, "db:", "web:", 1))
	f.expect(check, "db is in the repository twice", "a/compose.yaml", shopProject, "b/compose.yaml", strings.Replace(shopProject, "shop", "other", 1))

	claim := fmt.Sprintf(dataClaim, ", labels: {compose.holon.dev/project: shop}")
	f.expect(holonv1.GitOrder{SourceUID: "prod"}, "", "claim.yaml", claim, "map.yaml", fmt.Sprintf(someMap, "both"))
	f.expect(check, "", "compose.yaml", shopProject) // that source is gone
	check.Others = map[string]string{"prod": "holon-git/prod"}
	f.expect(check, "belongs to the source holon-git/prod", "compose.yaml", shopProject)
	f.expect(check, "belongs to the source holon-git/prod", "claim.yaml", claim)
	f.expect(check, "", "map.yaml", fmt.Sprintf(someMap, "both"))
}

func TestTheOwnerOfDataIsNotPruned(t *testing.T) {
	f, order := newFollowing(t), holonv1.GitOrder{Prune: true}
	f.expect(order, "", "owner.yaml", fmt.Sprintf(someMap, "owner"), "plain.yaml", fmt.Sprintf(someMap, "plain"))
	for name, owns := range map[string]string{"owner": "a claim", "plain": ""} {
		order.Applied = append(order.Applied, holonv1.GitObject{
			APIVersion: "v1", Kind: "ConfigMap", Resource: state.ConfigMaps, Namespace: "staging", Name: name, Owns: owns,
		})
	}
	done := f.expect(order, "owner is not pruned, because a claim would go with it", "next.yaml", fmt.Sprintf(someMap, "next"))
	if _, there := f.node.cache.Get(cache.Key{Resource: state.ConfigMaps, Namespace: "staging", Name: "owner"}); !there || len(done.Pruned) != 1 {
		t.Errorf("it pruned %v", done.Pruned)
	}
}
