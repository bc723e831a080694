package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"

	"sigs.k8s.io/yaml"

	"holon/cmd/holon/client"
	"holon/cmd/holon/term"
	"holon/node/api/kinds"
)

// How much of a value the list of all conflicts shows.
const (
	conflictLinesMax = 6
	conflictBytesMax = 400
)

func conflictObject(x kinds.ConflictSpec) string { return workloadName(x.Kind, x.Name) }

// printConflicts prints text for a terminal. A pipe gets the columns that scripts read, and the
// commands to paste go to stderr then. With full, values are not shortened.
func printConflicts(a *client.App, c *client.Client, found []kinds.ConflictSpec, full bool) {
	if term.Width(a.Out) > 0 {
		for i, x := range found {
			if i > 0 {
				term.Fprintf(a.Out, "\n")
			}
			printConflict(a, c, x, full)
		}
		return
	}
	if full {
		printConflictValues(a.Out, found)
	} else {
		printConflictTable(a.Out, found)
	}
	for _, x := range found {
		printChoices(a, a.Err, c, x)
	}
}

func printConflictTable(w io.Writer, found []kinds.ConflictSpec) {
	var rows [][]string
	for _, x := range found {
		for _, l := range x.Losers {
			rows = append(rows, []string{
				cmp.Or(x.Namespace, "-"), conflictObject(x), x.Field, x.Winner.Words(), l.Words(), x.Winner.Node + ", " + l.Node,
			})
		}
	}
	term.PrintTable(w, []string{"NAMESPACE", "OBJECT", "FIELD", "WINNER", "LOSER", "WRITTEN AT"}, rows)
}

func printConflictValues(w io.Writer, found []kinds.ConflictSpec) {
	for _, x := range found {
		term.Fprintf(w, "%s\n  won    at %s: %s\n", x.Field, x.Winner.Node, cmp.Or(string(x.Winner.Value), "(removed)"))
		for i, l := range x.Losers {
			term.Fprintf(w, "  lost %d at %s: %s\n", i+1, l.Node, cmp.Or(string(l.Value), "(removed)"))
		}
	}
}

func printConflict(a *client.App, c *client.Client, x kinds.ConflictSpec, full bool) {
	title := conflictObject(x)
	if x.Namespace != "" && x.Namespace != c.Namespace {
		title += " in namespace " + x.Namespace
	}
	if namesField(x.Field, "object") {
		title += " was created twice"
	} else {
		title += ": " + x.Field
	}
	term.PrintWrapped(a.Out, "", title)
	shortened := printVersion(a.Out, "in use", x.Winner, full)
	for _, l := range x.Losers {
		shortened = printVersion(a.Out, "lost", l, full) || shortened
	}
	if shortened {
		term.Fprintf(a.Out, "  To see the full values:\n    %s\n", conflictCommand(a, c, x, "show"))
	}
	printChoices(a, a.Out, c, x)
}

func printVersion(w io.Writer, role string, v kinds.Version, full bool) (shortened bool) {
	text := readableValue(v.Value)
	if !full {
		lines := strings.Split(strings.ToValidUTF8(text[:min(len(text), conflictBytesMax)], ""), "\n")
		if start := strings.Join(lines[:min(len(lines), conflictLinesMax)], "\n"); start != text {
			text, shortened = start+"\n...", true
		}
	}
	lead := fmt.Sprintf("  %-7s written on %s:", role+",", v.Node)
	if strings.Contains(text, "\n") || len(lead)+len(text) >= term.Width(w) {
		term.Fprintf(w, "%s%s\n", lead, strings.ReplaceAll("\n"+text, "\n", "\n      "))
	} else {
		term.Fprintf(w, "%s %s\n", lead, text)
	}
	return shortened
}

// readableValue shows a file as its lines and anything else as YAML, which escapes what a
// terminal would take for a command.
func readableValue(value json.RawMessage) string {
	if value == nil {
		return "(removed)"
	}
	var file string
	hidden := func(r rune) bool { return !unicode.IsPrint(r) && r != '\n' && r != '\t' }
	if json.Unmarshal(value, &file) == nil && strings.Contains(file, "\n") && !strings.ContainsFunc(file, hidden) {
		return strings.TrimSuffix(file, "\n")
	}
	text, err := yaml.JSONToYAML(value)
	if err != nil {
		return strconv.Quote(string(value))
	}
	return strings.TrimSuffix(string(text), "\n")
}

func printChoices(a *client.App, w io.Writer, c *client.Client, x kinds.ConflictSpec) {
	term.Fprintf(w, "  To keep the value from %s:\n    %s\n", x.Winner.Node, conflictCommand(a, c, x, "drop", x.Field))
	for i, l := range x.Losers {
		args := []string{x.Field}
		if len(x.Losers) > 1 {
			args = append(args, "--value", strconv.Itoa(i+1))
		}
		term.Fprintf(w, "  To use the value from %s:\n    %s\n", l.Node, conflictCommand(a, c, x, "take", args...))
	}
}

// conflictCommand is a command to paste. It reaches the same node as the one that printed it.
func conflictCommand(a *client.App, c *client.Client, x kinds.ConflictSpec, verb string, args ...string) string {
	if x.Namespace != "" && (c.NamespaceSet || x.Namespace != c.Namespace) {
		args = append(args, "-n", x.Namespace)
	}
	for _, flag := range [][2]string{{"--kubeconfig", a.Kubeconfig}, {"--context", a.Context}, {"--socket", a.Socket}} {
		if flag[1] != "" {
			args = append(args, flag[:]...)
		}
	}
	head, tail := term.CommandLine("holon", "conflicts", verb, conflictObject(x)), term.CommandLine(args...)
	if width := term.Width(a.Out); width > 0 && tail != "" && len("    "+head+" "+tail) > width {
		return head + " \\\n      " + tail
	}
	return strings.TrimSpace(head + " " + tail)
}
