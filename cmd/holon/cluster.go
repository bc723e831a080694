package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api"
	"holon/node/api/view"
)

const (
	keysPath  = client.GroupPath + "/datakeys"
	drainPath = client.GroupPath + "/drain"
	syncPath  = client.GroupPath + "/sync/confirm"
	leavePath = client.GroupPath + "/leave"
)

func newStatusCommand(a *app) *cobra.Command {
	var output string
	var watch, all, full bool
	c := &cobra.Command{
		Use: "status",
		Example: `  holon status
  holon --context n3 status   # as n3 sees the cluster`,
		Short: "Show one node's view of the cluster",
		Long: `Show the cluster as one node sees it: its members, whether it can reach more
than half of them, and anything that needs your attention. Use --context to ask
another node and compare.

` + glossary,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case all && (watch || full):
				return term.Usagef("--all-nodes cannot be used with --watch or --full")
			case all:
				return show(cmd.Context(), a, client.StatusPath+"/all", output, false, printReach)
			case full:
				return show[view.Frame](cmd.Context(), a, client.GroupPath+"/view", cmp.Or(output, "json"), watch, nil)
			}
			return show(cmd.Context(), a, client.StatusPath, output, watch, printClusterStatus)
		},
	}
	c.Flags().BoolVarP(&watch, "watch", "w", false, "keep running and print each change")
	c.Flags().BoolVar(&all, "all-nodes", false, "ask every node whom it reaches")
	c.Flags().BoolVar(&full, "full", false, "print the whole view that the console shows, as JSON")
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

// shortIDLength is how much of the cluster's ID a terminal shows.
const shortIDLength = 8

func printClusterStatus(w io.Writer, s api.ClusterStatus) {
	if term.Width(w) > 0 {
		s.Cluster = s.Cluster[:min(len(s.Cluster), shortIDLength)]
	}
	term.PrintWrapped(w, "", fmt.Sprintf("Cluster %s, as seen by %s: %s (%d of %d counted members)",
		s.Cluster, s.Node, viewWords(s.Majority), s.Reached, s.Counted))
	term.Fprintf(w, "%d objects; container runtime of this node: %s\n", s.Records, cmp.Or(s.Runtime, "none"))
	if s.ServicePath != "" {
		term.PrintWrapped(w, "Path to Services: ", s.ServicePath)
	}
	for _, line := range s.Sentences {
		term.PrintWrapped(w, "- ", line)
	}
	term.Fprintf(w, "\n")
	var rows [][]string
	for _, m := range s.Members {
		rows = append(rows, []string{m.Name, m.State, cmp.Or(m.Since, "-"), cmp.Or(m.Runtime, "-"), cmp.Or(m.Server, "-"), m.Peer})
	}
	term.PrintTable(w, []string{"NAME", "STATE", "SINCE", "RUNTIME", "SERVER", "PEER"}, rows)
}

// viewWords says whether a node sees more than half of the cluster.
func viewWords(majority bool) string {
	if majority {
		return "majority reachable"
	}
	return "majority not reachable"
}

func newSyncCommand(a *app) *cobra.Command {
	confirm := &cobra.Command{
		Use:   "confirm",
		Short: "Let a node that was away drop the objects that the others have deleted",
		Example: `  holon status            # lists what would be dropped
  holon sync confirm`,
		Args: term.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.Connect()
			if err != nil {
				return err
			}
			return a.followProgress(cmd.Context(), c, syncPath)
		},
	}
	return term.GroupCommand("sync", "Confirm that a returning node may drop deleted objects",
		`Let a node that was away for a long time drop the objects that the others have
deleted meanwhile. It does this by itself unless they are more than a tenth of
all its objects. Then it keeps them, says so in 'holon status', and waits for
you to confirm.`,
		"  holon --context n3 status\n  holon --context n3 sync confirm", confirm)
}

