// Package daemon is a node as a process: who it is, what runs its containers, how its parts are
// wired and how it follows the addresses of its host. It also installs that process as a service, and
// removes what a node has left on its machine.
package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
	"holon/crdt/state"
	"holon/node"
	"holon/node/network"
	"holon/p2p/cert"
	"holon/p2p/libp2p"
	"holon/p2p/swim"
)

// options are the flags of `up`.
type options struct {
	version     string         // of this program
	flags       *pflag.FlagSet // that set the fields below
	config      string
	dataDir     string
	name        string
	listen      []string
	advertise   string
	doorPort    uint16
	apiListen   string
	runtime     string
	profile     string
	join        string
	byCode      bool // the command is `join`
	noIntroduce bool
	witness     bool
	install     bool
	verbose     bool
	// serviceRange is where Services have their addresses; empty: state.ServiceRange.
	serviceRange string
	servicePath  string
	podRange     string // empty: state.PodRange
	tunnelPort   uint16
	// web is what ingressPorts and trustedProxies say.
	web                          network.Web
	ingressPorts, trustedProxies []string

	devices []string
	// labels is labelFlags, parsed.
	labels     map[string]string
	labelFlags []string

	// For the test network.
	deviceRoot string
	podmanURL  string
	hostIP     string // empty: found, see address.go
	podSubnet  string
	// serviceListen is where this node listens for them, if others share its host.
	serviceListen string
	control       bool
	blocked       []string // needs control
}

// swimProfiles are the figures of failure detection that there are.
var swimProfiles = map[string]func() swim.Config{"lan": swim.LAN, "edge": swim.Edge}

// NewUpCommand is `up`: one node, until it is interrupted or has left the cluster.
func NewUpCommand(version string) *cobra.Command {
	o := newOptions(version)
	c := &cobra.Command{
		Use:   "up",
		Short: "Run a node, in a new cluster or an existing one",
		Long: `Run a node in the foreground. The first start creates a new cluster, or joins an
existing one with --join. Later starts continue with what is in the data
directory.

Ctrl-C only stops the daemon: the pods keep running, and the next 'holon up'
takes them over. To stop the pods as well, use 'holon down'.

With --install the node runs as a systemd service and starts at boot; 'holon
uninstall' undoes that. Flags can also be set in /etc/holon/config.yaml. A new
service needs a Podman that works, or --runtime process. It and Podman get
HTTP_PROXY, HTTPS_PROXY and NO_PROXY, which sudo drops unless you use 'sudo -E'.

--witness makes a member that only votes, so that two nodes still have a
majority when one of them fails. It runs no pods, and needs neither a container
runtime nor root.

--label gives the node a label from its first moment, such as its zone. A later
start applies only the labels that are new or have another value than before,
so it never undoes 'holon label node'. Leaving a label out does not remove it.

--profile sets how quickly an unresponsive node counts as unreachable: within
3 s with lan, within 30 s with edge, which is for slow or lossy links between
nodes. Use the same profile on all nodes; 'holon status' lists nodes that have
another one.`,
		Example: `  holon up                               # the first node
  holon up --join holon1.AAAA...         # another node, with a token from 'holon token create'
  holon up --name shop3 --no-introduce   # a less trusted node that cannot admit others
  holon up --witness --join holon1.A...  # a third member that only votes
  holon up --label disk=ssd              # with a label, for nodeSelector
  holon up --profile edge                # for nodes far apart; use it on all of them
  holon up --advertise shop.example.org  # behind a router that forwards ports 6473-6475 to it
  holon up --install                     # as a systemd service that starts at boot`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return o.start(cmd)
		},
	}
	o.addFlags(c)
	return c
}

