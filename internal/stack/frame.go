package stack

import (
	"fmt"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// A Frame is one call in a stack, in any language. A log may tell only some of its fields.
type Frame struct {
	Function string `json:"function,omitempty"`
	File     string `json:"file,omitempty"` // as the compiler has recorded it
	Line     int    `json:"line,omitempty"`
}

// Callers returns the stack of the calling goroutine, innermost first.
func Callers() (all []Frame) {
	pcs := make([]uintptr, 64)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs)])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		all = append(all, Frame{f.Function, f.File, f.Line})
	}
	return all
}

// Place returns "file.go:12", as package testing prints it; "" for the zero Frame.
func (f Frame) Place() string {
	if f.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", filepath.Base(f.File), f.Line)
}

var (
	// library lists the standard library, because a module's path need not have a dot either.
	library = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:panic$|_cgo|(?:bufio|bytes|cmp|compress|container|context|crypto|database|encoding|errors|fmt|hash|internal|io|iter|` +
			`log|maps|math|net|os|path|reflect|regexp|runtime|slices|sort|strconv|strings|sync|syscall|testing|text|time|unicode)[./]|` +
			`go\.uber\.org/zap|k8s\.io/klog|github\.com/(?:sirupsen/logrus|rs/zerolog|golang/glog|coreos/pkg/capnslog))`)
	})
	// testTool matches dist, without its examples, and libraries of assertions.
	testTool = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(?:github\.com/distkit/dist(?:\.|/(?:disk|explore|history|internal|nemesis|runtime|workload)[./])|` +
			`gotest\.tools/|github\.com/(?:stretchr/testify|onsi/gomega|frankban/quicktest|go-quicktest/qt|matryer/is)[./])`)
	})
)

// IsLibrary reports whether a Go function belongs to the runtime, the standard library or a logger.
func IsLibrary(function string) bool { return library().MatchString(function) }

// OfUser returns the frames of a Go stack that are neither a library's, nor dist's, nor an assertion package's.
func OfUser(frames []Frame) []Frame {
	return slices.DeleteFunc(slices.Clone(frames), func(f Frame) bool {
		return !strings.HasSuffix(f.File, "_test.go") && (IsLibrary(f.Function) || testTool().MatchString(f.Function))
	})
}
