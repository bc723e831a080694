package manual

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Command is one invocation of holon on a page.
type Command struct {
	Args   []string // without the program's name
	Inline bool     // in running text, where a command may be named without its arguments
}

var (
	invocation = regexp.MustCompile(`^(sudo |\w+=\S* )*holon `)
	// optional removes the brackets of a synopsis, so that the flags inside them are checked too.
	optional = strings.NewReplacer("[", "", "]", "")
)

// Commands returns the invocations of holon in the page's inline code, sh blocks and sessions.
func (p Page) Commands() ([]Command, error) {
	var inline, typed []string
	for _, span := range p.Spans {
		if invocation.MatchString(span) {
			inline = append(inline, optional.Replace(span))
		}
	}
	for _, b := range p.Blocks {
		if b.Language == "sh" {
			typed = append(typed, b.Text)
		}
		for _, step := range b.steps() {
			typed = append(typed, step.Command)
		}
	}
	var commands []Command
	for i, script := range slices.Concat(inline, typed) {
		calls, err := holonCalls(script)
		if err != nil {
			return nil, fmt.Errorf("%s: %q is not valid shell: %w", p.Path, script, err)
		}
		for _, args := range calls {
			commands = append(commands, Command{Args: args, Inline: i < len(inline)})
		}
	}
	return commands, nil
}

// holonCalls finds holon anywhere in a script, including in pipelines, in substitutions and after sudo.
func holonCalls(script string) ([][]string, error) {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return nil, err
	}
	var calls [][]string
	syntax.Walk(file, func(node syntax.Node) bool {
		call, ok := node.(*syntax.CallExpr)
		if !ok {
			return true
		}
		var words []string
		for _, w := range call.Args {
			words = append(words, strings.Trim(script[w.Pos().Offset():w.End().Offset()], `"'`))
		}
		words = words[slices.Index(words, "sudo")+1:]
		if len(words) > 0 && path.Base(words[0]) == "holon" {
			calls = append(calls, words[1:])
		}
		return true
	})
	return calls, nil
}