func newOptions(version string) *options {
	f := pflag.NewFlagSet("up", pflag.ContinueOnError)
	o := &options{version: version, flags: f}
	f.StringVar(&o.config, "config", "", "YAML file with these flags as keys (default "+local.SystemConfig+" for root, "+
		"~/.config/holon/config.yaml for others)")
	f.StringVar(&o.dataDir, "data-dir", "", "directory for the node's identity and the cluster state (default "+local.SystemDataDir+
		" for root, ~/.local/share/holon for others)")
	f.StringVar(&o.name, "name", "", "name of the node, a DNS label (default: the hostname)")
	f.StringArrayVar(&o.listen, "listen", nil, "multiaddr to listen on for other nodes; can be repeated (default: QUIC and TCP on every IPv4 "+
		"and IPv6 address, at port 6474 for a new node if that is free)")
	f.StringVar(&o.advertise, "advertise", "", "DNS name or public address at which other sites reach this node, through a port forward "+
		"or a cloud's 1:1 NAT")
	f.Uint16Var(&o.doorPort, "door-port", 0, "TCP port at which new machines join (default: the one used before, or 6475 if that is free)")
	f.StringVar(&o.apiListen, "api-listen", ":6443", "address to serve the API on, with TLS and client certificates; without a host, "+
		"every IPv4 and IPv6 address")
	f.StringVar(&o.runtime, "runtime", "auto", "container runtime: podman, process (plain host processes) or auto, which keeps the "+
		"runtime that has this node's pods and volumes, and starts with podman if a test container runs")
	f.StringVar(&o.profile, "profile", "lan", "how quickly a node counts as unreachable: lan, or edge for slow or lossy links")
	f.StringArrayVar(&o.labelFlags, "label", nil, "label of the node as KEY=VALUE, such as topology.kubernetes.io/zone=shop1; can be repeated")
	f.StringVar(&o.join, "join", "", "join the cluster that this token is for")
	f.BoolVar(&o.noIntroduce, "no-introduce", false, "never admit other nodes to the cluster through this one")
	f.BoolVar(&o.witness, "witness", false, "only vote: run no pods, and need no container runtime")
	f.BoolVar(&o.install, "install", false, "install and start a systemd service with these flags instead of running in the foreground")
	f.BoolVarP(&o.verbose, "verbose", "v", false, "log every request")
	f.StringVar(&o.podmanURL, "podman-url", "", "URL of the Podman service (default: the one that Podman itself would use)")
	f.StringVar(&o.hostIP, "host-ip", "", "address to publish in the Node object, even if the host does not have it (default: "+
		"that of the interface with the default route, updated when it changes)")
	f.StringVar(&o.podSubnet, "pod-subnet", "", "loopback subnet for the pods of the process runtime")
	f.StringVar(&o.serviceRange, "service-range", "", "IPv4 network from which Services get their addresses, the same on all nodes "+
		"(default "+state.ServiceRange.String()+")")
	f.StringVar(&o.servicePath, "service-path", "auto", "what carries connections to Services: proxy, or auto, which uses nftables "+
		"where it can; none runs pods without Services, as without root")
	f.StringVar(&o.podRange, "pod-range", "", "IPv4 network from which each node takes a /24 for its pods, the same on all nodes; with "+
		noPodRange+", other hosts reach this node's pods through Services only (default "+state.PodRange.String()+")")
	f.Uint16Var(&o.tunnelPort, "tunnel-port", tunnelPort, "UDP and TCP port at which other nodes reach this node's pods")
	f.StringSliceVar(&o.ingressPorts, "ingress-ports", nil, "ports for HTTP and HTTPS at which this node answers for Ingresses while there "+
		"are any, or "+noIngressPorts+" (default 80,443)")
	f.StringSliceVar(&o.trustedProxies, "trusted-proxies", nil, "addresses or networks of reverse proxies in front of this node; Ingresses "+
		"believe their X-Forwarded-For and X-Forwarded-Proto headers")
	f.StringArrayVar(&o.devices, "device", nil, "device to offer to pods besides those that the node finds, as [RESOURCE=]PATH[,pods=N]; "+
		"can be repeated")
	f.StringVar(&o.deviceRoot, "testnet-devices", "", "directory that stands for / where devices are looked for; for test networks only")
	_ = f.MarkHidden("testnet-devices")
	f.StringVar(&o.serviceListen, "service-listen", "", "network to listen on in place of --service-range; for test networks only")
	f.BoolVar(&o.control, "testnet-control", false, "let the socket's owner play partition; for test networks only")
	f.StringSliceVar(&o.blocked, "testnet-block", nil, "nodes not to see until the control says otherwise; for test networks only")
	_ = f.MarkHidden("pod-subnet")
	_ = f.MarkHidden("service-listen")
	_ = f.MarkHidden("testnet-control")
	_ = f.MarkHidden("testnet-block")
	return o
}

