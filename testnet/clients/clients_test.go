package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"holon/testnet/testenv"
)

// python is Debian's own: the packages of others do not see python3-kubernetes.
const python = "/usr/bin/python3"

// pebbleTrust is made before the nodes, which are told of it when they start.
var pebbleTrust authority

// netDir is the directory of the testnet.
var netDir string

var nodes = []string{"n1", "n2", "n3"}

// TestMain has one testnet for all tests, each of which keeps to a namespace of its own and mends what it has broken.
func TestMain(m *testing.M) {
	testenv.Isolate(testenv.AsMachine)
	if realNodes() != nil {
		os.Exit(m.Run())
	}
	code, err := onTestnet(m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// realNodes is the need of a test that uses the testnet.
func realNodes() error { return testenv.Missing(testenv.Machine, testenv.Built("holon")) }

func onTestnet(run func() int) (code int, err error) {
	dir, err := os.MkdirTemp("", "clients")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	netDir = filepath.Join(dir, "net")
	if pebbleTrust, err = newAuthority(dir); err != nil {
		return 0, err
	}
	if err := testnet("up", "--nodes", "3", "--runtime", "process"); err != nil {
		return 0, err
	}
	defer func() {
		if down := testnet("down"); err == nil {
			err = down
		}
	}()
	if err := os.Setenv("KUBECONFIG", filepath.Join(netDir, "kubeconfig")); err != nil {
		return 0, err
	}
	return run(), nil
}

func testnet(verb string, args ...string) error {
	_, err := holon(append([]string{"testnet", verb, "--dir", netDir}, args...)...)
	return err
}

func holon(args ...string) ([]byte, error) {
	c := exec.Command(testenv.Bin("holon"), args...)
	c.Env = append(os.Environ(), "SSL_CERT_FILE="+pebbleTrust.cert)
	out, err := c.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("holon %q: %w\n%s", args, err, out)
	}
	return out, nil
}

// configOf leads a client to one node.
func configOf(t *testing.T, node string) *rest.Config {
	t.Helper()
	testenv.Need(t, realNodes)
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(),
		&clientcmd.ConfigOverrides{CurrentContext: node}).ClientConfig()
	check(t, err)
	return config
}

// scaled is how much of something to do: short in 'make test-system', long in 'make test-long'.
func scaled(short, long int) int {
	if testenv.Long() {
		return long
	}
	return short
}

// play runs a client until it has seen all that it must.
func play(t *testing.T, command ...string) {
	t.Helper()
	testenv.Need(t, realNodes, testenv.Program(command[0]))
	out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", command, err, out)
	}
	t.Logf("%s", out)
}

func TestPython(t *testing.T) {
	testenv.Need(t, realNodes, testenv.That("the package python3-kubernetes", exec.Command(python, "-c", "import kubernetes").Run()))
	play(t, python, "python/client.py", "n1")
}

// What runs here is compiled by 'make clients'.
func TestNode(t *testing.T)    { play(t, "node", "node/dist/client.js", "n2") }
func TestOpenAPI(t *testing.T) { play(t, "node", "node/dist/openapi.js", "n3") }
