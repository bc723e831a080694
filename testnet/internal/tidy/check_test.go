package tidy

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const module = "holon"

// violation is one broken rule at one place.
type violation struct {
	rule string // the name under which a planted bug expects to be caught
	at   string // file:line:column, file or package
	text string
}

func (v violation) String() string { return fmt.Sprintf("%s: %s [%s]", v.at, v.text, v.rule) }

// checker walks the files of one tree and gathers what breaks the rules.
type checker struct {
	fset     *token.FileSet
	found    []violation
	present  map[string]bool     // packages with any Go file
	comments map[string][]string // package -> production files that carry a package comment
	prod     map[string]bool     // packages with a production file
}

// check applies every rule to the named files of fsys; nil means all is tidy.
func check(fsys fs.FS, files []string) ([]violation, error) {
	c := &checker{
		fset: token.NewFileSet(), present: map[string]bool{}, comments: map[string][]string{}, prod: map[string]bool{},
	}
	for _, name := range files {
		text, err := fs.ReadFile(fsys, name)
		if err != nil {
			return nil, err
		}
		c.committedText(name, text)
		if strings.HasSuffix(name, ".go") && !ignoredByGo(name) {
			if err := c.goFile(name, text); err != nil {
				return nil, err
			}
		}
	}
	c.packages()
	return c.found, nil
}

func (c *checker) report(rule, at, format string, args ...any) {
	c.found = append(c.found, violation{rule, at, fmt.Sprintf(format, args...)})
}

func (c *checker) reportAt(rule string, pos token.Pos, format string, args ...any) {
	c.report(rule, c.fset.Position(pos).String(), format, args...)
}

func (c *checker) committedText(name string, text []byte) {
	if bytes.IndexByte(text[:min(len(text), 8000)], 0) >= 0 {
		return // binary
	}
	if base := path.Base(name); base == "go.mod" || base == "go.sum" {
		return
	}
	for i, line := range strings.Split(string(text), "\n") {
		if !slices.ContainsFunc(suspects, func(s string) bool { return strings.Contains(line, s) }) {
			continue
		}
		at := fmt.Sprintf("%s:%d", name, i+1)
		if m := machinePath.FindString(joinedPath.ReplaceAllString(line, "")); m != "" {
			c.report("machine path", at, "names a path of one machine, %q", strings.TrimSpace(m))
		}
		if _, ok := parsesImageNames[path.Dir(name)]; ok {
			continue
		}
		if m := registryHost.FindString(line); m != "" {
			c.report("registry host", at, "names the registry %s", m)
		}
	}
}

func (c *checker) goFile(name string, text []byte) error {
	f, err := parser.ParseFile(c.fset, name, text, parser.ParseComments)
	if err != nil {
		return err
	}
	pkg, test := path.Dir(name), strings.HasSuffix(name, "_test.go")
	c.present[pkg] = true
	for folder := range orders {
		if below(pkg, folder) && place(folder, pkg) < 0 && !forTests(pkg) {
			c.report("order", name, "package %q has no place in the order of %q: put it into a folder that has one", pkg, folder)
		}
	}
	c.imports(f, pkg, test)
	if test || forTests(pkg) {
		return nil
	}
	c.prod[pkg] = true
	if f.Doc != nil {
		c.comments[pkg] = append(c.comments[pkg], name)
	}
	if matches(pkg, pure) {
		c.purity(f, pkg)
	}
	return nil
}

func (c *checker) imports(f *ast.File, pkg string, test bool) {
	for _, im := range f.Imports {
		p := strings.Trim(im.Path.Value, `"`)
		own, ours := strings.CutPrefix(p, module+"/")
		if testing := ours && forTests(own) || within(p, testLibraries); testing {
			if !test && !forTests(pkg) && (!ours || !within(pkg, []string{"testnet"})) {
				c.reportAt("testing", im.Pos(), "%s is for test files, not for %s", p, pkg)
			}
		} else if ours && own != pkg {
			c.direction(im.Pos(), pkg, own)
		}
		for _, o := range owners {
			if within(p, o.libraries) && !matches(pkg, o.packages) {
				c.reportAt("library owner", im.Pos(), "%s belongs to %s: %s", p, strings.Join(o.packages, " and "), o.reason)
			}
		}
	}
}

// direction judges an import of one of our packages by another.
func (c *checker) direction(at token.Pos, from, to string) {
	for folder := range orders {
		if mine := place(folder, from); mine >= 0 && place(folder, to) > mine {
			c.reportAt("order", at, "%s may not import %s, which comes after it in %q", from, to, folder)
		}
	}
	for _, f := range forbidden {
		// A folder that stands on both sides of a rule may still import its own packages.
		together := slices.ContainsFunc(f.to, func(p string) bool { return matches(from, []string{p}) && matches(to, []string{p}) })
		if matches(from, f.from) && matches(to, f.to) && !together {
			c.reportAt("forbidden", at, "%s may not import %s: %s", from, to, f.reason)
		}
	}
}