func newWhyCommand(a *app) *cobra.Command {
	var output string
	var all bool
	c := &cobra.Command{
		Use:   "why KIND/NAME",
		Short: "Explain where pods run, or why they do not",
		Long: `Explain why the pods of a workload run where they do, or why they do not run.
For a Service, show which pods get its connections. For an Ingress, show where
its rules lead and how its certificates are.

` + glossary,
		Example: `  holon why deploy/web
  holon why pod web-6d4cf56db6-x7k2p -o json
  holon --context n3 why deploy/web     # as n3 sees it
  holon why service/web                 # who gets connections, and who does not
  holon why ingress/web                 # whether it is served, and by what`,
		Args: func(cmd *cobra.Command, args []string) error {
			if all {
				return term.NoArgs(cmd, args)
			}
			return client.OneTargetArg(cmd, args)
		},
		ValidArgsFunction: a.CompleteTargets,
		RunE: func(cmd *cobra.Command, args []string) error {
			if all {
				return show(cmd.Context(), a, client.GroupPath+"/why", output, false, printWhyList)
			}
			c, err := a.Connect()
			if err != nil {
				return err
			}
			r, name, err := c.FindOne(cmd.Context(), args)
			if err != nil {
				return err
			}
			why, err := askWhy(cmd.Context(), c, r, c.NamespaceOf(r), name)
			if err != nil {
				return err
			}
			if output != "" {
				return term.Print(a.Out, output, why)
			}
			printWhy(a.Out, why)
			return nil
		},
	}
	c.Flags().BoolVar(&all, "all", false, "explain all workloads of all namespaces")
	term.AddTableFlag(c, &output, "json", "yaml")
	return c
}

func printWhy(w io.Writer, why api.Why) {
	name := why.Name
	if why.Namespace != "" {
		name = why.Namespace + "/" + name
	}
	term.PrintWrapped(w, "", fmt.Sprintf("%s %s, as seen by %s (%s)", why.Kind, name, why.Node, viewWords(why.Majority)))
	if why.Scheduler != "" || len(why.Slots) > 0 { // it is a workload
		term.Fprintf(w, "Scheduler:  %s\n", cmp.Or(why.Scheduler, "none"))
		term.PrintWrapped(w, "Standbys:   ", cmp.Or(strings.Join(why.Standbys, ", "), "none"))
	}
	for _, r := range why.Reasons {
		term.PrintWrapped(w, "- ", r)
	}
	for _, p := range why.Pods {
		term.PrintWrapped(w, "  ", p)
	}
	for _, s := range why.Slots {
		term.Fprintf(w, "\n%s: home %s", slotName(s.Index), cmp.Or(s.Home, "none yet"))
		if s.StandIn != "" {
			term.Fprintf(w, ", stand-in %s", s.StandIn)
		}
		term.Fprintf(w, "\n")
		for _, run := range s.Runs {
			term.PrintWrapped(w, "  runs ", run)
		}
		for _, r := range s.Reasons {
			term.PrintWrapped(w, "  - ", r)
		}
	}
	if len(why.Slots) > 0 && term.Width(w) > 0 {
		term.Fprintf(w, "\nWords:\n%s\n", glossary)
	}
}

// followProgress posts to path and prints what the node says it is doing.
func (a *app) followProgress(ctx context.Context, c *client.Client, path string) error {
	return a.followRequest(ctx, c, client.Request{Method: http.MethodPost, Path: path, Body: []byte("{}")})
}

func (a *app) followRequest(ctx context.Context, c *client.Client, r client.Request) error {
	body, err := c.Open(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()
	decoder := json.NewDecoder(body)
	for {
		var line api.Progress
		if err := decoder.Decode(&line); errors.Is(err, io.EOF) {
			return errors.New("the node stopped before it was done; see its log")
		} else if err != nil {
			return c.Explain(err)
		}
		switch {
		case line.Error != "":
			return errors.New(line.Error)
		case line.Done:
			return nil
		}
		term.Fprintf(a.Err, "%v\n", line.Progress)
	}
}