func (o *options) addFlags(c *cobra.Command) {
	c.Flags().AddFlagSet(o.flags)
	_ = c.MarkFlagFilename("config", "yaml", "yml")
	_ = c.MarkFlagDirname("data-dir")
	_ = c.RegisterFlagCompletionFunc("profile", cobra.FixedCompletions([]string{"edge", "lan"}, cobra.ShellCompDirectiveNoFileComp))
	paths := cobra.FixedCompletions([]string{"auto", "proxy", "none"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc("service-path", paths)
	runtimes := cobra.FixedCompletions([]string{"auto", "podman", "process"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc("runtime", runtimes)
}

// complete checks the flags and fills in what follows from the host.
func (o *options) complete() error {
	switch o.runtime {
	case "auto", "podman", "process":
	default:
		return term.Usagef("--runtime %q is not auto, podman or process", o.runtime)
	}
	if o.witness && (o.runtime != "auto" || len(o.devices) > 0) {
		return term.Usagef("--witness runs no pods, so it cannot be used together with --runtime or --device")
	}
	if swimProfiles[o.profile] == nil {
		return term.Usagef("--profile %q is not lan or edge", o.profile)
	}
	if o.byCode && o.local() {
		return term.Usagef("--listen has only loopback addresses, so this node cannot join by code; use a token")
	}
	if len(o.blocked) > 0 && !o.control {
		return term.Usagef("--testnet-block is for the nodes of 'holon testnet' only")
	}
	if _, _, err := net.SplitHostPort(o.apiListen); err != nil && o.apiListen != "" {
		return term.Usagef("--api-listen %q is not an address such as :6443 or 192.0.2.10:6443", o.apiListen)
	}
	for _, addr := range o.listen {
		if !libp2p.ValidAddr(addr) {
			return term.Usagef("--listen %q is not a multiaddr such as /ip4/0.0.0.0/tcp/7946", addr)
		}
	}
	if err := o.checkAdvertise(); err != nil {
		return err
	}
	var err error
	if o.dataDir, o.name, err = DirAndName(cmp.Or(o.dataDir, local.DefaultDataDir()), o.name); err != nil {
		return err
	}
	if o.podSubnet != "" {
		if _, err := netip.ParsePrefix(o.podSubnet); err != nil {
			return term.Usagef("--pod-subnet %q: %v", o.podSubnet, err)
		}
	}
	if o.hostIP != "" {
		addr, err := netip.ParseAddr(o.hostIP)
		if err != nil {
			return term.Usagef("--host-ip %q: %v", o.hostIP, err)
		}
		o.hostIP = addr.String()
	}
	if _, err := node.DeviceFinder("", o.devices, nil); err != nil {
		return term.Usagef("--device %v", err)
	}
	if o.labels, err = parseLabels(o.labelFlags); err != nil {
		return err
	}
	if o.web, err = parseWeb(o.ingressPorts, o.trustedProxies); err != nil {
		return err
	}
	_, err = o.place()
	return err
}

// DirAndName fills in the data directory and the name of a node where they are empty.
func DirAndName(dir, name string) (string, string, error) {
	dir, err := filepath.Abs(cmp.Or(dir, local.DataDir()))
	if err != nil {
		return "", "", err
	}
	if name != "" && !cert.ValidName(name) {
		return "", "", term.Usagef("--name %q is not a DNS label: lower-case letters, digits and '-', at most 63", name)
	}
	if name == "" {
		host, err := os.Hostname()
		if err != nil {
			return "", "", fmt.Errorf("cannot read the hostname: %w; set a node name with --name", err)
		}
		name = dnsLabel(host)
	}
	return dir, name, nil
}

// checkToken reads the token before anything is done with it. An empty one is what an empty
// variable leaves, and must not found a cluster; a node that is a member needs none.
func (o *options) checkToken(given bool) error {
	if !given {
		return nil
	}
	if strings.TrimSpace(o.join) == "" {
		if _, err := node.LoadIdentity(o.dataDir); !errors.Is(err, node.ErrNoIdentity) {
			return nil
		}
		return term.Usagef("--join is empty: use a token from 'holon token create', or leave out --join to create a new cluster")
	}
	if _, err := cert.ParseToken(o.join); err != nil {
		return term.Usagef("--join: %v", err)
	}
	return nil
}

// path is where a file of the data directory is.
func (o *options) path(name string) string { return filepath.Join(o.dataDir, name) }

// local reports whether the node talks on loopback only, as test nodes do: it
// does not look around on the LAN then.
func (o *options) local() bool {
	for _, addr := range o.listen {
		if !strings.HasPrefix(addr, "/ip4/127.") && !strings.HasPrefix(addr, "/ip6/::1/") {
			return false
		}
	}
	return len(o.listen) > 0
}

// start runs the node, in this process or as a service.
func (o *options) start(cmd *cobra.Command) error {
	if err := o.load(); err != nil {
		return err
	}
	if err := o.checkCluster(); err != nil {
		return err
	}
	d := &daemon{options: *o, out: cmd.ErrOrStderr(), log: newLogger(cmd.ErrOrStderr(), o.verbose), systemd: hostSystemd}
	libp2p.LogLibrary(d.log.Handler())
	if o.install {
		return d.install(cmd.Context(), cmd.OutOrStdout())
	}
	return d.live(cmd.Context())
}

// prepare settles who this node is and what runs its pods. If it succeeds, the caller closes store and runtime.
func (d *daemon) prepare(ctx context.Context) error {
	if err := os.MkdirAll(d.options.dataDir, 0o700); err != nil {
		return fmt.Errorf("data directory: %w; choose another one with --data-dir", err)
	}
	if err := d.withProgress("reading the database in "+d.options.dataDir, d.openStore); err != nil {
		return err
	}
	err := d.loadIdentity(ctx)
	if err == nil {
		err = d.withProgress("choosing a container runtime", func() error { return d.chooseRuntime(ctx) })
	}
	if err != nil {
		d.closeStore()
		d.sayInterrupted(ctx)
	}
	return err
}

// up is the life of a daemon.
func (d *daemon) up(ctx context.Context) error {
	d.settleIn()
	if err := d.prepare(ctx); err != nil {
		return err
	}
	defer d.closeStore()
	defer d.runtime.Close() //nolint:errcheck // pods go on; nothing is lost
	if err := d.openNetwork(ctx); err != nil {
		return err
	}
	return d.run(ctx)
}
