package tidy

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

const problemsPackage = "node/internal/monitor/problems"

const noVerdict = `%s: the Warning Event %q has no verdict.
Events are gone after an hour and nobody is told of them, so add a line to the table in testnet/internal/tidy/warnings_test.go:
  - If it can last and needs a person, list it in ` + problemsPackage + `, with its next step, for as long as its cause lasts, and add
        %[2]q: listedAs("TheReasonOfThatProblem"),
    What only one node knows gets there in its status: see Env.Failing in the core, and Monitor.SetTroubles in the shell.
  - If it is over when it is told, or holon mends it, add
        %[2]q: excused("why nobody has to act"),
A reason that is computed goes by its folder and expression, and its verdict must hold for all of its values.`

func TestEveryWarningIsListedOrExcused(t *testing.T) {
	files, err := unignoredFiles(checkout)
	if err != nil {
		t.Fatal(err)
	}
	for _, complaint := range judgeWarnings(t, checkout, files, warnings) {
		t.Error(complaint)
	}
}

func TestANewWarningIsCaught(t *testing.T) {
	const env = `package step
const Shared = "Constant"
func (e *Env) Tell(warning bool, about Key, reason, text string) { e.add(Fact{Warning: warning, Reason: reason}) }
func (e *Env) Warn(about Key, reason, text string) { e.Tell(true, about, reason, text) }
func (e *Env) Info(about Key, reason, text string) { e.Tell(false, about, reason, text) }
func known() { env.Warn("", "Known", "") }`
	for body, want := range map[string]string{
		`env.Info(key, "Calm", ""); env.Tell(false, key, "Calm", ""); record(core.Fact{Reason: "Calm"})`:   "",
		`cfg.Log.Warn("a line of the log", "error", err)`:                                                  "",
		`env.Warn(key, "Planted", "")`:                                                                     `"Planted" has no verdict`,
		`env.Tell(bad, key, step.Shared, "")`:                                                              `"Constant" has no verdict`,
		`word := "Known"; word = "Second"; env.Warn(key, word, "")`:                                        `"Second" has no verdict`,
		`env.Warn(key, "Failed"+kind, "")`:                                                                 `"node/part: \"Failed\" + kind" has no verdict`,
		`record(core.Fact{Warning: true, Reason: "Literal"})`:                                              `"Literal" has no verdict`,
		`f := core.Fact{Reason: "Calm"}; f.Warning, f.Reason = true, "Later"`:                              `"Later" has no verdict`,
		`f := core.Fact{Warning: true, Reason: "Known"}; f.Reason = "Other"`:                               `"Other" has no verdict`,
		`var f core.Fact; f.Warning = true; f.Reason = "Apart"`:                                            `"Apart" has no verdict`,
		`p.say(key, "Wrapped") }; func (p *P) say(about Key, reason string) { env.Warn(about, reason, "")`: `"Wrapped" has no verdict`,
	} {
		tree := fstest.MapFS{"node/step/env.go": {Data: []byte(env)}, "node/part/part.go": {Data: []byte("package part\nfunc f() { " + body + " }")}}
		got := judgeWarnings(t, tree, slices.Sorted(maps.Keys(tree)), map[string]verdict{"Known": excused("it is over")})
		if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0], want)) {
			t.Errorf("%s: got %q, want %q", body, got, want)
		}
	}
	tree := fstest.MapFS{"node/step/env.go": {Data: []byte(env)}}
	got := strings.Join(judgeWarnings(t, tree, []string{"node/step/env.go"}, map[string]verdict{"Known": listedAs("Nothing"), "Gone": excused("why")}), "\n")
	if !strings.Contains(got, `no problem has the reason "Nothing"`) || !strings.Contains(got, `"Gone" any more`) {
		t.Errorf("of a wrong table it says %q", got)
	}
}

