// Package foreign answers commands of kubectl, Docker, Swarm and Nomad with the line to type instead.
package foreign

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holon/cmd/holon/client"
	"holon/cmd/holon/local"
	"holon/cmd/holon/term"
)

// kubectlOnly are the commands of kubectl that holon leaves to it.
var kubectlOnly = []string{
	"alpha", "api-resources", "api-versions", "attach", "auth", "autoscale", "certificate", "cluster-info", "config", "debug", "expose",
	"kustomize", "options", "plugin", "proxy", "replace", "taint",
	"set env", "set resources", "set selector", "set serviceaccount", "set sa", "set subject",
	"apply edit-last-applied", "apply set-last-applied", "apply view-last-applied",
}

// Counterparts gives holon's command for those of Docker, Swarm and Nomad.
var Counterparts = []struct {
	Typed   []string
	Command string
}{
	{[]string{"ps", "ls", "list", "container", "alloc", "service ps", "stack ps", "node ps"}, "holon get pods -o wide"},
	{[]string{"inspect", "service inspect", "job inspect", "alloc status"}, "holon describe KIND/NAME"},
	{[]string{"rm", "remove", "service rm", "job stop"}, "holon delete KIND/NAME"},
	{[]string{"kill", "alloc stop"}, "holon delete pod NAME"},
	{[]string{"stop", "pause"}, "holon scale deploy/NAME --replicas 0"},
	{[]string{"start", "unpause", "service scale", "job scale"}, "holon scale deploy/NAME --replicas 1"},
	{[]string{"stats"}, "holon top pods"},
	{[]string{"info", "system", "swarm", "server", "operator"}, "holon status"},
	{[]string{"images"}, "holon image ls"},
	{[]string{"rmi", "image remove", "image prune"}, "holon image rm NAME"},
	{[]string{"load", "import", "push", "pull", "image push", "image pull"}, "holon image load --help"},
	{[]string{"build", "image build", "deploy", "stack", "service create"}, "holon compose up"},
	{[]string{"stack rm"}, "holon compose down"},
	{[]string{"service", "job", "deployment", "stack ls", "stack services"}, "holon get all"},
	{[]string{"service logs", "alloc logs"}, "holon logs deploy/NAME"},
	{[]string{"service update"}, "holon set image deploy/NAME CONTAINER=IMAGE"},
	{[]string{"service rollback", "job revert", "rollback"}, "holon rollout undo deploy/NAME"},
	{[]string{"history", "job history"}, "holon rollout history deploy/NAME"},
	{[]string{"job restart", "alloc restart"}, "holon restart deploy/NAME"},
	{[]string{"alloc exec", "shell", "ssh"}, "holon exec -it POD -- sh"},
	{[]string{"job run"}, "holon apply -f FILE"},
	{[]string{"plan", "job plan"}, "holon diff -f FILE"},
	{[]string{"validate", "job validate"}, "holon apply -f FILE --dry-run=server"},
	{[]string{"eval", "job status"}, "holon why deploy/NAME"},
	{[]string{"network", "port"}, "holon get services"},
	{[]string{"secret", "var", "config ls"}, "holon get secrets,configmaps"},
	{[]string{"namespace"}, "holon get namespaces"},
	{[]string{"init", "agent", "swarm init"}, "holon up"},
	{[]string{"swarm join"}, "holon up --join TOKEN"},
	{[]string{"swarm join-token"}, "holon token create"},
	{[]string{"leave", "swarm leave"}, "holon node leave"},
	{[]string{"nodes", "members", "node ls", "node list", "node status"}, "holon get nodes"},
	{[]string{"node inspect"}, "holon describe node NAME"},
	{[]string{"node drain", "node update"}, "holon drain NODE"},
	{[]string{"node eligibility"}, "holon cordon NODE"},
	{[]string{"node rm"}, "holon node evict NODE"},
}

// Hint is the line to type instead of args that were refused; "" if they are no other tool's command either.
func Hint(a *client.App, root *cobra.Command, args []string) string {
	found, _, _ := root.Find(args) // with an error it is the root
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.AddFlagSet(root.PersistentFlags())
	found.InitDefaultHelpFlag()
	flags.AddFlagSet(found.Flags())
	flags.ParseErrorsAllowlist.UnknownFlags = true
	if flags.Parse(args) != nil {
		return ""
	}
	// holon's own commands win: only words after them are looked up, two before one.
	words, own := flags.Args(), strings.Count(found.CommandPath(), " ")
	for n := min(len(words), 2); n > own; n-- {
		typed := strings.Join(words[:n], " ")
		generator := words[0] == "create" && !strings.ContainsAny(typed, "./")
		if generator || slices.Contains(kubectlOnly, typed) {
			return fmt.Sprintf("%q is a command of kubectl, which can talk to any node:\n  %s", typed, kubectlLine(a, args))
		}
		for _, c := range Counterparts {
			if slices.Contains(c.Typed, typed) {
				return fmt.Sprintf("there is no command %q; the closest is:\n  %s", typed, c.Command)
			}
		}
	}
	return ""
}

// kubectlLine sends args to the node that holon would ask. kubectl cannot use a node's socket,
// so it gets the kubeconfig next to it.
func kubectlLine(a *client.App, args []string) string {
	line, dir := []string{"kubectl"}, local.DataDir()
	if a.Socket != "" {
		dir = filepath.Dir(a.Socket)
		at := slices.IndexFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--socket") })
		end := at + 1
		if args[at] == "--socket" {
			end++
		}
		args = slices.Concat(args[:at], args[end:])
	}
	_, err := os.Stat(filepath.Join(dir, local.SocketName))
	if a.Socket != "" || !os.IsNotExist(err) && a.Kubeconfig+a.Context+os.Getenv("KUBECONFIG") == "" {
		line = append(line, "--kubeconfig", filepath.Join(dir, local.KubeconfigName))
	}
	return term.CommandLine(append(line, args...)...)
}
