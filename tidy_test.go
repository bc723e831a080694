// Package holon_test checks the shape of the tree itself: who may import whom,
// which packages only compute, and what committed text must not say.
package holon_test

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	module           = "holon"
	maxFunctionLines = 100
	maxFileLines     = 700
)

// imports is the whole import graph of this module: a package may import the
// packages of its own row, and nothing else of ours. A package missing here
// fails the test, so adding one is a decision and not an accident.
var imports = map[string][]string{
	"crdt":                  {},
	"crdt/seal":             {"crdt"},
	"crdt/state":            {"crdt", "crdt/seal", "crdt/state/schema", "crdt/state/valid"},
	"crdt/state/defaults":   {"crdt/state"},
	"crdt/state/schema":     {"crdt/state/valid"},                      // a table; in its test: the types it covers
	"crdt/state/valid":      {},                                        // Kubernetes' rules
	"crdt/state/schema/gen": {"crdt/state/schema", "crdt/state/valid"}, // writes it
	"crdt/crdttest":         {"crdt"},
	"crdt/badger":           {"crdt"},
	"crdt/snapshot":         {"crdt"},
	"scheduler":             {"crdt", "crdt/state", "crdt/state/valid"},
	"p2p/hostaddr":          {},
	"p2p/ports":             {},
	"p2p":                   {},
	"p2p/cert":              {"p2p"},
	"p2p/swim":              {},
	"p2p/quorum":            {},
	"p2p/p2ptest":           {"p2p"},
	"p2p/libp2p":            {"p2p/hostaddr", "p2p", "p2p/cert", "p2p/pairing", "p2p/ports"},
	"p2p/pairing":           {"p2p/cert"},
	"runtime":               {"runtime/termlog", "runtime/unmount"},
	"runtime/runtimetest":   {"runtime", "runtime/guard", "runtime/process/proc"},
	"runtime/podman":        {"runtime", "runtime/guard"},
	"runtime/guard":         {},
	"runtime/termlog":       {},
	"runtime/unmount":       {},
	"node/core/replica":     {"crdt", "crdt/state", "node/core/internal/frame", "p2p"}, // of p2p the names of peers, and how much a frame carries
	"node/core/pod":         {"crdt/state", "runtime"},                                 // of runtime the data types
	"node/core/clone":       {"crdt/state"},
	"node/core/clock":       {},
	"node/core/rollout":     {"crdt/state"},
	"node/core/allot":       {"crdt", "crdt/state", "node/network"}, // of the last which addresses are taken
	"node/core/edits":       {"crdt", "crdt/state"},
	"node/core/carried":     {"crdt/state", "node/network", "crdt/state/defaults"},
	"node/core/subnets":     {"crdt", "crdt/state", "node/network"},
	"node/core/steady":      {"p2p"},                                                                                                    // of it the ID of a peer
	"node/core/pressure":    {"crdt/state", "runtime"},                                                                                  // of runtime a data type
	"node/core/podspec":     {"crdt", "crdt/state", "crdt/state/valid", "node/names", "node/network", "runtime", "crdt/state/defaults"}, // of the last two the data types
	"node/core/autoscale":   {"crdt/state", "crdt/state/valid"},                                                                         // of state what is said of a look
	"node/core": {
		"crdt", "crdt/state", "node/core/clock", "node/core/clone", "node/core/edits", "node/core/pod", "node/core/podspec",
		"node/core/pressure", "node/core/replica", "node/core/steady", "node/disk", "node/network", "p2p", "p2p/cert", "p2p/swim", "runtime", "scheduler",
	},
	"node/core/internal/backup":          {"crdt", "crdt/state", "crdt/state/valid", "node/core/replica", "runtime", "scheduler"},
	"node/core/internal/traffic/balance": {"crdt/state", "crdt/state/defaults", "crdt/state/valid", "p2p/ports"},
	"node/core/internal/handover":        {"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid"},
	"node/core/internal/catalog":         {"crdt", "crdt/state", "crdt/state/defaults", "p2p/swim", "scheduler"},
	"node/core/internal/frame":           {},
	"node/core/internal/definitions":     {"crdt", "crdt/state"},
	"node/core/internal/gc":              {"crdt", "crdt/state"},
	"node/core/internal/evict":           {"crdt/state", "scheduler"},
	"node/core/internal/parttest": {
		"crdt", "crdt/state", "node/core/clock", "node/core/edits", "node/core/internal/catalog", "node/core/internal/roster",
		"node/core/internal/step", "node/core/internal/agreement/votes", "node/core/internal/workload", "node/core/replica", "p2p/swim",
	},
	"node/core/internal/plan":   {"crdt", "crdt/state", "crdt/state/defaults", "node/internal/lib/quota", "node/core/rollout", "runtime", "scheduler"},
	"node/core/internal/report": {"crdt/state", "node/core/clock", "node/core/replica", "p2p", "p2p/swim"},
	"node/core/internal/roster": {
		"crdt", "crdt/state", "node/core/clock", "node/core/clone", "node/core/replica", "node/core/steady", "node/core/subnets",
		"node/network", "p2p", "p2p/cert", "p2p/swim", "runtime",
	},
	"node/core/internal/run": {
		"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/core/clock", "node/core/pod", "node/core/podspec", "node/core/pressure", "node/network", "runtime",
		"scheduler",
	},
	"node/core/internal/agreement/votes":   {"crdt", "crdt/state", "crdt/state/valid", "node/core/replica", "p2p", "p2p/quorum"},
	"node/core/internal/agreement/referee": {"crdt", "crdt/state", "p2p", "scheduler"},
	"node/core/internal/agreement/leases":  {"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "p2p/quorum"},
	"node/core/internal/agreement/fences":  {"crdt/state", "crdt/state/valid", "p2p", "p2p/quorum", "runtime"},
	"node/core/internal/volume/replicated": {"crdt/state", "crdt/state/valid", "node/core/replica", "node/disk", "node/disk/mirror", "p2p/quorum", "scheduler"},
	"node/core/internal/volume/move":       {"crdt/state"},
	"node/core/internal/volume/trash":      {"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/core/pressure", "node/core/replica", "runtime"},
	"node/core/internal/scale":             {"crdt", "crdt/state", "node/core/autoscale", "runtime", "scheduler"},
	"node/core/internal/traffic/floats":    {"crdt/state", "node/network", "p2p/swim"},
	"node/core/internal/traffic/services":  {"p2p/swim", "crdt", "crdt/state", "crdt/state/defaults", "node/core/allot", "node/core/carried", "node/network"},
	"node/core/internal/show":              {"crdt", "crdt/state", "node/core/rollout", "p2p", "p2p/swim", "scheduler"},
	"node/core/internal/snapshot":          {"crdt", "crdt/state"},
	"node/core/internal/step": {
		"crdt", "crdt/state", "node/core/clock", "node/core/edits", "node/core/pressure", "node/core/replica", "node/network", "p2p", "runtime",
	},
	"node/core/internal/storage":  {"crdt", "crdt/state", "crdt/state/valid", "node/core/pod", "runtime", "scheduler"},
	"node/core/internal/workload": {"crdt", "crdt/state", "crdt/state/defaults", "node/core/clock", "node/core/rollout", "scheduler"},

	"runtime/process": {"runtime", "runtime/guard", "runtime/process/crilog", "runtime/process/proc", "runtime/process/shim", "runtime/process/statefile"},
	"runtime/process/shim": { // not runtime, which would make every shim larger
		"runtime/process/crilog", "runtime/process/proc", "runtime/process/statefile", "runtime/termlog", "runtime/unmount",
		"runtime/guard",
		"runtime/join",
		"runtime/share",
	},
	"runtime/process/shim/cmd":  {"runtime/guard", "runtime/process/shim"},
	"runtime/process/crilog":    {},
	"runtime/process/proc":      {},
	"runtime/process/statefile": {},

	"node/disk":        {},
	"node/disk/mirror": {"node/disk"},
	"node/disk/agent":  {"node/disk", "node/internal/lib/pinned", "runtime"},

	"node/disk/agent/internal/shm":    {},
	"node/disk/agent/internal/image":  {"node/disk", "node/disk/mirror"},
	"node/disk/agent/internal/fuse":   {"node/disk/mirror"}, // in its test: the longest write
	"node/disk/agent/internal/ext4":   {},
	"node/disk/agent/internal/holder": {},
	"node/disk/agent/internal/stream": {"node/disk", "node/disk/mirror"},
	"node/disk/agent/internal/volume": {"node/disk", "node/disk/mirror"},
	"node/internal/lib/pinned":        {"runtime/share"},
	"node/internal/volume/replicated": {"crdt/state", "node/api/cache", "node/core", "node/disk", "node/disk/agent", "runtime"},

	"node/network":             {},
	"node/network/networktest": {"node/network"},
	"node/network/proxy":       {"node/network", "node/network/datagram", "node/network/listen", "node/network/networktest", "node/network/trunk", "runtime/join", "runtime/share"},
	"node/network/policy":      {"node/network"},
	"node/network/route":       {},
	"node/network/nft":         {"node/network", "node/network/networktest", "node/network/proxy"}, // in its tests: what is behind it
	"node/network/listen":      {},
	"node/acme":                {},
	"node/network/datagram":    {},
	"node/network/trunk":       {"node/network", "runtime/share"},
	"node/network/direct":      {"node/network", "node/network/listen", "node/internal/lib/pinned", "node/network/trunk"}, // its tests speak that
	"node/network/wireguard":   {"node/network", "node/network/route"},
	"node/network/agent": {
		"node/ingress", "node/network/datagram", "node/network/listen",
		"node/network/direct", "node/network/nft", "node/network/trunk", "node/network/wireguard",
		"node/network/internal/hostports", "node/network/internal/steer",
		"node/names", "node/names/dns", "node/network", "node/network/networktest", "node/network/proxy", "node/network/route",
		"node/network/internal/mdns",
		"node/network/internal/firewall",
		"node/network/internal/source",
		"node/network/internal/lan", "crdt/state",
		"runtime/join",
	},
	"node/ingress":   {"crdt/state", "node/acme", "node/network", "node/network/proxy", "node/names"},
	"node/names":     {"node/network"},
	"node/names/dns": {"node/names", "node/network", "node/network/listen"},

	"node/api/rbac":        {},
	"node/api/access":      {"crdt/state", "crdt/state/defaults", "node/api/cache", "node/api/rbac", "node/internal/kube/defaults"},
	"node/api/cache":       {"crdt/state", "crdt/state/valid"}, // what each namespace is given
	"node/api/fields":      {"crdt/state/valid"},               // in its test: the defaults that need no word
	"node/api/kinds":       {"crdt/state", "crdt/state/schema", "crdt/state/valid", "node/api/access", "node/api/cache", "node/api/fields", "node/api/rbac"},
	"node/api/openapi":     {"node/api"}, // in its test: what is served
	"node/api/view":        {"crdt", "crdt/state", "node/api/cache", "node/api/kinds"},
	"node/web":             {"node/api/access"}, // how long a session lasts
	"node/api/owners":      {"crdt/state", "crdt/state/schema", "node/api/kinds"},
	"node/api/encoding":    {"node/api/kinds"},
	"node/api/openapi/gen": {"node/api", "node/api/openapi"}, // writes its schemas
	"node/api": {
		"node/api/view", "crdt/state/defaults", "node/internal/kube/admission", "node/internal/kube/defaults", "node/internal/kube/custom", "node/internal/kube/limits", "node/internal/kube/webhook",
		"crdt", "crdt/seal", // for a Backend of its tests
		"crdt/state", "crdt/state/valid", "crdt/state/schema", "node/api/cache", "node/api/fields", "node/api/openapi", "node/api/rbac", "node/api/access", "node/api/kinds", "node/api/owners", "node/api/encoding",
		"runtime",
		"node/network",
	},
	"node/network/float":                {"crdt/state", "node/network"},
	"node/network/internal/lan":         {"crdt/state", "node/network", "node/network/float", "p2p/hostaddr"},
	"node/network/internal/hostports":   {},
	"node/network/internal/steer":       {"node/network"},
	"node/network/internal/firewall":    {"node/network", "node/network/nft", "node/network/route"},
	"node/network/internal/source":      {"node/network", "node/network/listen", "node/network/networktest", "node/network/nft", "node/network/route"},
	"node/network/internal/mdns":        {"node/internal/lib/localnames", "node/network"},
	"testnet/live/conformance":          {"testnet/live/hosts"},
	"testnet/live/conformance/suite":    {},
	"testnet/live/real":                 {"testnet/live/hosts"},
	"testnet/machines":                  {},
	"testnet/machines/crossed":          {"node/disk", "node/disk/agent"},
	"testnet/differential":              {},
	"testnet/upstream":                  {"node/api/rbac"},
	"runtime/share":                     {},
	"runtime/join":                      {},
	"cmd/holon/compose/internal/source": {},
	"node/internal/kube/defaults":       {"crdt/state", "crdt/state/defaults", "node/api/cache"},
	"node/internal/snapshot":            {"crdt", "crdt/seal", "crdt/snapshot", "crdt/state", "node/api", "node/core", "node/image", "runtime"},
	"node/internal/shell/datadir":       {"crdt", "crdt/seal", "crdt/state", "node/core", "node/network", "p2p", "p2p/cert"},
	"node/internal/shell/events":        {"crdt/state", "node/api", "node/api/cache", "node/core", "p2p"},
	"node/internal/monitor/explain": {
		"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/api", "node/api/cache", "node/api/kinds", "node/api/view", "node/core", "node/network",
		"node/network/policy", "p2p", "runtime",
	},
	"node/internal/monitor/problems": {
		"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/api/cache", "node/api/kinds", "node/api/view", "node/core",
	},
	"node/internal/monitor/usage":   {"crdt/state", "node/api/cache", "node/api/view", "node/core", "runtime"},
	"node/internal/monitor/metrics": {"crdt/state", "node/api", "node/api/cache", "node/api/kinds", "node/api/view", "node/core", "runtime"},
	"node/internal/shell/host":      {"crdt/state", "node/api", "node/core", "node/names", "node/network", "runtime"},
	"node/internal/images": {
		"crdt", "crdt/state", "crdt/state/defaults", "node/api", "node/api/cache", "node/core", "node/image", "node/image/auth", "p2p", "runtime", "scheduler",
	},
	"node/internal/images/unused": {"runtime"},
	"node/internal/gitops/git":    {"crdt/state"},
	"node/internal/gitops/plan":   {"crdt/state"},
	"node/internal/gitops":        {"crdt/state", "node/api", "node/api/cache", "node/api/kinds", "node/api/rbac", "node/core"},
	"node/internal/traffic/ingresses": {
		"crdt/state", "crdt/state/defaults", "node/acme", "node/api", "node/api/cache", "node/api/kinds", "node/core", "node/ingress",
		"node/network", "runtime",
	},
	"node/internal/security/keys": {
		"crdt", "crdt/seal", "crdt/state", "node/api", "node/api/access", "node/api/cache", "node/core", "p2p", "p2p/cert", "runtime",
		"scheduler",
	},
	"node/internal/shell/object":     {"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/api", "node/api/cache", "node/api/kinds", "node/api/view", "node/core"},
	"node/internal/kube/webhook":     {},
	"node/internal/kube/custom":      {"crdt/state", "crdt/state/schema", "crdt/state/valid", "node/api/cache", "node/api/kinds", "node/api/openapi", "node/core"},
	"node/internal/kube/admission":   {"crdt/state", "crdt/state/valid", "node/api/cache", "node/api/kinds", "node/api/rbac"},
	"node/internal/lib/quota":        {"crdt/state", "crdt/state/valid"},
	"node/internal/kube/limits":      {"crdt/state", "crdt/state/valid", "node/api/cache", "node/api/kinds"},
	"node/internal/shell/peers":      {"node/api", "node/core", "p2p"},
	"node/internal/shell/projection": {"crdt", "crdt/state", "node/api/cache", "node/api/kinds", "node/core"},
	"node/internal/backup/restore": {
		"crdt", "crdt/snapshot", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/api", "node/api/cache", "node/core", "runtime",
	},
	"node/internal/pods/session": {"crdt/state", "node/api", "node/api/access", "node/api/cache", "node/core", "p2p", "runtime"},
	"node/internal/traffic": {
		"crdt/state", "node/api/cache", "node/api/kinds", "node/core", "node/network", "node/network/agent", "node/network/policy",
		"node/network/trunk", "p2p", "runtime", "crdt/state/defaults",
	},
	"node/internal/lib/localnames":           {"node/network"},
	"node/internal/monitor/alerts":           {"crdt/state"},
	"node/internal/monitor/notify":           {"crdt/state", "node/api", "node/api/cache", "node/api/view", "node/core"},
	"node/image/internal/transfer":           {"p2p"},
	"node/internal/volume":                   {"crdt", "crdt/state", "node/core"},
	"node/internal/backup":                   {"crdt/state", "node/api", "node/api/cache"},
	"node/internal/security/rotation":        {"crdt/state", "node/api", "node/api/access", "node/api/cache", "node/core", "p2p", "p2p/cert"},
	"node/internal/backup":                   {"crdt/state", "node/api", "node/core", "runtime"},
	"node/internal/backup/vault":             {"crdt/state", "node/api", "node/api/cache", "node/core", "p2p"},
	"node/internal/volume/move":              {"crdt/state", "node/api", "node/api/cache", "node/core", "p2p", "runtime"},
	"node/internal/volume/convert":           {"crdt/state", "crdt/state/valid", "node/api", "node/api/cache", "node/core", "runtime"},
	"node/internal/volume/archive":           {"crdt", "crdt/state", "node/api", "node/api/access", "node/api/cache", "node/core", "p2p", "runtime"},
	"node/internal/volume":                   {"crdt", "crdt/state", "node/api", "node/api/cache", "node/core", "runtime"},
	"node/internal/pods":                     {"node/core", "runtime", "runtime/guard"},
	"node/internal/backup/target":            {},
	"node/internal/backup/target/targettest": {"node/internal/backup/target"},
	"node/internal/backup/restic":            {"crdt/state"}, // in its tests: retention is compared with restic's
	"node/internal/backup/restic/measure":    {"node/internal/backup/restic", "node/internal/backup/target"},
	"node/internal/pods/devices":             {"crdt/state", "crdt/state/valid", "node/core", "runtime"},
	"node/internal/volume/nfs":               {"runtime"},
	"node/internal/volume/tree":              {},
	"cmd/holon/internal/addresses":           {"cmd/holon/client", "cmd/holon/term", "crdt/state"},
	"cmd/holon/internal/receivers":           {"cmd/holon/client", "cmd/holon/term", "crdt/state", "node/api"},
	"cmd/holon/internal/follow":              {"cmd/holon/client", "cmd/holon/internal/manifests", "cmd/holon/term", "crdt/state", "node/api"},
	"cmd/holon/internal/adopt":               {"cmd/holon/client", "cmd/holon/term", "crdt/state/defaults"},
	"cmd/holon/internal/backups":             {"cmd/holon/client", "cmd/holon/internal/cli", "cmd/holon/internal/offsite", "cmd/holon/term", "crdt/state", "node/api"},
	"cmd/holon/internal/offsite":             {"cmd/holon/client", "cmd/holon/term", "crdt/state", "node/api"},
	"cmd/holon/internal/cli":                 {"cmd/holon/client", "cmd/holon/term", "crdt/state", "node/api"},
	"cmd/holon/internal/cluster":             {"cmd/holon/client", "cmd/holon/internal/cli", "cmd/holon/term", "node/api", "node/api/kinds", "node/api/view"},
	"cmd/holon/internal/images":              {"cmd/holon/client", "cmd/holon/internal/cli", "cmd/holon/term", "node/api", "node/image", "runtime"},
	"cmd/holon/internal/inspect":             {"cmd/holon/client", "cmd/holon/internal/cli", "cmd/holon/term", "crdt/state"},
	"cmd/holon/internal/manifests": {
		"crdt/state", "crdt/state/defaults", "node/api", // for a followed repository
		"cmd/holon/client", "cmd/holon/compose", "cmd/holon/internal/cli", "cmd/holon/internal/images", "cmd/holon/term", "crdt/state/schema",
		"node/web", // of it a data type
	},
	"cmd/holon/internal/nodes": {
		"cmd/holon/client", "cmd/holon/daemon", "cmd/holon/internal/cli", "cmd/holon/local", "cmd/holon/term", "crdt/state", "crdt/state/valid", "node/api",
		"node/api/access", "node/api/view", "node/core", "p2p", "p2p/cert", "p2p/libp2p", "p2p/pairing",
	},
	"cmd/holon/internal/pods":      {"cmd/holon/client", "cmd/holon/internal/cli", "cmd/holon/internal/manifests", "cmd/holon/local", "cmd/holon/term"},
	"cmd/holon/internal/workloads": {"cmd/holon/client", "cmd/holon/internal/cli", "cmd/holon/internal/manifests", "cmd/holon/term", "crdt/state"},

	"node/image":      {"node/image/internal/transfer", "p2p", "runtime"},
	"node/image/auth": {"runtime"}, // of it a data type
	"node": {
		"runtime/guard", "node/disk",
		"crdt", "crdt/seal", "crdt/snapshot", "crdt/state", "crdt/state/schema", "node/api", "node/api/access", "node/api/cache",
		"node/api/kinds", "node/api/view", "node/core", "node/image", "node/network", "node/network/agent", "p2p", "p2p/cert", "runtime",
	},
	"cmd/holon/term":   {},                                                                                // streams and flags
	"cmd/holon/local":  {"runtime", "runtime/guard"},                                                      // files and processes
	"cmd/holon/client": {"cmd/holon/local", "cmd/holon/term", "crdt/state", "node/api", "node/api/kinds"}, // of the last two the kinds
	"cmd/holon/testnet": {
		"cmd/holon/client", "cmd/holon/local", "cmd/holon/term", "node/api", "runtime", "runtime/podman", "runtime/process",
		"node/names", "node/network", "node/network/agent", "node/network/nft", "node/network/route", "node/disk/agent",
	},
	"cmd/holon/explain": {"cmd/holon/client", "cmd/holon/term", "node/api/openapi"},
	"cmd/holon/foreign": {"cmd/holon/client", "cmd/holon/local", "cmd/holon/term"},
	"cmd/holon/ui":      {"cmd/holon/client", "cmd/holon/term", "node/api", "node/api/access", "node/api/view", "node/web"},
	"cmd/holon/daemon": {
		"node/web", "node/disk/agent",
		"cmd/holon/local", "cmd/holon/term", "crdt/badger", "crdt/state", "node", "node/api", "node/api/cache", "node/api/access", "node/core", "p2p", "p2p/cert", "p2p/hostaddr",
		"cmd/holon/client", "node/network", "node/network/agent", "p2p/libp2p", "p2p/pairing", "p2p/ports", "p2p/swim", "runtime", "runtime/podman", "runtime/process",
	},
	"cmd/holon/dist":   {"cmd/holon/daemon", "cmd/holon/term"},
	"cmd/holon/update": {"cmd/holon/client", "cmd/holon/daemon", "cmd/holon/term", "node/api"},
	"cmd/holon/snapshot": {
		"cmd/holon/internal/cli",
		"cmd/holon/client", "cmd/holon/daemon", "cmd/holon/local", "cmd/holon/term", "crdt", "crdt/badger", "crdt/snapshot", "crdt/state", "node", "node/api", "node/api/kinds",
		"cmd/holon/internal/cli", "cmd/holon/internal/offsite",
	},
	"cmd/holon": {
		"runtime/guard",
		"cmd/holon/client", "cmd/holon/daemon", "cmd/holon/dist", "cmd/holon/explain", "cmd/holon/foreign", "cmd/holon/internal/adopt", "cmd/holon/internal/addresses",
		"cmd/holon/internal/receivers", "cmd/holon/internal/follow",
		"cmd/holon/internal/backups",
		"cmd/holon/internal/cli", "cmd/holon/internal/cluster", "cmd/holon/internal/images", "cmd/holon/internal/inspect",
		"cmd/holon/internal/manifests", "cmd/holon/internal/nodes", "cmd/holon/internal/pods", "cmd/holon/internal/workloads",
		"cmd/holon/local", "cmd/holon/snapshot", "cmd/holon/term", "cmd/holon/testnet", "cmd/holon/ui", "cmd/holon/update", "crdt",
		"crdt/snapshot", "crdt/state", "node/api", "node/api/access", "node/api/cache", "node/api/kinds", "node/api/view", "p2p/cert", "runtime/process",
	},

	"cmd/holon/compose":         {"cmd/holon/client", "cmd/holon/compose/convert", "cmd/holon/internal/cli", "cmd/holon/term", "crdt/state/defaults", "node/api", "runtime", "crdt/state", "crdt/state/valid", "cmd/holon/compose/internal/source"},
	"cmd/holon/compose/convert": {"crdt/state", "crdt/state/defaults", "crdt/state/valid", "node/api/fields", "runtime"}, // in its test: what a node would warn of

	"scheduler/schedulertest": {"crdt", "crdt/state", "scheduler"},
	"testnet": {
		"crdt/state/schema", "crdt/state/valid", "p2p/quorum",
		"node/network/float", "node/disk", "node/disk/mirror",
		"crdt", "crdt/state", "crdt/state/defaults", "crdt/state/valid", "scheduler", "node/core", "node/network", "p2p", "p2p/cert", "p2p/swim",
		"runtime", "runtime/runtimetest", "testnet/check", "testnet/story",
	},
	"testnet/internal/compat": {},
	"testnet/check":           {"crdt", "crdt/state", "scheduler", "node/core", "runtime"},
	"examples/web":            {}, // the server of examples/web.yaml
	"testnet/golden":          {},
	"testnet/manual":          {},
	"testnet/registry":        {},
	"testnet/live":            {"testnet/live/hosts", "testnet/story", "runtime"},
	"testnet/live/hosts":      {},
	"testnet/install":         {},
	"testnet/story":           {},
	"testnet/kube":            {}, // modules of its own: what clients of Kubernetes need
	"testnet/kube/kubectl":    {},
	"testnet/clients":         {},
	"testnet/bench": { // a module of its own, for the sake of what holon is compared with
		"crdt", "crdt/badger", "crdt/state", "node", "node/api", "node/api/cache", "node/api/access", "node/core", "node/network", "node/network/agent", "p2p", "p2p/cert", "p2p/libp2p", "p2p/swim", "runtime",
		"scheduler/schedulertest", "testnet/live/hosts",
	},
}

// parts lists the packages of an internal folder in the order in which they build on each other. A part
// may import those before it and none after it, and the package above the folder may import all. For the
// core, this is also the order in which settle runs them. Other imports need a row in the table above.
var parts = map[string][]string{
	"node/core/internal": {
		"frame", "step", "roster", "definitions", "catalog", "votes", "gc", "referee", "leases", "storage", "workload", "handover", "plan", "move", "fences", "run", "custody", "relocate", "trash", "show", "balance", "services", "floats", "scale", "snapshots", "backups", "report",
	},
	"node/disk/agent/internal": {"shm", "image", "fuse", "ext4", "holder", "stream", "volume"},
	"node/internal": {
		"pinned", "adoption", "webhook", "custom", "admission", "quota", "limits", "localnames", "object", "projection", "transfer", "tree", "target", "restic", "datadir", "devices", "nfs", "peers", "events", "disks", "host", "usage", "metrics", "rebind", "volumes", "archive", "conversion", "keys", "rotation", "vault", "backup", "session", "unused", "images", "traffic", "ingresses", "restore", "worker", "relocation", "saver", "backupcheck", "problems", "explain", "alerts", "notify", "git", "gitplan", "gitops",
	},
}

// partOf finds the folder of a part and its place in the order there; -1 if the package is no part.
func partOf(pkg string) (folder string, place int) {
	return path.Dir(pkg), slices.Index(parts[path.Dir(pkg)], path.Base(pkg))
}

// testPackages hold property tests and conformance suites. Test files of any
// package may import them; only they may import "testing" outside a test file.
var testPackages = []string{"node/internal/backup/target/targettest", "node/core/internal/parttest", "testnet/golden", "testnet/manual", "testnet/registry", "crdt/crdttest", "p2p/p2ptest", "runtime/runtimetest", "scheduler/schedulertest", "node/network/networktest"}

// testLibraries are for test files and testPackages only.
var testLibraries = []string{"testing", "pgregory.net/rapid", "github.com/rogpeppe/go-internal", "github.com/stretchr/testify", "github.com/google/go-containerregistry"}

// pure packages compute; they never wait, spawn, read a clock or roll dice of
// their own. What they need of the world comes in as an argument. The parts of a pure package are pure.
var pure = []string{"node/internal/lib/quota", "node/disk", "node/disk/mirror", "node/internal/gitops/plan", "node/internal/images/unused", "node/internal/monitor/alerts", "node/internal/lib/localnames", "cmd/holon/compose/convert", "crdt", "crdt/seal", "crdt/state", "crdt/state/defaults", "crdt/snapshot", "crdt/state/schema", "crdt/state/valid", "p2p/cert", "p2p/pairing", "p2p/swim", "p2p/quorum", "scheduler", "node/core", "node/core/allot", "node/core/autoscale", "node/core/carried", "node/core/rollout", "node/core/steady", "node/core/subnets", "node/core/clone", "node/core/clock", "node/core/edits", "node/core/replica", "node/core/pod", "node/core/podspec", "node/core/pressure", "node/api/fields", "node/api/rbac", "node/names", "node/network/policy", "node/network/float"}

// impureImports are banned from pure packages with everything below them,
// except what pureExceptions names.
var impureImports = []string{
	"os", "net", "sync", "context", "log", "crypto/rand", "math/rand", "hash/maphash",
	"runtime", "syscall", "unsafe", "io/ioutil", "plugin", "expvar", "database/sql",
}

var pureExceptions = map[string]string{
	"net/url":      "URLs as data",
	"net/netip":    "addresses as data",
	"math/rand/v2": "generators seeded by an argument; impureCalls has its global functions",
}

// pureLibraries are the third-party modules that pure packages may use: types,
// codecs and containers, without goroutines or clocks in what we call.
var pureLibraries = map[string]string{
	"k8s.io/api":                                    "Kubernetes object types",
	"k8s.io/apimachinery/pkg/api/equality":          "comparison of objects that knows quantities",
	"k8s.io/apimachinery/pkg/api/resource":          "quantities",
	"k8s.io/apimachinery/pkg/api/validation":        "Kubernetes' own rules for names and metadata",
	"k8s.io/apimachinery/pkg/apis/meta/v1":          "object metadata types",
	"k8s.io/apimachinery/pkg/fields":                "field selectors",
	"k8s.io/apimachinery/pkg/labels":                "label selectors",
	"k8s.io/apimachinery/pkg/runtime":               "Object, RawExtension and the type-to-kind tables",
	"k8s.io/apimachinery/pkg/selection":             "selector operators",
	"k8s.io/apimachinery/pkg/types":                 "UID and NamespacedName",
	"k8s.io/apimachinery/pkg/util/intstr":           "maxSurge and ports: a number or a string",
	"k8s.io/apimachinery/pkg/util/json":             "the number rules of Kubernetes' JSON",
	"k8s.io/apimachinery/pkg/util/sets":             "sets",
	"k8s.io/apimachinery/pkg/util/strategicpatch":   "merge keys as the Kubernetes types declare them",
	"k8s.io/apimachinery/pkg/util/validation":       "Kubernetes' own rules for names and values",
	"k8s.io/apimachinery/third_party/forked/golang": "reflection that knows quantities",
	"sigs.k8s.io/json":                              "Kubernetes' JSON",
	"sigs.k8s.io/yaml":                              "Kubernetes' YAML",
	"sigs.k8s.io/structured-merge-diff":             "schema-driven merge",
	"github.com/fxamacker/cbor/v2":                  "deterministic CBOR, RFC 8949 section 4.2",
	"github.com/klauspost/compress/zstd":            "EncodeAll and DecodeAll, which start no goroutine",
	"google.golang.org/protobuf/encoding/protowire": "the wire format alone, no reflection",
	"golang.org/x/crypto/chacha20poly1305":          "an AEAD, its nonces an argument",
	"github.com/gtank/ristretto255":                 "a prime-order group",
	"github.com/compose-spec/compose-go/v2/types":   "a loaded Compose project",
	"github.com/tidwall/btree":                      "ordered map with copy-on-write snapshots",
}

// impureCalls are banned from pure packages though their import is not.
var impureCalls = map[string][]string{
	"time": {
		"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Local", "LoadLocation",
	},
	"fmt": {"Print", "Printf", "Println", "Scan", "Scanf", "Scanln"},
	"math/rand/v2": {
		"ExpFloat64", "Float32", "Float64", "Int", "Int32", "Int32N", "Int64", "Int64N", "IntN", "N", "NormFloat64",
		"Perm", "Shuffle", "Uint", "Uint32", "Uint32N", "Uint64", "Uint64N", "UintN",
	},
	// Since Go 1.26 these ignore the reader they are given.
	"crypto/ecdsa": {"GenerateKey", "Sign", "SignASN1"},
	"crypto/rsa":   {"GenerateKey", "GenerateMultiPrimeKey"},
}

// owners says which packages may name a large library: each is the one place
// that knows it, so that replacing it or mocking it stays one package's work.
var owners = []struct {
	libraries []string
	packages  []string
	reason    string
}{
	{
		[]string{"github.com/libp2p", "github.com/multiformats", "github.com/ipfs", "github.com/marcopolo/simnet"},
		[]string{"p2p/libp2p", "node/network/trunk"}, "everybody else speaks p2p.Mesh, but for a multiplexer",
	},
	{
		[]string{"github.com/minio", "github.com/pkg/sftp"},
		[]string{"node/internal/backup/target"}, "everybody else speaks target.Target",
	},
	{
		[]string{"github.com/dgraph-io"},
		[]string{"crdt/badger"}, "everybody else speaks node.Store",
	},
	{
		[]string{"github.com/containers", "go.podman.io", "github.com/opencontainers"},
		[]string{"runtime/podman"}, "everybody else speaks runtime.Runtime",
	},
	{[]string{"github.com/miekg/dns"}, []string{"node/names/dns", "node/network/internal/mdns", "testnet/clients"}, "everybody else asks node/names, but for mDNS and a name server of tests"},
	{[]string{"golang.org/x/crypto/acme", "github.com/mholt/acmez"}, []string{"node/acme"}, "everybody else asks node/acme"},
	{[]string{"github.com/google/nftables"}, []string{"node/network/nft", "runtime/podman"}, "one package programs the host's packet filter, the other one rule inside a pod"},
	{[]string{"github.com/prometheus"}, []string{"node/internal/monitor/metrics"}, "one package has the pages for Prometheus"},
	{[]string{"github.com/cilium/ebpf"}, []string{"node/network/internal/steer"}, "one package has a program in the kernel"},
	{[]string{"golang.zx2c4.com"}, []string{"node/network/wireguard", "testnet/bench"}, "one package has the tunnel, but for its yardstick"},
	{[]string{"github.com/vishvananda"}, []string{"node/network/route", "node/network/internal/lan", "runtime/podman"},
		"they change this host's routes, its floating addresses, and the bridge of its pods"},
	{
		[]string{"k8s.io/client-go", "k8s.io/apimachinery/pkg/util/httpstream"},
		// crdt/state/schema: its test compares with the schemas in there; testnet/kube and clients are clients like any other.
		[]string{"node/api", "node/api/access", "cmd/holon", "cmd/holon/client", "cmd/holon/internal/pods", "cmd/holon/internal/workloads", "cmd/holon/term", "cmd/holon/testnet", "crdt/state/schema", "testnet/kube", "testnet/clients", "testnet/live/conformance"}, "only the API server and its clients speak HTTP streams and kubeconfig",
	},
}

// parsesImageNames are the files that may name a registry host, and why.
var parsesImageNames = map[string]string{
	"testnet/home/.config/containers/registries.conf.d": "keeps tests away from it",
	"testnet/registry": "stands in for it",
	"runtime/podman":   "short image names are expanded as Podman expands them",
	"node/image/auth":  "a credential for the registry of short names is told by its host",
}

// The words are put together here so that this file does not contain them.
var (
	machinePath  = regexp.MustCompile(`(^|[^\w.\-~})/])/(wo` + `rk|ro` + `ot)/`)
	joinedPath   = regexp.MustCompile(`\+ *"/`) // the rest of a path that begins elsewhere
	registryHost = regexp.MustCompile(`\b(docker\.` + `io|quay\.` + `io|ghcr\.` + `io|gcr\.` + `io|registry\.k8s\.` + `io|proxy\.golang\.` + `org)\b`)
	generated    = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)
)

