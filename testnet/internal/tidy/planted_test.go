package tidy

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// tidyTree is the smallest tree that breaks no rule: one commented file for everything that the rules name.
func tidyTree() fstest.MapFS {
	tree := fstest.MapFS{"README.md": {Data: []byte("holon\n")}}
	for _, pattern := range named() {
		pkg := strings.TrimSuffix(pattern, "/...")
		if len(orders[pkg]) > 0 && place(pkg, pkg) < 0 {
			continue // a folder without a package of its own
		}
		name := path.Base(pkg)
		tree[pkg+"/"+name+".go"] = &fstest.MapFile{Data: fmt.Appendf(nil, "// Package %s is here.\npackage %s\n", name, name)}
	}
	return tree
}

func checkTree(t *testing.T, tree fstest.MapFS) []violation {
	t.Helper()
	found, err := check(tree, slices.Sorted(maps.Keys(tree)))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestTidyTreeBreaksNoRule(t *testing.T) {
	tree := tidyTree()
	for name, text := range map[string]string{
		"crdt/badger/import.go":         "package badger\nimport (\n\"holon/crdt\"\n\"github.com/dgraph-io/badger/v4\"\n)\n",
		"node/core/internal/run/ok.go":  "package run\nimport \"holon/node/core/internal/plan\"\n",
		"scheduler/ok.go":               "package scheduler\nimport (\"time\"; \"net/netip\"; rand \"math/rand/v2\"; \"k8s.io/api/core/v1\")\nvar D = time.Second\nvar R = rand.New(rand.NewPCG(1, 2))\n",
		"scheduler/shadow.go":           "package scheduler\nfunc f(time interface{ Now() int }) int { return time.Now() }\n",
		"scheduler/plan_test.go":        "package scheduler\nimport (\"os\"; \"testing\"; \"holon/crdt/crdttest\"; \"time\")\nvar now = time.Now()\nvar c = make(chan int)\n",
		"p2p/libp2p/mesh_test.go":       "package libp2p_test\nimport (\"testing\"; \"holon/p2p\"; \"holon/p2p/libp2p\"; \"holon/p2p/p2ptest\")\n",
		"p2p/p2ptest/suite.go":          "package p2ptest\nimport (\"testing\"; \"holon/p2p\")\n",
		"runtime/podman/name.go":        "package podman\nconst host = \"docker." + "io\"\n",
		"node/internal/volume/new/a.go": "// Package new needs no rule of its own.\npackage new\nimport (\"holon/node/core\"; \"holon/node/internal/shell/peers\")\n",
		"go.sum":                        "gcr." + "io/x v1 h1:\n",
		"bin/tool":                      "\x00/ro" + "ot/x",
		"docs/proc.md":                  "read /proc/1/ro" + "ot/etc, https://host/wo" + "rk/ and $DIR/wo" + "rk/\n",
		"runtime/podman/join.go":        "package podman\nvar dir = \"x\" + \"/ro" + "ot/\"\n",
		"crdt/testdata/bad.go":          "package not even Go",
	} {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	for _, v := range checkTree(t, tree) {
		t.Errorf("a tidy tree is refused: %s", v)
	}
}

// TestTidyCatches plants one bug of each kind and asks for exactly the rule
// that is there to catch it.
func TestTidyCatches(t *testing.T) {
	for _, bug := range []struct{ name, file, text, rule string }{
		{"import against the arrow", "crdt/badger/a.go", `package badger; import "holon/node"`, "order"},
		{"testnet in the product", "cmd/holon/a.go", `package holon; import "holon/testnet"`, "order"},
		{"package without a place", "util/a.go", "// Package util is a heap.\npackage util", "order"},
		{"code at the root", "a.go", "// Package holon is a heap.\npackage holon", "order"},
		{"part of the shell outside a feature", "node/internal/misc/a.go", "// Package misc is a heap.\npackage misc", "order"},
		{"part of the core reads a later one", "node/core/internal/plan/a.go", `package plan; import "holon/node/core/internal/run"`, "order"},
		{"test of a part reads a later one", "node/core/internal/roster/a_test.go", `package roster; import "holon/node/core/internal/catalog"`, "order"},
		{"feature reads a later one", "node/internal/volume/a.go", `package volume; import "holon/node/internal/backup/vault"`, "order"},
		{"feature reads its node", "node/internal/volume/a.go", `package volume; import "holon/node"`, "order"},
		{"API reads a feature", "node/api/a.go", `package api; import "holon/node/internal/volume"`, "order"},
		{"kube reads the core", "node/internal/kube/a.go", `package kube; import "holon/node/core"`, "order"},
		{"mesh knows the store", "p2p/a.go", `package p2p; import "holon/crdt"`, "forbidden"},
		{"adapter knows an adapter", "runtime/podman/a.go", `package podman; import "holon/p2p/libp2p"`, "forbidden"},
		{"node knows a runtime by name", "node/a.go", `package node; import "holon/runtime/podman"`, "forbidden"},
		{"test reaches across", "node/a_test.go", `package node; import "holon/crdt/badger"`, "forbidden"},
		{"core reads the API", "node/core/a.go", `package core; import "holon/node/api/rbac"`, "forbidden"},
		{"shim grows", "runtime/process/shim/a.go", `package shim; import "holon/runtime"`, "forbidden"},
		{"client knows a command", "cmd/holon/client/a.go", `package client; import "holon/cmd/holon/daemon"`, "forbidden"},
		{"test package in the product", "node/a.go", `package node; import "holon/p2p/p2ptest"`, "testing"},
		{"pure package reads an impure one", "node/core/a.go", `package core; import "holon/node/network/proxy"`, "purity"},
		{"goroutine in a part of the core", "node/core/internal/show/a.go", `package show; func f() { go f() }`, "purity"},
		{"goroutine", "crdt/a.go", `package crdt; func f() { go f() }`, "purity"},
		{"select", "crdt/state/a.go", `package state; func f() { select {} }`, "purity"},
		{"channel", "p2p/swim/a.go", `package swim; type t chan int`, "purity"},
		{"send", "p2p/cert/a.go", `package cert; func f() { ch <- 1 }`, "purity"},
		{"receive", "p2p/cert/a.go", `package cert; func f() { <-ch }`, "purity"},
		{"clock", "scheduler/a.go", `package scheduler; import "time"; var t = time.Now()`, "purity"},
		{"clock as a value", "scheduler/a.go", `package scheduler; import "time"; var f = time.Since`, "purity"},
		{"clock by another name", "scheduler/a.go", `package scheduler; import x "time"; var t = x.NewTimer(1)`, "purity"},
		{"clock without a name", "scheduler/a.go", `package scheduler; import . "time"; var t = Now()`, "purity"},
		{"time zone of the machine", "scheduler/a.go", `package scheduler; import "time"; var l = time.Local`, "purity"},
		{"global dice", "node/core/a.go", `package core; import "math/rand/v2"; var n = rand.IntN(6)`, "purity"},
		{"standard output", "node/core/a.go", `package core; import "fmt"; func f() { fmt.Println() }`, "purity"},
		{"key from nowhere", "p2p/cert/a.go", `package cert; import "crypto/ecdsa"; var k, _ = ecdsa.GenerateKey(c, r)`, "purity"},
		{"unlisted library", "crdt/a.go", `package crdt; import "github.com/google/uuid"`, "purity"},
		{"unlisted part of a library", "crdt/a.go", `package crdt; import "k8s.io/apimachinery/pkg/util/wait"`, "purity"},
		{"libp2p elsewhere", "node/a.go", `package node; import "github.com/libp2p/go-libp2p/core/peer"`, "library owner"},
		{"multiaddr elsewhere", "p2p/a_test.go", `package p2p; import "github.com/multiformats/go-multiaddr"`, "library owner"},
		{"Badger elsewhere", "node/a.go", `package node; import "github.com/dgraph-io/badger/v4"`, "library owner"},
		{"Podman elsewhere", "cmd/holon/a.go", `package holon; import "github.com/containers/podman/v5/pkg/bindings"`, "library owner"},
		{"client-go elsewhere", "node/a.go", `package node; import "k8s.io/client-go/rest"`, "library owner"},
		{"HTTP streams elsewhere", "node/a.go", `package node; import "k8s.io/apimachinery/pkg/util/httpstream/spdy"`, "library owner"},
		{"testing in the product", "node/a.go", `package node; import "testing"`, "testing"},
		{"rapid in the product", "node/a.go", `package node; import "pgregory.net/rapid"`, "testing"},
		{"two package comments", "node/a.go", "// Package node again.\npackage node", "package comment"},
		{"no package comment", "node/node.go", "package node", "package comment"},
		{"path of this machine", "docs/a.md", "see /wo" + "rk/main\n", "machine path"},
		{"path of this machine, quoted", "node/a.go", "package node\nconst p = \"/ro" + "ot/.holon\"\n", "machine path"},
		{"registry in an example", "examples/a.yaml", "image: docker." + "io/library/nginx\n", "registry host"},
		{"registry in a script", "testnet/a.sh", "GOPROXY=https://proxy.golang." + "org\n", "registry host"},
		{"registry in code", "node/a.go", "package node\nconst h = \"registry.k8s." + "io\"\n", "registry host"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			tree := tidyTree()
			tree[bug.file] = &fstest.MapFile{Data: []byte(bug.text)}
			wantOnly(t, checkTree(t, tree), bug.rule)
		})
	}
	for _, rule := range []string{"crypto/rand", "math/rand", "sync", "sync/atomic", "context", "log", "log/slog", "os", "os/exec", "net", "net/http", "runtime", "hash/maphash", "unsafe"} {
		t.Run("import of "+rule, func(t *testing.T) {
			tree := tidyTree()
			tree["crdt/a.go"] = &fstest.MapFile{Data: fmt.Appendf(nil, "package crdt; import %q", rule)}
			wantOnly(t, checkTree(t, tree), "purity")
		})
	}
	t.Run("rule without a package", func(t *testing.T) {
		tree := tidyTree()
		delete(tree, "scheduler/scheduler.go")
		wantOnly(t, checkTree(t, tree), "absent package")
	})
}

func wantOnly(t *testing.T, found []violation, rule string) {
	t.Helper()
	if len(found) == 0 {
		t.Fatalf("the planted bug got past the rule %q", rule)
	}
	for _, v := range found {
		if v.rule != rule {
			t.Errorf("wanted only the rule %q to speak, got %s", rule, v)
		}
	}
}
