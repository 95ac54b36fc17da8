package functions

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	goruntime "runtime"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Function is an entry of the table: what a node can be asked to run.
type Function struct {
	Name string // on the wire: the same in all processes of one binary
	call func(context.Context, []byte) ([]byte, error)
	same func(a, b []byte) bool // reports whether two arguments are equal
	bad  error                  // why its argument or result cannot cross

	rawIn, rawOut bool // see wire.Show
}

// A key is how a function value is found again. All instances of a generic
// function have the same symbol name; code pointers differ, and should two be
// merged, the types still tell.
type key struct {
	pc      uintptr
	in, out reflect.Type // nil if it has none
}

var table = struct {
	sync.RWMutex
	byKey  map[key]*Function
	byName map[string]*Function
}{byKey: make(map[key]*Function), byName: make(map[string]*Function)}

func keyOf[In, Out any](fn func(context.Context, In) (Out, error)) key {
	return key{reflect.ValueOf(fn).Pointer(), reflect.TypeFor[In](), reflect.TypeFor[Out]()}
}

// Func enters a function under a name. Generated code calls it, in an init; a
// function that is entered already keeps its first name.
func Func[In, Out any](name string, fn func(context.Context, In) (Out, error)) {
	enter(keyOf(fn), name, fn)
}

// enter enters the function of a key, which fn calls.
func enter[In, Out any](k key, name string, fn func(context.Context, In) (Out, error)) {
	f := &Function{Name: name, rawIn: wire.IsRaw[In](), rawOut: wire.IsRaw[Out]()}
	for _, t := range []reflect.Type{reflect.TypeFor[In](), reflect.TypeFor[Out]()} {
		if err := wire.CheckType(t); err != nil && f.bad == nil {
			f.bad = err
		}
	}
	f.same = func(a, b []byte) bool {
		x, _ := wire.Unmarshal[In](a)
		y, _ := wire.Unmarshal[In](b)
		return bytes.Equal(a, b) || reflect.DeepEqual(x, y) // maps are encoded in any order
	}
	f.call = func(ctx context.Context, body []byte) ([]byte, error) {
		in, err := wire.Unmarshal[In](body)
		if err != nil {
			return nil, fmt.Errorf("decode the argument of %s: %w", name, err)
		}
		out, err := fn(ctx, in)
		if err != nil {
			return nil, err
		}
		return wire.Marshal(out)
	}
	table.Lock()
	defer table.Unlock()
	if table.byKey[k] != nil {
		return
	}
	// Instances of one generic function come by the same name.
	for n := 2; table.byName[f.Name] != nil; n++ {
		f.Name = fmt.Sprintf("%s#%d", name, n)
	}
	table.byKey[k], table.byName[f.Name] = f, f
}

// Register enters a function under the name of its symbol. It panics if fn is
// not a package-level function.
func Register[In, Out any](fn func(context.Context, In) (Out, error)) {
	k := keyOf(fn)
	Func(fmt.Sprintf("%s(%v) %v", k.declared("Register"), k.in, k.out), fn)
}

// RegisterPlain is Register for a function without argument or result. Both cross as struct{}.
//
//go:noinline
func RegisterPlain(fn func(context.Context) error) {
	k := plainKey(fn, nil)
	enter(k, k.declared("RegisterFunc"), func(ctx context.Context, _ struct{}) (struct{}, error) { return struct{}{}, fn(ctx) })
}

// RegisterArg is Register for a function without a result. Like RegisterPlain it is not inlined, so that
// dumps find its literal under this package's name.
//
//go:noinline
func RegisterArg[In any](fn func(context.Context, In) error) {
	k := plainKey(fn, reflect.TypeFor[In]())
	enter(k, k.declared("RegisterFuncArg"), func(ctx context.Context, in In) (struct{}, error) { return struct{}{}, fn(ctx, in) })
}

func plainKey(fn any, in reflect.Type) key { return key{pc: reflect.ValueOf(fn).Pointer(), in: in} }

