package dist

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// documented lists c and the commands below it that help shows.
func documented(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, documented(sub)...)
		}
	}
	return all
}

func pageName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// manPage is the help of a command in man(7). Cobra's own generator would link a Markdown parser, and help is not Markdown.
func manPage(c *cobra.Command, version string) string {
	var commands strings.Builder
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			fmt.Fprintf(&commands, ".TP\n.BR %s (1)\n%s", escape(pageName(sub)), text(sub.Short))
		}
	}
	var parents []string
	c.VisitParents(func(p *cobra.Command) { parents = append(parents, pageName(p)+"(1)") })

	var page strings.Builder
	fmt.Fprintf(&page, ".TH %s 1 \"\" \"holon %s\" \"holon manual\"\n.nh\n.ad l\n", escape(strings.ToUpper(pageName(c))), escape(version))
	for _, section := range []struct{ title, body string }{
		{"NAME", text(pageName(c) + " - " + c.Short)},
		{"SYNOPSIS", text(c.UseLine())},
		{"DESCRIPTION", paragraphs(cmp.Or(c.Long, c.Short))},
		{"COMMANDS", commands.String()},
		{"OPTIONS", options(c.LocalFlags())},
		{"EXAMPLES", paragraphs(c.Example)},
		{"SEE ALSO", text(strings.Join(parents, ", "))},
	} {
		if section.body != "" {
			fmt.Fprintf(&page, ".SH %s\n%s", section.title, section.body)
		}
	}
	return page.String()
}

func options(flags *pflag.FlagSet) string {
	var list strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		value, usage := pflag.UnquoteUsage(f)
		if !slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(&list, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s", escape(name), escape(value), text(usage))
	})
	return list.String()
}

// paragraphs lets man fill prose, and keeps the layout of what is indented.
func paragraphs(help string) string {
	var all []string
	for p := range strings.SplitSeq(help, "\n\n") {
		if strings.Contains(p, "  ") || strings.Contains(p, "\t") {
			all = append(all, ".nf\n"+text(p)+".fi\n")
		} else {
			all = append(all, text(p))
		}
	}
	return strings.Join(all, ".PP\n")
}

// text makes lines of which none is taken for a request.
func text(s string) string {
	var lines strings.Builder
	for line := range strings.Lines(s) {
		if line[0] == '.' {
			lines.WriteString(`\&`)
		}
		lines.WriteString(escape(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return lines.String()
}

// glyphs keep examples fit for pasting: roff would turn these characters into typographic ones.
var glyphs = map[rune]string{'\\': `\e`, '-': `\-`, '\'': `\(aq`, '`': `\(ga`, '"': `\(dq`, '~': `\(ti`, '^': `\(ha`}

func escape(s string) string {
	var out strings.Builder
	for _, r := range s {
		if r > unicode.MaxASCII {
			fmt.Fprintf(&out, `\[u%04X]`, r)
		} else {
			out.WriteString(cmp.Or(glyphs[r], string(r)))
		}
	}
	return out.String()
}