func judgeWarnings(t *testing.T, tree fs.FS, files []string, verdicts map[string]verdict) (complaints []string) {
	s := &warningScan{fset: token.NewFileSet(), files: map[string][]*ast.File{}, constants: map[string]string{}, found: map[string]token.Pos{}}
	for _, name := range files {
		dir := path.Dir(name)
		if top, _, _ := strings.Cut(dir, "/"); !slices.Contains([]string{"node", "crdt", "runtime", "cmd"}, top) ||
			!strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || strings.HasSuffix(dir, "test") || ignoredByGo(name) {
			continue
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parser.ParseFile(s.fset, name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		s.learn(dir, file)
	}
	for _, dir := range slices.Sorted(maps.Keys(s.files)) {
		for _, file := range s.files[dir] {
			for _, decl := range file.Decls {
				s.search(dir, decl)
			}
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(s.found)) {
		if v := verdicts[reason]; len(v.problems) == 0 && v.excuse == "" {
			complaints = append(complaints, fmt.Sprintf(noVerdict, s.fset.Position(s.found[reason]), reason))
		}
	}
	listed := s.wordsOf(problemsPackage)
	for _, reason := range slices.Sorted(maps.Keys(verdicts)) {
		if !s.found[reason].IsValid() {
			complaints = append(complaints, fmt.Sprintf("no Warning has the reason %q any more: remove its line from warnings_test.go", reason))
		}
		for _, problem := range verdicts[reason].problems {
			if !listed[problem] {
				complaints = append(complaints, fmt.Sprintf("the Warning %q is said to be listed, but in %s no problem has the reason %q", reason, problemsPackage, problem))
			}
		}
	}
	return complaints
}

// warningScan finds the reasons of Warning Events by syntax alone, since loading types would take minutes. Every Event begins as
// a Fact. A function that passes on its parameter "reason" is followed to its callers if it also has "about" or "warning"; any other
// reason that is no constant counts as computed, so none goes unnoticed.
type warningScan struct {
	fset      *token.FileSet
	files     map[string][]*ast.File // by folder
	constants map[string]string      // by "folder.Name", and by "package.Name"
	tellers   []teller
	found     map[string]token.Pos
}

// A teller is a function that makes an Event.
type teller struct {
	dir, name       string
	reason, warning int // places of the parameters; warning is -1 if there is none
	least           int // arguments
}

func tellerOf(f *ast.FuncType) (t teller, is bool) {
	var names []string
	for _, field := range f.Params.List {
		for _, name := range field.Names {
			if _, variadic := field.Type.(*ast.Ellipsis); !variadic {
				names = append(names, name.Name)
			}
		}
	}
	t = teller{reason: slices.Index(names, "reason"), warning: slices.Index(names, "warning"), least: len(names)}
	return t, t.reason >= 0 && (t.warning >= 0 || slices.Contains(names, "about"))
}

// notWarnings have a teller's parameters, but make no Warning.
var notWarnings = []string{"Info", "Failing", "Mended"}

func (s *warningScan) learn(dir string, file *ast.File) {
	s.files[dir] = append(s.files[dir], file)
	add := func(name string, of ast.Expr) {
		if f, is := of.(*ast.FuncType); is && !slices.Contains(notWarnings, name) {
			if t, is := tellerOf(f); is {
				t.dir, t.name = dir, name
				s.tellers = append(s.tellers, t)
			}
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(n.Name.Name, n.Type)
		case *ast.Field:
			for _, name := range n.Names {
				add(name.Name, n.Type)
			}
		case *ast.AssignStmt:
			if f, is := n.Rhs[0].(*ast.FuncLit); is {
				add(lastName(n.Lhs[0]), f.Type)
			}
		case *ast.GenDecl:
			for _, spec := range n.Specs {
				if v, is := spec.(*ast.ValueSpec); is && n.Tok == token.CONST {
					for i, value := range v.Values {
						// The value is kept as it is written, because it may name another constant.
						s.constants[dir+"."+v.Names[i].Name], s.constants[file.Name.Name+"."+v.Names[i].Name] = types.ExprString(value), types.ExprString(value)
					}
				}
			}
		}
		return true
	})
}

func lastName(e ast.Expr) string {
	text := types.ExprString(e)
	return text[strings.LastIndex(text, ".")+1:]
}

func (s *warningScan) constant(dir string, e ast.Expr) (value string, is bool) {
	const aliasesMax = 4
	text := types.ExprString(e)
	for range aliasesMax {
		if value, err := strconv.Unquote(text); err == nil {
			return value, true
		}
		text = cmp.Or(s.constants[dir+"."+text], s.constants[text])
	}
	return "", false
}

// search looks at one declaration.
func (s *warningScan) search(dir string, decl ast.Decl) {
	var reasons []ast.Expr
	assigned := map[string][]ast.Expr{} // by what is on the left
	passesOn := false
	mayWarn := func(e ast.Expr) bool { return e != nil && types.ExprString(e) != "false" }
	var facts []string // variables that may be a Warning
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncType:
			_, is := tellerOf(n)
			passesOn = passesOn || is
		case *ast.CallExpr:
			reasons = append(reasons, s.reasonOfCall(dir, n)...)
		case *ast.CompositeLit:
			if warning, reason := factOf(n); mayWarn(warning) && reason != nil {
				reasons = append(reasons, reason)
			}
		case *ast.AssignStmt:
			calm := slices.IndexFunc(n.Lhs, func(e ast.Expr) bool { return lastName(e) == "Warning" })
			for i, left := range n.Lhs {
				name, right := types.ExprString(left), n.Rhs[min(i, len(n.Rhs)-1)]
				if calm < 0 || mayWarn(n.Rhs[min(calm, len(n.Rhs)-1)]) {
					assigned[name] = append(assigned[name], right)
				}
				if fact, is := strings.CutSuffix(name, ".Warning"); is && mayWarn(right) {
					facts = append(facts, fact)
				}
				if warning, _ := factOf(right); mayWarn(warning) {
					facts = append(facts, name)
				}
			}
		}
		return true
	})
	for _, fact := range facts {
		reasons = append(reasons, assigned[fact+".Reason"]...)
	}
	for _, e := range reasons {
		name, values := types.ExprString(e), []ast.Expr{e}
		if name == "reason" && passesOn {
			values = assigned[name]
		} else if _, variable := e.(*ast.Ident); variable && assigned[name] != nil {
			values = assigned[name]
		}
		for _, value := range values {
			if reason, is := s.constant(dir, value); !is {
				s.found[dir+": "+name] = e.Pos()
			} else if reason != "" {
				s.found[reason] = e.Pos()
			}
		}
	}
}

