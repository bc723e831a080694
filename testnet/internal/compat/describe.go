package main

import (
	"fmt"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
)

// loadAPI describes the exported API of the tree in dir. It also returns an importer for the libraries that the tree uses.
func loadAPI(dir string) (string, types.Importer, error) {
	out, err := goCommand(dir, "list", "-export", "-deps", "-f", "{{if .GoFiles}}{{.ImportPath}} {{.Name}} {{.Export}}{{end}}", "./...")
	if err != nil {
		return "", nil, err
	}
	compiled := map[string]string{}
	var paths []string
	for line := range strings.Lines(string(out)) {
		if f := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 3); len(f) == 3 {
			compiled[f[0]] = f[2]
			if path, ours := strings.CutPrefix(f[0], module+"/"); ours && f[1] != "main" && !internal(path) {
				paths = append(paths, f[0])
			}
		}
	}
	from := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if compiled[path] == "" {
			return nil, fmt.Errorf("the tree no longer uses %s", path)
		}
		return os.Open(compiled[path])
	})
	var packages []*types.Package
	for _, path := range paths {
		p, err := from.Import(path)
		if err != nil {
			return "", nil, err
		}
		packages = append(packages, p)
	}
	return describe(packages), from, nil
}

func internal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// describe lists what the packages export, one declaration a line, with every type of this module that those declarations reach.
// The syntax is Go's, except that each name carries its package: node/api.Server for ours, "net/http".Handler for others.
func describe(packages []*types.Package) string {
	d := describer{seen: map[types.Object]bool{}}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				d.name(o)
			}
		}
	}
	var declarations [][2]string
	for i := 0; i < len(d.queue); i++ { // the queue grows meanwhile
		declarations = append(declarations, [2]string{d.name(d.queue[i]), d.declaration(d.queue[i])})
	}
	slices.SortFunc(declarations, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
	var text strings.Builder
	for _, declaration := range declarations {
		text.WriteString(declaration[1] + "\n")
	}
	return text.String()
}

type describer struct {
	seen  map[types.Object]bool
	queue []types.Object // everything of this module that was named
}

func ours(p *types.Package) bool { return p != nil && strings.HasPrefix(p.Path(), module+"/") }

// name returns the qualified name of o, and queues its declaration if it is ours.
func (d *describer) name(o types.Object) string {
	switch {
	case o.Pkg() == nil:
		return o.Name()
	case !ours(o.Pkg()):
		return strconv.Quote(o.Pkg().Path()) + "." + o.Name()
	case !d.seen[o]:
		d.seen[o] = true
		d.queue = append(d.queue, o)
	}
	return strings.TrimPrefix(o.Pkg().Path(), module+"/") + "." + o.Name()
}

func (d *describer) declaration(o types.Object) string {
	name := d.name(o)
	switch o := o.(type) {
	case *types.Const:
		if b, ok := o.Type().(*types.Basic); ok && b.Info()&types.IsUntyped != 0 {
			return "const " + name + " = " + literal(o)
		}
		return "const " + name + " " + d.typ(o.Type()) + " = " + literal(o)
	case *types.Var:
		return "var " + name + " " + d.typ(o.Type())
	case *types.Func:
		return "func " + name + d.typeParams(o.Signature().TypeParams()) + d.signature(o.Signature())
	}
	if alias, ok := o.Type().(*types.Alias); ok {
		return "type " + name + d.typeParams(alias.TypeParams()) + " = " + d.typ(alias.Rhs())
	}
	named := o.Type().(*types.Named)
	head := "type " + name + d.typeParams(named.TypeParams()) + " "
	if s, ok := named.Underlying().(*types.Struct); ok {
		return head + d.exportedFields(named, s) + d.methods(named)
	}
	return head + d.typ(named.Underlying()) + d.methods(named)
}

func literal(c *types.Const) string {
	switch {
	case c.Type() == types.Typ[types.UntypedRune]:
		r, _ := constant.Int64Val(c.Val())
		return strconv.QuoteRune(rune(r))
	case c.Val().Kind() == constant.Float:
		f, _ := constant.Float64Val(c.Val())
		return strconv.FormatFloat(f, 'e', -1, 64)
	}
	return c.Val().ExactString()
}

// exportedFields describes a struct type as other packages see it. An embedded type of ours becomes an ordinary field, because its name
// changes in the comparison; the fields that it promotes go into a second struct, which is declared on the next line.
func (d *describer) exportedFields(named *types.Named, s *types.Struct) string {
	var fields, promoted []string
	for f := range s.Fields() {
		if embeddedLibrary(f) && f.Exported() {
			fields = append(fields, d.typ(f.Type()))
		} else if f.Exported() {
			fields = append(fields, f.Name()+" "+d.typ(f.Type()))
		}
	}
	for _, name := range fieldNames(s, map[*types.Struct]bool{}) {
		o, index, _ := types.LookupFieldOrMethod(named, true, nil, name)
		if f, ok := o.(*types.Var); ok && len(index) > 1 && !viaLibrary(named, index) {
			promoted = append(promoted, name+" "+d.typ(f.Type()))
		}
	}
	if !types.Comparable(s) {
		fields = append(fields, "_ func()")
	}
	if len(promoted) == 0 {
		return "struct{" + strings.Join(fields, "; ") + "}"
	}
	second := strings.TrimPrefix(named.Obj().Pkg().Path(), module+"/") + ".promotedIn" + named.Obj().Name()
	fields = append(fields, second+paramNames(named.TypeParams()))
	return "struct{" + strings.Join(fields, "; ") + "}\ntype " + second + d.typeParams(named.TypeParams()) + " struct{" + strings.Join(promoted, "; ") + "}"
}