// declared returns the name of a package-level function, and panics in the name of caller on any other.
func (k key) declared(caller string) string {
	name := symbol(k.pc)
	switch {
	case k.pc == 0:
		misuse.Panic("dist." + caller + ": nil function")
	case isMethodValue(name):
		misuse.Panic(fmt.Sprintf("dist.%s: %s is a method value, and its receiver does not exist on a node: register a package-level function", caller, name))
	case isClosure(name):
		misuse.Panic(fmt.Sprintf("dist.%s: %s is a function literal, and its variables do not exist on a node: register a package-level function", caller, name))
	}
	return strings.TrimSuffix(name, "[...]")
}

// Lookup finds the entry of a function that is to be called. Its error is a
// *diagnostics.Diagnosis.
func Lookup[In, Out any](fn func(context.Context, In) (Out, error)) (*Function, error) {
	if fn == nil {
		return nil, errors.New("dist.Call: nil function")
	}
	return keyOf(fn).lookup()
}

// LookupPlain is Lookup for a function of RegisterPlain or, if in is not nil, of RegisterArg.
func LookupPlain(fn any, in reflect.Type) (*Function, error) {
	k := plainKey(fn, in)
	if k.pc == 0 {
		return nil, errors.New("the function for the nodes is nil")
	}
	return k.lookup()
}

func (k key) lookup() (*Function, error) {
	table.RLock()
	f := table.byKey[k]
	table.RUnlock()
	if f != nil && f.bad == nil {
		return f, nil
	}
	name := symbol(k.pc)
	failure := diagnostics.Failure{Phase: diagnostics.PhaseCall, Op: "call " + stack.ShortName(name), Name: stack.ShortName(name), Pos: position(k.pc)}
	switch {
	case f != nil:
		failure.Code, failure.Err = diagnostics.UseValue, f.bad
	case isMethodValue(name):
		failure.Code = diagnostics.UseMethodValue
	case isClosure(name):
		failure.Code = diagnostics.UseClosure
	default:
		failure.Code = diagnostics.UseUnregistered
	}
	return nil, diagnostics.Diagnose(failure)
}

// Named finds an entry by its name on the wire.
func Named(name string) *Function {
	table.RLock()
	defer table.RUnlock()
	return table.byName[name]
}

// Run decodes the argument, calls f in this process, and encodes the result.
func (f *Function) Run(ctx context.Context, body []byte) ([]byte, error) { return f.call(ctx, body) }

// SameArgument reports whether two encoded arguments of f are equal.
func (f *Function) SameArgument(a, b []byte) bool { return f.same(a, b) }

// Show says for people what a function was asked, and what it answered. There is no answer if
// out is nil.
func Show(name string, in, out []byte) (asked, answered string) {
	f := Named(name)
	if f == nil {
		return "", ""
	}
	asked = wire.Show(in, f.rawIn, diagnostics.Hide)
	if out != nil {
		answered = wire.Show(out, f.rawOut, diagnostics.Hide)
	}
	return asked, answered
}

func symbol(pc uintptr) string {
	if f := goruntime.FuncForPC(pc); f != nil {
		return f.Name()
	}
	return "unknown"
}

func position(pc uintptr) string {
	if f := goruntime.FuncForPC(pc); f != nil {
		if file, line := f.FileLine(pc); file != "<autogenerated>" { // as that of a method value
			return fmt.Sprintf("%s:%d", file, line)
		}
	}
	return ""
}

// isMethodValue and isClosure go by the names that the compiler gives such
// functions: p.T.M-fm; p.F.func1, p.F.func1.2, p.init.func1, p.glob..func1.
func isMethodValue(symbol string) bool { return strings.HasSuffix(symbol, "-fm") }

func isClosure(symbol string) bool {
	parts := strings.Split(strings.ReplaceAll(stack.ShortName(symbol), "[...]", ""), ".")
	for i, p := range parts {
		// A package-level function may itself be called func1: p.func1.
		if digits, ok := strings.CutPrefix(p, "func"); ok && i >= 2 && digits != "" && strings.Trim(digits, "0123456789") == "" {
			return true
		}
	}
	return false
}
