package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/daemon"
	"holon/cmd/holon/dist"
	"holon/cmd/holon/explain"
	"holon/cmd/holon/foreign"
	"holon/cmd/holon/internal/addresses"
	"holon/cmd/holon/internal/adopt"
	"holon/cmd/holon/internal/apps"
	"holon/cmd/holon/internal/apps/drill"
	"holon/cmd/holon/internal/apps/power"
	appupdate "holon/cmd/holon/internal/apps/update"
	"holon/cmd/holon/internal/audit"
	"holon/cmd/holon/internal/backup"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/internal/cluster"
	"holon/cmd/holon/internal/follow"
	"holon/cmd/holon/internal/images"
	"holon/cmd/holon/internal/inspect"
	"holon/cmd/holon/internal/manifests"
	"holon/cmd/holon/internal/nodes"
	"holon/cmd/holon/internal/pods"
	"holon/cmd/holon/internal/receivers"
	"holon/cmd/holon/internal/sites"
	"holon/cmd/holon/internal/volume"
	"holon/cmd/holon/internal/workloads"
	"holon/cmd/holon/snapshot"
	"holon/cmd/holon/term"
	"holon/cmd/holon/testnet"
	"holon/cmd/holon/ui"
	"holon/cmd/holon/update"
)

// app has the methods that commands share besides those of client.App.
type app struct{ client.App }

// The groups of `holon --help`.
const (
	groupNode      = "node"
	groupWorkloads = "workloads"
	groupCluster   = "cluster"
	groupTestnet   = "testnet"
)

const rootLong = `holon runs Kubernetes workloads without a control plane. Every node holds the
full cluster state, serves the Kubernetes API, schedules pods and runs
containers. You can send any request to any node.

Try it on this machine:

  holon testnet up --nodes 3       # three real nodes, each its own process
  export KUBECONFIG=...            # printed by the command above
  holon apply -f web.yaml
  holon get pods -o wide
  holon why deploy/web             # what runs where, and why

Or set up a cluster on several machines:

  holon up                         # on the first one: creates the cluster
  holon token create               # prints a token for the next machine
  holon up --join TOKEN            # on the next machine

kubectl works with every node, too: 'holon kubeconfig' prints a kubeconfig.`

const rootExample = `  holon get pods -A                  # list all pods
  holon logs -f deploy/web           # follow a log, on any node
  holon exec -it web-0 -- sh         # a shell in a container
  holon --context n3 get nodes       # ask node n3
  holon testnet kill n2              # simulate a power failure of a test node`

// execute runs the command line and returns the exit code: 0 done, 1 failed,
// 2 wrong usage, 130 interrupted, or for `exec` what the remote command returned.
func (a *app) execute(ctx context.Context, args []string) int {
	root := newRootCommand(a)
	root.SetArgs(args)
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	dist.AddCompletion(root)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && (!errors.As(err, new(runError)) || errors.As(err, new(term.UsageError))) {
		if hint := foreign.Hint(&a.App, root, args); hint != "" {
			a.PrintError(hint)
			return term.ExitUsage
		}
	}
	code := a.exitCode(ctx, cmd, err)
	if out, ok := a.Out.(*term.Stdout); ok && out.Err() != nil && code == 0 {
		a.PrintError("cannot write the output: " + out.Err().Error())
		return term.ExitFailed
	}
	return code
}