// violation is one broken rule at one place.
type violation struct {
	rule string // the name under which a planted bug expects to be caught
	at   string // file:line:column, file or package
	text string
}

func (v violation) String() string { return fmt.Sprintf("%s: %s [%s]", v.at, v.text, v.rule) }

// checker walks the files of one tree and gathers what breaks the rules.
type checker struct {
	fset     *token.FileSet
	found    []violation
	present  map[string]bool     // packages with any Go file
	comments map[string][]string // package -> production files that carry a package comment
	prod     map[string]bool     // packages with a production file
}

// check applies every rule to the named files of fsys; nil means all is tidy.
func check(fsys fs.FS, files []string) ([]violation, error) {
	c := &checker{
		fset: token.NewFileSet(), present: map[string]bool{}, comments: map[string][]string{}, prod: map[string]bool{},
	}
	for _, name := range files {
		text, err := fs.ReadFile(fsys, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, and git has not been told yet
		}
		if err != nil {
			return nil, err
		}
		c.committedText(name, text)
		if strings.HasSuffix(name, ".go") && !ignoredByGo(name) {
			if err := c.goFile(name, text); err != nil {
				return nil, err
			}
		}
	}
	c.packages()
	return c.found, nil
}

func (c *checker) report(rule, at, format string, args ...any) {
	c.found = append(c.found, violation{rule, at, fmt.Sprintf(format, args...)})
}