func (s *warningScan) reasonOfCall(dir string, call *ast.CallExpr) []ast.Expr {
	name := lastName(call.Fun)
	at := slices.IndexFunc(s.tellers, func(t teller) bool {
		return t.name == name && len(call.Args) >= t.least && (t.dir == dir || token.IsExported(name) && strings.HasPrefix(dir, "node"))
	})
	if at < 0 {
		return nil
	}
	t, receiver := s.tellers[at], strings.ToLower(strings.TrimSuffix(types.ExprString(call.Fun), "."+name))
	if strings.HasSuffix(receiver, "log") || strings.HasSuffix(receiver, "logger") || t.warning >= 0 && types.ExprString(call.Args[t.warning]) == "false" {
		return nil
	}
	return call.Args[t.reason : t.reason+1]
}

// factOf returns two fields of the literal of a Fact; nil for those that it does not have.
func factOf(e ast.Expr) (warning, reason ast.Expr) {
	literal, is := e.(*ast.CompositeLit)
	if !is || literal.Type != nil && lastName(literal.Type) != "Fact" {
		return nil, nil
	}
	for _, element := range literal.Elts {
		if field, is := element.(*ast.KeyValueExpr); is && types.ExprString(field.Key) == "Warning" {
			warning = field.Value
		} else if is && types.ExprString(field.Key) == "Reason" {
			reason = field.Value
		}
	}
	return warning, reason
}

// wordsOf has the strings and constants that a package mentions.
func (s *warningScan) wordsOf(dir string) map[string]bool {
	words := map[string]bool{}
	for _, file := range s.files[dir] {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.BasicLit, *ast.SelectorExpr:
				if word, is := s.constant(dir, n.(ast.Expr)); is {
					words[word] = true
				}
			}
			return true
		})
	}
	return words
}