func newRootCommand(a *app) *cobra.Command {
	cobra.EnableCommandSorting = false // the order below is the order to learn them in
	root := &cobra.Command{
		Use:                "holon",
		Short:              "A container orchestrator without a control plane",
		Long:               rootLong,
		Example:            rootExample,
		SilenceUsage:       true,
		SilenceErrors:      true,
		DisableSuggestions: true,
		RunE:               func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.AddGroup(
		&cobra.Group{ID: groupNode, Title: "Run nodes:"},
		&cobra.Group{ID: groupWorkloads, Title: "Run workloads:"},
		&cobra.Group{ID: groupCluster, Title: "Inspect and operate the cluster:"},
		&cobra.Group{ID: groupTestnet, Title: "Test on one machine:"},
	)
	a.addGlobalFlags(root)
	c := &a.App
	addGrouped(root, groupNode,
		daemon.NewUpCommand(a.Version), nodes.NewJoinCommand(c), nodes.NewTokenCommand(c), nodes.NewKubeconfigCommand(c),
		nodes.NewCredentialCommand(c), nodes.NewDownCommand(c), nodes.NewNodeCommand(c), update.NewCommand(c), nodes.NewUninstallCommand(c))
	addGrouped(root, groupWorkloads,
		manifests.NewApplyCommand(c), inspect.NewGetCommand(c), inspect.NewDescribeCommand(c), pods.NewLogsCommand(c), pods.NewExecCommand(c),
		workloads.NewScaleCommand(c), manifests.NewDeleteCommand(c), manifests.NewCreateCommand(c), workloads.NewLabelCommand(c),
		workloads.NewAnnotateCommand(c), workloads.NewPatchCommand(c), workloads.NewRolloutCommand(c), workloads.NewWaitCommand(c),
		manifests.NewComposeCommand(c, pods.ForCompose(c)), follow.NewCommand(c), pods.NewRunCommand(c), manifests.NewEditCommand(c), manifests.NewDiffCommand(c),
		workloads.NewSetCommand(c), workloads.NewRestartCommand(c), pods.NewCopyCommand(c), pods.NewPortForwardCommand(c), explain.NewCommand(c))
	addGrouped(root, groupCluster,
		cluster.NewStatusCommand(c),
		apps.NewCommand(c, power.NewStartCommand(c), power.NewStopCommand(c), appupdate.NewUpdateCommand(c), appupdate.NewRollbackCommand(c)),
		sites.NewSiteCommand(c), sites.NewReleaseCommand(c), ui.NewCommand(c), ui.NewSessionCommand(c), receivers.NewCommand(c), cluster.NewWhyCommand(c), inspect.NewEventsCommand(c), audit.NewCommand(c),
		inspect.NewTopCommand(c),
		nodes.NewCordonCommand(c), nodes.NewDrainCommand(c), nodes.NewUncordonCommand(c), cluster.NewRebalanceCommand(c),
		cluster.NewWhatIfCommand(c), drill.NewCommand(c),
		cluster.NewQuorumCommand(c), addresses.NewCommand(c), images.NewCommand(c), volume.NewCommand(c), backup.NewCommand(c),
		snapshot.NewCommand(c), backup.NewRestoreCommand(c), cluster.NewSecretsCommand(c), cluster.NewCACommand(c),
		cluster.NewConflictsCommand(c), cluster.NewCompactCommand(c), cluster.NewSyncCommand(c), adopt.NewCommand(c))
	addGrouped(root, groupTestnet, testnet.NewCommand(c))
	root.AddCommand(newVersionCommand(a), dist.NewCommand(a.Version))
	root.SetFlagErrorFunc(cli.FlagError)
	markRunErrors(root)
	root.SetHelpFunc(printHelp)
	root.AddCommand(newWordsTopic())
	return root
}

func addGrouped(root *cobra.Command, group string, commands ...*cobra.Command) {
	for _, c := range commands {
		c.GroupID = group
		root.AddCommand(c)
	}
}

func (a *app) addGlobalFlags(root *cobra.Command) {
	f := root.PersistentFlags()
	f.StringVar(&a.Kubeconfig, "kubeconfig", "", "kubeconfig file (default: $KUBECONFIG, the local node's socket, ~/.kube/config)")
	f.StringVar(&a.Context, "context", "", "kubeconfig context: the node to ask")
	f.StringVarP(&a.Namespace, "namespace", "n", "", "namespace (default: that of the context, or \"default\")")
	f.StringVar(&a.Socket, "socket", "", "unix socket of a local node (default: holon.sock in its data directory)")
	f.StringVar(&a.RequestTimeout, "request-timeout", "30s", "how long to wait for a single request, such as 5s; 0: no limit")
	_ = root.RegisterFlagCompletionFunc("context", a.CompleteContexts)
	_ = root.RegisterFlagCompletionFunc("namespace", a.CompleteNamespaces)
}

func newVersionCommand(a *app) *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this program",
		Args:  term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := readVersion()
			if output != "" {
				return term.Print(a.Out, output, v)
			}
			term.Fprintf(a.Out, "%v\n", v)
			return nil
		},
	}
	term.AddOutputFlag(c, &output, "json", "yaml")
	return c
}