func (c *checker) reportAt(rule string, pos token.Pos, format string, args ...any) {
	c.report(rule, c.fset.Position(pos).String(), format, args...)
}

func (c *checker) committedText(name string, text []byte) {
	if bytes.IndexByte(text[:min(len(text), 8000)], 0) >= 0 {
		return // binary
	}
	if base := path.Base(name); base == "go.mod" || base == "go.sum" {
		return
	}
	for i, line := range strings.Split(string(text), "\n") {
		at := fmt.Sprintf("%s:%d", name, i+1)
		if m := machinePath.FindString(joinedPath.ReplaceAllString(line, "")); m != "" {
			c.report("machine path", at, "names a path of one machine, %q", strings.TrimSpace(m))
		}
		if _, ok := parsesImageNames[path.Dir(name)]; ok {
			continue
		}
		if m := registryHost.FindString(line); m != "" {
			c.report("registry host", at, "names the registry %s", m)
		}
	}
}

func (c *checker) goFile(name string, text []byte) error {
	f, err := parser.ParseFile(c.fset, name, text, parser.ParseComments)
	if err != nil {
		return err
	}
	pkg, test := path.Dir(name), strings.HasSuffix(name, "_test.go")
	c.present[pkg] = true
	if pkg == "." && test {
		pkg = "" // the tests of the tree itself; they belong to no package
	} else if _, known := imports[pkg]; !known {
		c.report("import table", name, "package %q has no row in the import table", pkg)
	}
	if folder, place := partOf(pkg); parts[folder] != nil && place < 0 && !slices.Contains(testPackages, pkg) {
		c.report("order of parts", name, "package %q has no place in the order of parts", pkg)
	}
	c.imports(f, pkg, test)
	if test {
		return nil
	}
	c.prod[pkg] = true
	if f.Doc != nil {
		c.comments[pkg] = append(c.comments[pkg], name)
	}
	if folder, place := partOf(pkg); slices.Contains(pure, pkg) || place >= 0 && slices.Contains(pure, path.Dir(folder)) {
		c.purity(f, pkg)
	}
	if !generated.Match(text) {
		c.length(f, name)
	}
	return nil
}

