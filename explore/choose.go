package explore

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/gotest/untracked"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/internal/text/excerpt"
)

// Choose returns one of the values, picked at random from the trial's seed. Use it to vary the configuration:
//
//	c := dist.Require(t, dist.Args(explore.Choose(t, "-snapshot-every=20", "-snapshot-every=2000")))
//
// A plan saves each choice as [fmt.Sprint] prints it, with the source line of its call. Call Choose on
// the trial's goroutine, and do not let timing decide whether it is called. You can later add values, and
// reorder values and calls. A saved plan fails the test if its value is no longer offered, or if a call
// was added or removed.
func Choose[V any](t *T, values ...V) V {
	t.Helper()
	if len(values) == 0 {
		t.refuse("explore.Choose: nothing to choose from: pass at least one value")
	}
	var o offer
	for _, v := range values {
		o.texts, o.names = append(o.texts, choiceText(v)), append(o.names, choiceName(v))
	}
	_, file, line, _ := runtime.Caller(1)
	if o.source = sourceOf(file); line >= 1 && line <= len(o.source) {
		o.code = o.source[line-1]
	}
	return values[t.choose(o)]
}

// An offer is one call of Choose.
type offer struct {
	texts  []string // of the values; plans of version 1 have only these
	names  []string // the same, but with the names of functions
	code   string   // the line of the call; "" if the source is not there
	source []string // the lines of its file
}

// choose returns the index of the next choice.
func (t *T) choose(o offer) int {
	t.mu.Lock()
	call := t.chosen
	t.chosen++
	at := o.among(t.unchosen)
	var saved faultplan.Choice
	if at >= 0 {
		saved = t.unchosen[at].Choice
		call, t.unchosen = t.unchosen[at].call, slices.Delete(t.unchosen, at, at+1)
	}
	// The saved trial may have failed before it got here. It then goes on as it would have.
	plan := t.spec.plan
	reached := len(plan.Steps) > 0 && t.faultsAt.Load() == nil
	if at < 0 && (!t.spec.replay || plan.Partial && !reached && len(t.unchosen) == 0) {
		defer t.mu.Unlock()
		// Each call has its own stream, so that what Faults draws does not depend on the choices.
		i := rand.New(rand.NewPCG(plan.Seed, uint64(call)+1)).IntN(len(o.names))
		t.out.plan.Choices = append(slices.Clip(t.out.plan.Choices), faultplan.Choice{Index: i, Value: o.names[i], Code: o.code})
		return i
	}
	t.mu.Unlock()

	if at < 0 {
		t.misfit("choice %d is missing: the test calls Choose with %q", call+1, o.names)
	}
	if i := saved.Index; i < len(o.names) && (o.names[i] == saved.Value || o.texts[i] == saved.Value) {
		return i // several values may have this text
	}
	i := slices.Index(o.names, saved.Value)
	if i < 0 {
		t.misfit("choice %d is %q, but Choose offers only %q", call+1, saved.Value, o.names)
	}
	return i
}

// A savedChoice is a choice of the plan that is replayed.
type savedChoice struct {
	faultplan.Choice
	call int // its index in the plan
}

// among returns the index of the choice that was saved for this call, or -1. A call whose line has been
// edited takes the first choice that does not belong to another line.
func (o offer) among(saved []savedChoice) int {
	if i := slices.IndexFunc(saved, func(c savedChoice) bool { return c.Code == o.code }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(saved, func(c savedChoice) bool { return c.Code == "" || !slices.Contains(o.source, c.Code) }); i >= 0 {
		return i
	}
	// Another test of the file may still have the old line.
	before := func(code string) string { s, _, _ := strings.Cut(code, "Choose"); return s }
	return slices.IndexFunc(saved, func(c savedChoice) bool { return before(c.Code) == before(o.code) && slices.Contains(o.names, c.Value) })
}

var sources sync.Map // of []string, by file

// sourceOf returns the lines of a file of the tests, each with single spaces and at most excerpt.MaxWidth characters.
func sourceOf(file string) []string {
	if lines, ok := sources.Load(file); ok {
		return lines.([]string)
	}
	text := untracked.ReadFile(file)
	if text == nil { // as with -trimpath
		text = untracked.ReadFile(filepath.Join(packageDir, filepath.Base(file)))
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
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

// choiceName is choiceText, but tells declared functions apart. Literals have only a number, which
// changes with the code around them.
func choiceName(v any) string {
	if f := reflect.ValueOf(v); f.Kind() == reflect.Func && !f.IsNil() {
		if name := stack.ShortName(runtime.FuncForPC(f.Pointer()).Name()); !strings.Contains(name, ".func") {
			return name
		}
	}
	return choiceText(v)
}
