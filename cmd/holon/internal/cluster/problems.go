package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"holon/cmd/holon/client"
	"holon/cmd/holon/internal/cli"
	"holon/cmd/holon/term"
	"holon/node/api/holonv1"
	"holon/node/api/view"
)

// How much of the list the text has; JSON has all.
const (
	storiesMax = 20
	effectsMax = 8
)

func printProblems(w io.Writer, list []view.Problem, now time.Time) {
	stories := view.Stories(list)
	for _, s := range stories[:min(len(stories), storiesMax)] {
		term.Fprintf(w, "\n")
		headline := s.Summary
		if age := now.Sub(s.Since); !s.Since.IsZero() && age >= time.Minute {
			headline += " (for " + duration.HumanDuration(age) + ")"
		}
		term.PrintWrapped(w, strings.ToUpper(term.Escape(string(s.Severity)))+": ", headline)
		if s.Cause != "" {
			term.PrintWrapped(w, "  ", s.Cause)
		}
		printEffects(w, s.Effects)
		if s.Next != "" {
			term.PrintWrapped(w, "  ", s.Next)
		}
		if s.Command != "" {
			term.Fprintf(w, "    %s\n", term.Escape(s.Command)) // in one line, to be pasted
		}
	}
	if more := len(stories) - storiesMax; more > 0 {
		term.Fprintf(w, "\n%d more problems: holon status -o yaml\n", more)
	}
}

// printEffects gives each a line, the nodes first. What their cause says of them is not repeated.
func printEffects(w io.Writer, effects []view.Problem) {
	var nodes []string
	effects = slices.DeleteFunc(effects, func(p view.Problem) bool {
		if p.Reason == "NodeUnreachable" {
			nodes = append(nodes, p.Object.Name)
		}
		return p.Reason == "NodeUnreachable"
	})
	if slices.Sort(nodes); len(nodes) > 0 {
		term.PrintWrapped(w, "  - ", "Unreachable: "+strings.Join(nodes, ", ")+".")
	}
	for _, p := range effects[:min(len(effects), effectsMax)] {
		term.PrintWrapped(w, "  - ", strings.TrimSpace(p.Summary+". "+p.Cause))
	}
	if more := len(effects) - effectsMax; more > 0 {
		term.Fprintf(w, "  - %d more: holon status -o yaml\n", more)
	}
}

// --check exits like a Nagios plugin, because most monitoring tools understand these codes.
const (
	checkOK = iota
	checkWarning
	checkCritical
	checkUnknown
)

// check prints a verdict, and ends with its code. Every failure is "unknown": as an ordinary one it would read as a warning.
func check(ctx context.Context, a *client.App, output string) error {
	status, err := statusToCheck(ctx, a)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return unknown(a, output, client.ErrorText(err))
	}
	line, code := verdict(&status)
	if output == "" {
		term.Fprintf(a.Out, "%s\n", line)
		printProblems(a.Out, status.Problems, time.Now())
	} else if err := term.Print(a.Out, output, status); err != nil {
		return unknown(a, output, err.Error())
	}
	if code == checkOK {
		return nil
	}
	return cli.QuietExit(code)
}

func statusToCheck(ctx context.Context, a *client.App) (status holonv1.ClusterStatus, err error) {
	c, err := a.Connect()
	if err != nil {
		return status, err
	}
	if err = c.Get(ctx, holonv1.StatusPath, nil, &status); err == nil && status.Problems == nil {
		err = errors.New("the version of holon on " + status.Node + " keeps no list of problems; update it, or ask another node with --context")
	}
	return status, err
}

func unknown(a *client.App, output, why string) error {
	if output == "" {
		term.Fprintf(a.Out, "HOLON UNKNOWN - %s\n", oneLine(why))
	} else {
		a.PrintError(why)
	}
	return cli.QuietExit(checkUnknown)
}

// verdict is the line that a monitor shows, with the counts as performance data after the bar.
func verdict(s *holonv1.ClusterStatus) (line string, code int) {
	stories, counts := view.Stories(s.Problems), map[view.Severity]int{}
	for i := range stories {
		counts[stories[i].Severity]++
	}
	word, text := "OK", fmt.Sprintf("%s reaches %d of %d members", s.Node, s.Reached, s.Counted)
	switch {
	case counts[view.Critical] > 0:
		word, code = "CRITICAL", checkCritical
	case counts[view.Warning] > 0:
		word, code = "WARNING", checkWarning
	}
	if code != checkOK {
		text = stories[0].Summary
		if effects := stories[0].Effects; len(effects) > 0 {
			text += " (" + effects[0].Summary + strings.Repeat(", ...", min(len(effects)-1, 1)) + ")"
		}
		if more := len(stories) - 1; more > 0 {
			text += fmt.Sprintf(", and %d more", more)
		}
	}
	return fmt.Sprintf("HOLON %s - %s | critical=%d warning=%d notice=%d", word, oneLine(text), counts[view.Critical], counts[view.Warning], counts[view.Notice]), code
}

// oneLine keeps a text from ending the line, or from beginning the performance data.
func oneLine(text string) string {
	return term.Escape(strings.ReplaceAll(strings.Join(strings.Fields(text), " "), "|", "/"))
}