func (c *checker) imports(f *ast.File, pkg string, test bool) {
	for _, im := range f.Imports {
		p := strings.Trim(im.Path.Value, `"`)
		own, ours := strings.CutPrefix(p, module+"/")
		from, place := partOf(pkg)
		switch folder, at := partOf(own); {
		case ours && at >= 0 && place >= 0 && folder == from:
			if at > place {
				c.reportAt("order of parts", im.Pos(), "%s may not import %s, which comes after it", pkg, own)
			}
		case ours && at >= 0 && pkg == path.Dir(folder):
		case ours:
			allowed := slices.Contains(imports[pkg], own) ||
				test && (own == pkg || slices.Contains(testPackages, own))
			if !allowed {
				c.reportAt("import table", im.Pos(), "%q may not import %s", pkg, own)
			}
		case !test && !slices.Contains(testPackages, pkg) && within(p, testLibraries):
			c.reportAt("testing", im.Pos(), "%s is for test files, not for %s", p, pkg)
		}
		for _, o := range owners {
			if within(p, o.libraries) && !slices.Contains(o.packages, pkg) {
				c.reportAt("library owner", im.Pos(), "%s belongs to %s: %s", p, strings.Join(o.packages, " and "), o.reason)
			}
		}
	}
}

func (c *checker) purity(f *ast.File, pkg string) {
	names := map[string]string{} // what the file calls an import -> its path
	for _, im := range f.Imports {
		p := strings.Trim(im.Path.Value, `"`)
		name := path.Base(p)
		if name == "v2" {
			name = path.Base(path.Dir(p))
		}
		if im.Name != nil {
			name = im.Name.Name
		}
		names[name] = p
		_, excepted := pureExceptions[p]
		thirdParty := strings.Contains(strings.Split(p, "/")[0], ".")
		switch {
		case name == ".":
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s without a name", pkg, p)
		case !excepted && within(p, impureImports):
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s", pkg, p)
		case thirdParty && !withinKeys(p, pureLibraries):
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s: it is not on the list of data-only libraries", pkg, p)
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			c.reportAt("purity", n.Pos(), "go statement in pure package %s", pkg)
		case *ast.SelectStmt:
			c.reportAt("purity", n.Pos(), "select in pure package %s", pkg)
		case *ast.ChanType:
			c.reportAt("purity", n.Pos(), "channel in pure package %s", pkg)
		case *ast.SendStmt:
			c.reportAt("purity", n.Pos(), "send in pure package %s", pkg)
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				c.reportAt("purity", n.Pos(), "receive in pure package %s", pkg)
			}
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			if ok && x.Obj == nil && slices.Contains(impureCalls[names[x.Name]], n.Sel.Name) {
				c.reportAt("purity", n.Pos(), "%s.%s in pure package %s; take it as an argument", x.Name, n.Sel.Name, pkg)
			}
		}
		return true
	})
}

