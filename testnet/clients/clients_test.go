package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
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
	code, err := onTestnet(m.Run)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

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
	claim, err := claimAddresses(netDir)
	if err != nil {
		return 0, err
	}
	defer claim.Close()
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
	c := exec.Command("../../bin/holon", args...)
	c.Env = append(os.Environ(), "SSL_CERT_FILE="+pebbleTrust.cert)
	out, err := c.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("holon %q: %w (is there a bin/holon? 'make build' writes it)\n%s", args, err, out)
	}
	return out, nil
}

// configOf leads a client to one node.
func configOf(t *testing.T, node string) *rest.Config {
	t.Helper()
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(clientcmd.NewDefaultClientConfigLoadingRules(),
		&clientcmd.ConfigOverrides{CurrentContext: node}).ClientConfig()
	check(t, err)
	return config
}

// scaled is how much of something to do: short in 'make test', long in 'make test-long'.
func scaled(short, long int) int {
	if os.Getenv("HOLON_TEST_LONG") != "" {
		return long
	}
	return short
}

// play runs a client until it has seen all that it must.
func play(t *testing.T, command ...string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", command, err, out)
	}
	t.Logf("%s", out)
}

func TestPython(t *testing.T) {
	if exec.Command(python, "-c", "import kubernetes").Run() != nil {
		if _, err := exec.LookPath("apt-get"); err != nil {
			t.Skipf("%s has no module kubernetes, and %v: this is not Debian", python, err)
		}
		t.Fatal("the package python3-kubernetes is missing; 'make deps' for tests installs it")
	}
	play(t, python, "python/client.py", "n1")
}

// What runs here is compiled by 'make clients'.
func TestNode(t *testing.T)    { play(t, "node", "node/dist/client.js", "n2") }
func TestOpenAPI(t *testing.T) { play(t, "node", "node/dist/openapi.js", "n3") }
