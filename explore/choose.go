package explore

import (
	"fmt"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/text/excerpt"
)

// Choose returns one of the values, picked at random from the trial's seed. Use it to vary the configuration:
//
//	c := dist.Require(t, dist.Args(explore.Choose(t, "-snapshot-every=20", "-snapshot-every=2000")))
//
// A plan saves each choice as [fmt.Sprint] prints it, with the source line of its call. Call Choose on the trial's
// goroutine, and do not let timing decide whether it is called. You can later add and reorder values and calls. If
// a call is newer than a saved plan, each replay of that plan takes the next of its values. The plan fails the
// test if a value that it recorded is no longer offered.
func Choose[V any](t *T, values ...V) V {
	if len(values) == 0 {
		t.trial.Refuse("explore.Choose: nothing to choose from: pass at least one value")
	}
	var o harness.Offer
	for _, v := range values {
		o.Texts, o.Names = append(o.Texts, choiceText(v)), append(o.Names, choiceName(v))
	}
	_, file, line, _ := runtime.Caller(1)
	o.Source = sourceOf(file)
	if line >= 1 && line <= len(o.Source) {
		o.Code = o.Source[line-1]
	}
	return values[t.trial.Choose(o)]
}

var sources sync.Map // maps a file name to its lines, a []string

// sourceOf returns the lines of a test's source file, with white space collapsed, and truncated to excerpt.MaxWidth
// characters.
func sourceOf(file string) []string {
	if lines, ok := sources.Load(file); ok {
		return lines.([]string)
	}
	var lines []string
	for _, line := range source.Lines(file) {
		lines = append(lines, fmt.Sprintf("%.*s", excerpt.MaxWidth, strings.Join(strings.Fields(line), " ")))
	}
	sources.Store(file, lines)
	return lines
}

var address = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`0x[0-9a-f]{5,}`) })

// choiceText returns a value's text, without the addresses of functions and pointers: they differ between runs.
func choiceText(v any) string {
	if reflect.ValueOf(v).Kind() == reflect.String {
		return fmt.Sprint(v)
	}
	return address().ReplaceAllString(fmt.Sprint(v), "0x…")
}

// choiceName is like choiceText, but returns the name of a declared function. A function literal's name is only a
// number, which changes with the surrounding code, so it is not used.
func choiceName(v any) string {
	if f := reflect.ValueOf(v); f.Kind() == reflect.Func && !f.IsNil() {
		if name := stack.ShortName(runtime.FuncForPC(f.Pointer()).Name()); !strings.Contains(name, ".func") {
			return name
		}
	}
	return choiceText(v)
}