func (c *checker) length(f *ast.File, name string) {
	if n := c.fset.Position(f.FileEnd).Line; n > maxFileLines {
		c.report("length", name, "%d lines; at most %d: split it by idea", n, maxFileLines)
	}
	for _, d := range f.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		if n := c.fset.Position(fn.End()).Line - c.fset.Position(fn.Pos()).Line + 1; n > maxFunctionLines {
			c.reportAt("length", fn.Pos(), "%s has %d lines; at most %d", fn.Name.Name, n, maxFunctionLines)
		}
	}
}

// packages applies the rules that need every file to have been seen.
func (c *checker) packages() {
	for pkg := range c.prod {
		if files := c.comments[pkg]; len(files) != 1 && !slices.Contains(testPackages, pkg) {
			c.report("package comment", pkg, "%d package comments, in %v; exactly one says what the package is", len(files), files)
		}
	}
	for pkg := range imports {
		if !c.present[pkg] {
			c.report("absent package", pkg, "the import table names a package which is not there")
		}
	}
	slices.SortFunc(c.found, func(a, b violation) int { return strings.Compare(a.String(), b.String()) })
}

// within says whether p is one of the listed import paths or below one.
func within(p string, list []string) bool {
	return slices.ContainsFunc(list, func(l string) bool { return p == l || strings.HasPrefix(p, l+"/") })
}