// place is the index of pkg in the order of a folder, or -1. The longest entry wins, so "internal/lib" goes before "internal".
func place(folder, pkg string) int {
	best, longest := -1, 0
	for i, entry := range orders[folder] {
		for name := range strings.FieldsSeq(entry) {
			dir := path.Join(folder, name)
			if (pkg == dir || name != "." && below(pkg, dir)) && len(dir) > longest {
				best, longest = i, len(dir)
			}
		}
	}
	return best
}

func below(pkg, folder string) bool { return folder == "." || strings.HasPrefix(pkg, folder+"/") }

func matches(pkg string, patterns []string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		folder, whole := strings.CutSuffix(p, "/...")
		return pkg == folder || whole && below(pkg, folder)
	})
}

func forTests(pkg string) bool { return strings.HasSuffix(pkg, "test") || matches(pkg, testPackages) }

func (c *checker) purity(f *ast.File, pkg string) {
	names := map[string]string{} // what the file calls an import -> its path
	for _, im := range f.Imports {
		p := strings.Trim(im.Path.Value, `"`)
		name := path.Base(p)
		if name == "v2" {
			name = path.Base(path.Dir(p))
		}
		if im.Name != nil {
			name = im.Name.Name
		}
		names[name] = p
		_, excepted := pureExceptions[p]
		thirdParty := strings.Contains(strings.Split(p, "/")[0], ".")
		own, ours := strings.CutPrefix(p, module+"/")
		switch {
		case ours && !matches(own, pure) && !matches(own, interfaces):
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s, which is not pure", pkg, own)
		case name == ".":
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s without a name", pkg, p)
		case !excepted && within(p, impureImports):
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s", pkg, p)
		case thirdParty && !withinKeys(p, pureLibraries):
			c.reportAt("purity", im.Pos(), "pure package %s may not import %s: it is not on the list of data-only libraries", pkg, p)
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			c.reportAt("purity", n.Pos(), "go statement in pure package %s", pkg)
		case *ast.SelectStmt:
			c.reportAt("purity", n.Pos(), "select in pure package %s", pkg)
		case *ast.ChanType:
			c.reportAt("purity", n.Pos(), "channel in pure package %s", pkg)
		case *ast.SendStmt:
			c.reportAt("purity", n.Pos(), "send in pure package %s", pkg)
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				c.reportAt("purity", n.Pos(), "receive in pure package %s", pkg)
			}
		case *ast.SelectorExpr:
			x, ok := n.X.(*ast.Ident)
			if ok && x.Obj == nil && slices.Contains(impureCalls[names[x.Name]], n.Sel.Name) {
				c.reportAt("purity", n.Pos(), "%s.%s in pure package %s; take it as an argument", x.Name, n.Sel.Name, pkg)
			}
		}
		return true
	})
}

// packages applies the rules that need every file to have been seen.
func (c *checker) packages() {
	for pkg := range c.prod {
		if files := c.comments[pkg]; len(files) != 1 {
			c.report("package comment", pkg, "%d package comments, in %v; exactly one says what the package is", len(files), files)
		}
	}
	present := slices.Collect(maps.Keys(c.present))
	for _, pattern := range named() {
		if !slices.ContainsFunc(present, func(pkg string) bool { return matches(pkg, []string{pattern}) }) {
			c.report("absent package", pattern, "a rule names a package that is not there")
		}
	}
	slices.SortFunc(c.found, func(a, b violation) int { return strings.Compare(a.String(), b.String()) })
}

// named lists what the rules are about, so that a rule does not quietly stop applying when its package moves.
func named() []string {
	all := slices.Concat(pure, interfaces, testPackages)
	for folder, order := range orders {
		for name := range strings.FieldsSeq(strings.Join(order, " ")) {
			all = append(all, path.Join(folder, name)+"/...")
		}
	}
	for _, f := range forbidden {
		all = slices.Concat(all, f.from, f.to)
	}
	for _, o := range owners {
		all = append(all, o.packages...)
	}
	return all
}

// within says whether p is one of the listed import paths or below one.
func within(p string, list []string) bool {
	return slices.ContainsFunc(list, func(l string) bool { return p == l || strings.HasPrefix(p, l+"/") })
}

func withinKeys(p string, list map[string]string) bool {
	for l := range list {
		if within(p, []string{l}) {
			return true
		}
	}
	return false
}

// ignoredByGo says whether the go command itself would not compile the file.
func ignoredByGo(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool {
		return part == "testdata" || strings.HasPrefix(part, "_") || strings.HasPrefix(part, ".")
	})
}

func TestTidy(t *testing.T) {
	files, err := unignoredFiles(checkout)
	if err != nil {
		t.Fatal(err)
	}
	found, err := check(checkout, files)
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range found {
		t.Error(v)
	}
}