// fieldNames returns the sorted names of the exported fields of s and of the structs that it embeds.
func fieldNames(s *types.Struct, seen map[*types.Struct]bool) []string {
	seen[s] = true
	var names []string
	for f := range s.Fields() {
		if f.Exported() {
			names = append(names, f.Name())
		}
		if inner, ok := deref(f.Type()).Underlying().(*types.Struct); ok && f.Embedded() && !seen[inner] {
			names = append(names, fieldNames(inner, seen)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func deref(t types.Type) types.Type {
	if p, ok := types.Unalias(t).(*types.Pointer); ok {
		t = p.Elem()
	}
	return types.Unalias(t)
}

func embeddedLibrary(f *types.Var) bool {
	named, ok := deref(f.Type()).(*types.Named)
	return ok && f.Embedded() && !ours(named.Obj().Pkg())
}

// viaLibrary reports whether the field or method at index comes with an embedded library type, which the description keeps embedded.
func viaLibrary(named *types.Named, index []int) bool {
	s, ok := named.Underlying().(*types.Struct)
	return ok && len(index) > 1 && embeddedLibrary(s.Field(index[0])) && s.Field(index[0]).Exported()
}

// methods describes the exported methods of a type, including promoted ones, and those that make it part of a sealed interface.
func (d *describer) methods(named *types.Named) string {
	var text string
	byValue := types.NewMethodSet(named)
	for m := range types.NewMethodSet(types.NewPointer(named)).Methods() {
		f := m.Obj().(*types.Func)
		if viaLibrary(named, m.Index()) || !f.Exported() && !seals(f) {
			continue
		}
		params := f.Signature().RecvTypeParams()
		if len(m.Index()) > 1 {
			params = named.TypeParams()
		}
		receiver := d.name(named.Obj()) + paramNames(params)
		if byValue.Lookup(f.Pkg(), f.Name()) == nil {
			receiver = "*" + receiver
		}
		text += "\nfunc (" + receiver + ") " + d.method(f)
	}
	return text
}

// seals reports whether an exported interface of its package requires the unexported method f.
func seals(f *types.Func) bool {
	scope := f.Pkg().Scope()
	return slices.ContainsFunc(scope.Names(), func(name string) bool {
		t, ok := scope.Lookup(name).(*types.TypeName)
		if !ok || !t.Exported() || !types.IsInterface(t.Type()) {
			return false
		}
		required, _, _ := types.LookupFieldOrMethod(t.Type(), false, f.Pkg(), f.Name())
		return required != nil
	})
}

func (d *describer) method(f *types.Func) string {
	if !f.Exported() {
		return f.Name() + "()" // other packages can only see that it exists
	}
	return f.Name() + d.signature(f.Signature())
}

func (d *describer) signature(s *types.Signature) string {
	variable := func(v *types.Var) string { return d.typ(v.Type()) }
	params, results := each(s.Params().Variables(), variable), each(s.Results().Variables(), variable)
	if last := len(params) - 1; s.Variadic() {
		params[last] = "..." + strings.TrimPrefix(params[last], "[]")
	}
	text := "(" + strings.Join(params, ", ") + ")"
	if len(results) == 1 {
		return text + " " + results[0]
	}
	return text + enclosed(" (", results, ")")
}

func (d *describer) typeParams(list *types.TypeParamList) string {
	return enclosed("[", each(list.TypeParams(), func(p *types.TypeParam) string { return p.Obj().Name() + " " + d.typ(p.Constraint()) }), "]")
}

func paramNames(list *types.TypeParamList) string {
	return enclosed("[", each(list.TypeParams(), func(p *types.TypeParam) string { return p.Obj().Name() }), "]")
}

func (d *describer) typ(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		return d.name(t.Obj()) + enclosed("[", each(t.TypeArgs().Types(), d.typ), "]")
	case *types.Pointer:
		return "*" + d.typ(t.Elem())
	case *types.Slice:
		return "[]" + d.typ(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.typ(t.Elem()))
	case *types.Map:
		return "map[" + d.typ(t.Key()) + "]" + d.typ(t.Elem())
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + d.typ(t.Elem())
	case *types.Signature:
		return "func" + d.signature(t)
	case *types.Struct:
		return "struct{" + strings.Join(each(t.Fields(), func(f *types.Var) string { return f.Name() + " " + d.typ(f.Type()) }), "; ") + "}"
	case *types.Interface:
		if t.Empty() {
			return "any"
		}
		elements := each(t.Methods(), d.method)
		if !t.IsMethodSet() {
			elements = append(elements, each(t.EmbeddedTypes(), d.typ)...)
		}
		return "interface{" + strings.Join(elements, "; ") + "}"
	case *types.Union:
		return strings.Join(each(t.Terms(), func(term *types.Term) string {
			if term.Tilde() {
				return "~" + d.typ(term.Type())
			}
			return d.typ(term.Type())
		}), " | ")
	default: // basic types and type parameters
		return t.String()
	}
}

func each[T any](values func(func(T) bool), format func(T) string) []string {
	var list []string
	for v := range values {
		list = append(list, format(v))
	}
	return list
}

// enclosed puts a list between brackets, unless it is empty.
func enclosed(opening string, list []string, closing string) string {
	if len(list) == 0 {
		return ""
	}
	return opening + strings.Join(list, ", ") + closing
}