func withinKeys(p string, list map[string]string) bool {
	for l := range list {
		if within(p, []string{l}) {
			return true
		}
	}
	return false
}

// ignoredByGo says whether the go command itself would not compile the file.
func ignoredByGo(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		return part == "testdata" || strings.HasPrefix(part, "_") || strings.HasPrefix(part, ".")
	})
}

// isNoSource says whether a walk of the tree must stay out of a directory. Other targets of make write there while the tests run.
func isNoSource(dir string) bool {
	return dir == ".git" || dir == "bin" || path.Base(dir) == "node_modules"
}

// treeFiles lists what is committed or about to be; build products are not.
func treeFiles() ([]string, error) {
	if _, err := os.Stat(".git"); errors.Is(err, fs.ErrNotExist) {
		return unignoredFiles(os.DirFS("."))
	}
	out, err := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		return nil, fmt.Errorf("git ls-files: %w (the test reads the tree as git sees it: install git)", err)
	}
	// git's reads are hidden from go test, which would replay a cached pass
	// after a file was added; walking the directories shows them to it.
	err = fs.WalkDir(os.DirFS("."), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && isNoSource(name) {
			return fs.SkipDir
		}
		return err
	})
	files := strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
	slices.Sort(files)
	return slices.Compact(files), err
}

func TestTidy(t *testing.T) {
	files, err := treeFiles()
	if err != nil {
		t.Fatal(err)
	}
	found, err := check(os.DirFS("."), files)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range found {
		t.Error(v)
	}
}
