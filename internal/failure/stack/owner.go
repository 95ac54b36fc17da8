package stack

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

const modulePath = "github.com/distkit/dist"

// userDirectories hold code that uses dist as a user's code does, at any depth of the module.
var userDirectories = []string{"bench", "e2e", "examples", "testdata"}

// IsOwn reports whether a frame is dist's own. That is all code of the module except for its tests, examples and
// benchmarks.
func (f Frame) IsOwn() bool {
	dir, ok := strings.CutPrefix(f.Package(), modulePath)
	if !ok || dir != "" && dir[0] != '/' || f.isTest() || strings.HasSuffix(dir, "_test") {
		return false
	}
	for element := range strings.SplitSeq(dir, "/") {
		if slices.Contains(userDirectories, element) {
			return false
		}
	}
	return true
}

func (f Frame) isTest() bool { return strings.HasSuffix(f.File, "_test.go") }

// Failure identities consist of the frames that these patterns do not match. Extending a pattern changes the
// identities in saved plans.
var (
	// library lists the standard library, because a module's path need not have a dot either.
	library = lazy.Regexp(`^(?:panic$|_cgo|(?:bufio|bytes|cmp|compress|container|context|crypto|database|encoding|errors|fmt|hash|internal|io|iter|` +
		`log|maps|math|net|os|path|reflect|regexp|runtime|slices|sort|strconv|strings|sync|syscall|testing|text|time|unicode)[./]|` +
		`go\.uber\.org/zap|k8s\.io/klog|github\.com/(?:sirupsen/logrus|rs/zerolog|golang/glog|coreos/pkg/capnslog))`)
	assertions = lazy.Regexp(`^(?:gotest\.tools/|github\.com/(?:stretchr/testify|onsi/gomega|frankban/quicktest|go-quicktest/qt|matryer/is)[./])`)
)

// standardRoots has the first elements of the standard library's import paths.
var standardRoots = []string{
	"archive", "bufio", "bytes", "cmp", "compress", "container", "context", "crypto", "database", "debug", "embed", "encoding", "errors",
	"expvar", "flag", "fmt", "go", "hash", "html", "image", "index", "internal", "io", "iter", "log", "maps", "math", "mime", "net", "os",
	"path", "plugin", "reflect", "regexp", "runtime", "slices", "sort", "strconv", "strings", "structs", "sync", "syscall", "testing",
	"text", "time", "unicode", "unique", "unsafe", "uuid", "vendor", "weak",
}

// IsStandard reports whether a Go frame belongs to the standard library. Unlike [IsLibrary], it is complete, and follows new
// releases of Go.
func (f Frame) IsStandard() bool {
	root, _, _ := strings.Cut(f.Package(), "/")
	return slices.Contains(standardRoots, root)
}

// IsLibrary reports whether a Go function belongs to the runtime, the standard library or a logger.
func IsLibrary(function string) bool { return library().MatchString(function) }

// IsUser reports whether a Go frame is the user's: it is in a test file, or belongs neither to dist, nor to a
// library as [IsLibrary] defines it, nor to an assertion package.
func (f Frame) IsUser() bool {
	return f.isTest() || !f.IsOwn() && !IsLibrary(f.Function) && !assertions().MatchString(f.Function)
}

// OfUser returns the user's frames of a Go stack.
func OfUser(frames []Frame) []Frame {
	return slices.DeleteFunc(slices.Clone(frames), func(f Frame) bool { return !f.IsUser() })
}

// InProject returns the first of the user's frames that is not in a dependency, or the zero Frame. The files of a dependency have a
// version in their path, or are vendored.
func InProject(frames []Frame) Frame {
	for _, f := range OfUser(frames) {
		if !f.IsStandard() && !strings.Contains(f.File, "@v") && !strings.Contains(f.File, "/vendor/") {
			return f
		}
	}
	return Frame{}
}

// A Symbol names a package or a function of dist without its directory, so it survives a move of the package:
// "wire", "teardown.Run", "node.(*nodeSide).call".
//
// Declare each as a constant of this type. TestSymbolsExist in e2e/repo then fails if what it names is renamed.
type Symbol string

// Is reports whether the frame is a call of that function of dist.
func (f Frame) Is(function Symbol) bool {
	rest, ok := f.cutSymbol(function)
	return ok && rest == ""
}

// Within reports whether the frame belongs to that package of dist, or to a function literal in that function.
func (f Frame) Within(s Symbol) bool {
	rest, ok := f.cutSymbol(s)
	return ok && strings.HasPrefix(rest, ".")
}

// cutSymbol returns what follows s in the name of a function of dist.
func (f Frame) cutSymbol(s Symbol) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(f.Function[strings.LastIndexByte(f.Package(), '/')+1:], string(s))
	return rest, ok && f.IsOwn()
}
