package client

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
)

// App is what every command shares: its streams and the global flags.
type App struct {
	In       io.Reader
	Out, Err io.Writer

	// The flags of the connection.
	Kubeconfig     string
	Context        string
	Namespace      string
	Socket         string
	RequestTimeout string

	// As is the user as whom all requests over a socket are sent; empty: its owner.
	As string

	Version string
	// LastTestnet is the directory of the test network that was started last: its nodes
	// are found without a flag.
	LastTestnet func() (dir string, err error)
}

// Warn prints a warning, once per text and process.
func (a *App) Warn(text string) { term.PrintWarning(a.Err, text) }

func (a *App) PrintError(msg string) { term.PrintError(a.Err, msg) }

// StartProgress begins a wait. The caller must stop it.
func (a *App) StartProgress(format string, args ...any) *term.Progress {
	return term.StartProgress(a.Err, format, args...)
}

// Connect finds the node to ask, in this order: --socket; --kubeconfig,
// --context or $KUBECONFIG; the local node's socket; ~/.kube/config.
func (a *App) Connect() (*Client, error) {
	timeout, err := parseTimeout(a.RequestTimeout)
	if err != nil {
		return nil, err
	}
	c, err := a.findServer()
	if err != nil {
		return nil, err
	}
	c.Timeout = timeout
	if a.Namespace != "" {
		c.Namespace, c.NamespaceSet = a.Namespace, true
	}
	return c, nil
}

func (a *App) findServer() (*Client, error) {
	if a.Socket != "" {
		if a.Kubeconfig != "" || a.Context != "" {
			return nil, term.Usagef("--socket cannot be used with --kubeconfig or --context")
		}
		return a.SocketClient(a.Socket), nil
	}
	if a.Kubeconfig != "" || a.Context != "" || os.Getenv(clientcmd.RecommendedConfigPathEnvVar) != "" {
		return a.kubeconfigClient()
	}
	socket := filepath.Join(local.DataDir(), local.SocketName)
	if _, err := os.Stat(socket); err == nil {
		return a.SocketClient(socket), nil
	} else if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("the local node's socket %s belongs to another user; run this as that user, or use a kubeconfig (--kubeconfig)",
			socket)
	}
	if _, err := os.Stat(clientcmd.RecommendedHomeFile); err == nil {
		return a.kubeconfigClient()
	}
	return nil, errors.New("no node is running here and no kubeconfig is set; " + a.startHint())
}

// startHint is the next step of somebody who has no node to talk to.
func (a *App) startHint() string {
	if dir, err := a.LastTestnet(); err == nil {
		return fmt.Sprintf("for the testnet in %s: export KUBECONFIG=%s", dir, filepath.Join(dir, local.KubeconfigName))
	}
	return "start a node with 'holon up' or a test cluster with 'holon testnet up'"
}

func parseTimeout(s string) (time.Duration, error) {
	if s == "0" || s == "" {
		return 0, nil
	}
	if d, err := time.ParseDuration(s); err == nil && d >= 0 {
		return d, nil
	}
	if d, err := time.ParseDuration(s + "s"); err == nil && d >= 0 {
		return d, nil // kubectl takes bare seconds, too
	}
	return 0, term.Usagef("--request-timeout %q is not a duration such as 5s, 2m or 0", s)
}
