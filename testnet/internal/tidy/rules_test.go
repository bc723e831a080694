package tidy

import "regexp"

// Packages are named as the go command does it: "a/b" is one package, and "a/b/..." includes those below it.

// orders gives the direction of imports inside a folder. An entry stands for a subfolder with everything below it, or
// for several that belong together; "." is the folder's own package. Each may import the entries before it.
var orders = map[string][]string{
	".": {"internal", "crdt", "p2p", "runtime", "scheduler", "node", "cmd", "examples", "testnet"},
	"node": {
		"acme ingress names network internal/lib", "disk", "image", "api internal/kube", "web", "core", "internal", "problemstest sitestest", ".",
	},
	"node/internal": {
		"lib", "kube", "shell", "agreement", "audit", "security", "volume", "snapshot", "backup", "images", "traffic", "gitops", "pods", "monitor", "apps", "sites",
	},
	// The parts of the core are named one by one, since this is also the order in which settle runs them.
	"node/core/internal": {
		"frame", "step", "roster", "definitions", "catalog", "agreement agreement/votes", "gc", "agreement/referee", "agreement/leases",
		"storage", "workload", "handover", "plan", "evict", "agreement/fences", "run", "volume/replicated", "volume/move",
		"volume/trash", "show", "traffic/balance", "traffic/services", "traffic/floats", "scale", "snapshot", "backup", "report",
	},
	"node/disk/agent/internal": {"shm", "image", "fuse", "ext4", "holder", "stream", "volume"},
}

// forbidden are imports that the orders would allow.
var forbidden = []struct {
	from, to []string
	reason   string
}{
	{
		[]string{"p2p/...", "runtime/..."}, []string{"crdt/...", "p2p/..."},
		"the store, the mesh and the runtime know nothing of each other",
	},
	{
		[]string{"crdt/...", "p2p/...", "runtime/...", "scheduler/...", "node/..."},
		[]string{"crdt/badger", "p2p/libp2p", "runtime/podman", "runtime/process"},
		"only a program chooses an adapter; everything else uses its interface",
	},
	{
		[]string{"node/core/..."}, []string{"node/api/...", "node/internal/kube/..."},
		"the core decides on records, and knows nothing of requests",
	},
	{
		[]string{"runtime/process/shim/..."}, []string{"runtime"},
		"it would make the shim of every container larger",
	},
	{
		[]string{"cmd/holon/term", "cmd/holon/local", "cmd/holon/client"}, []string{"cmd/holon/internal/...", "cmd/holon/daemon", "node"},
		"all commands share these, so they know no command and start no node",
	},
}

// testPackages are for tests, as is every package whose name ends in "test". Test files anywhere may import them.
var testPackages = []string{"testnet/golden", "testnet/manual", "testnet/registry", "testnet/testenv/..."}

// testLibraries are for test files and test packages only.
var testLibraries = []string{"testing", "pgregory.net/rapid", "github.com/rogpeppe/go-internal", "github.com/stretchr/testify", "github.com/google/go-containerregistry"}

// pure packages only compute. They never wait, start a goroutine, read a clock or draw random numbers of their own:
// what they need of the world comes in as an argument.
var pure = []string{
	"crdt", "crdt/seal", "crdt/snapshot", "crdt/state", "crdt/state/defaults", "crdt/state/schema", "crdt/state/valid",
	"p2p/cert", "p2p/pairing", "p2p/ports", "p2p/quorum", "p2p/swim",
	"scheduler",
	"node/core/...", "node/api/fields", "node/api/rbac", "node/disk", "node/disk/mirror",
	"node/names", "node/network/float", "node/network/policy",
	"node/internal/lib/localnames", "node/internal/lib/quota", "node/internal/lib/reserve",
	"node/internal/gitops/plan", "node/internal/images/unused", "node/internal/monitor/alerts", "node/internal/sites/waves",
	"cmd/holon/compose/convert", "cmd/holon/compose/internal/layout", "cmd/holon/compose/internal/routes", "internal/power", "node/api/holonv1/onhost",
}

// interfaces are not pure, but pure packages may use their data types, so that nothing has to be translated.
var interfaces = []string{"p2p", "runtime", "node/network"}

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
	{[]string{"github.com/miekg/dns"}, []string{"node/names/dns", "node/network/internal/mdns", "node/acme/internal/dns01", "testnet/clients"}, "everybody else asks node/names, but for mDNS, ACME and a name server of tests"},
	{[]string{"golang.org/x/crypto/acme", "github.com/mholt/acmez"}, []string{"node/acme", "node/acme/internal/dns01"}, "everybody else asks node/acme"},
	{[]string{"github.com/libdns"}, []string{"node/acme/internal/dns01"}, "everybody else asks node/acme"},
	{[]string{"github.com/google/nftables"}, []string{"node/network/nft", "runtime/podman"}, "one package programs the host's packet filter, the other one rule inside a pod"},
	{[]string{"github.com/prometheus"}, []string{"node/internal/monitor/metrics"}, "one package has the pages for Prometheus"},
	{[]string{"github.com/cilium/ebpf"}, []string{"node/network/internal/steer"}, "one package has a program in the kernel"},
	{[]string{"golang.zx2c4.com"}, []string{"node/network/wireguard", "testnet/bench"}, "one package has the tunnel, but for its yardstick"},
	{[]string{"github.com/vishvananda"}, []string{"node/network/route", "node/network/internal/lan", "runtime/podman"},
		"they change this host's routes, its floating addresses, and the bridge of its pods"},
	{
		[]string{"k8s.io/client-go", "k8s.io/apimachinery/pkg/util/httpstream"},
		// crdt/state/schema: its test compares with the schemas in there; testnet/kube and clients are clients like any other.
		[]string{"node/api", "node/api/access", "cmd/holon", "cmd/holon/client", "cmd/holon/internal/pods", "cmd/holon/internal/workloads", "cmd/holon/term", "cmd/holon/testnet", "crdt/state/schema", "testnet/kube", "testnet/clients", "testnet/upstream", "testnet/live/conformance"}, "only the API server and its clients speak HTTP streams and kubeconfig",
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
	suspects     = []string{"/wo" + "rk/", "/ro" + "ot/", ".io", ".org"} // a line without one is spared the slow expressions
	machinePath  = regexp.MustCompile(`(^|[^\w.\-~})/])/(wo` + `rk|ro` + `ot)/`)
	joinedPath   = regexp.MustCompile(`\+ *"/`) // the rest of a path that begins elsewhere
	registryHost = regexp.MustCompile(`\b(docker\.` + `io|quay\.` + `io|ghcr\.` + `io|gcr\.` + `io|registry\.k8s\.` + `io|proxy\.golang\.` + `org)\b`)
)
