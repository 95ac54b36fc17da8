package verifier

import (
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/failure/stack"
)

// maxOutput is how many bytes are kept of each end of a process's output.
const maxOutput = 128 << 10

// An output keeps the beginning and the end of what is written to it.
type output struct {
	mu         sync.Mutex
	head, tail []byte
	cut        bool
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := min(len(p), maxOutput-len(o.head))
	o.head, o.tail = append(o.head, p[:n]...), append(o.tail, p[n:]...)
	if len(o.tail) > 2*maxOutput {
		o.tail, o.cut = append(o.tail[:0], o.tail[len(o.tail)-maxOutput:]...), true
	}
	return len(p), nil
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.cut {
		return string(o.head) + "\n…\n" + string(o.tail)
	}
	return string(o.head) + string(o.tail)
}

// lastWords returns the symptom of a process that has exited early, and what it printed about its exit.
func lastWords(exit, output string) (symptom, detail string) {
	output = strings.TrimSpace(output)
	if output == "" {
		return exit, ""
	}
	lines := strings.Split(output, "\n")
	i := slices.Index(lines, "WARNING: DATA RACE")
	if i < 0 {
		i = slices.IndexFunc(lines, func(line string) bool { return stack.IsPanic(line) || stack.IsQuit(line) })
	}
	if i < 0 {
		i = len(lines) - 1
	}
	return exit + ": " + lines[i], strings.Join(lines[i+1:], "\n")
}

// runFrame is on the stack of the goroutine that runs verify.
const runFrame stack.Symbol = "functions.(*Function).Run"

// verifyTrace returns the stack of that goroutine in a dump; "" if the dump lacks it.
func verifyTrace(dump string) string {
	for _, g := range stack.Parse(dump) {
		if g.In(runFrame) {
			return g.String()
		}
	}
	return ""
}
