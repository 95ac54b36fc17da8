package verifier

import (
	"strings"
	"sync"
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
	for _, mark := range []string{"WARNING: DATA RACE", "panic: ", "fatal error: "} {
		if i := strings.Index("\n"+output, "\n"+mark); i >= 0 {
			line, rest, _ := strings.Cut(output[i:], "\n")
			return exit + ": " + line, rest
		}
	}
	if output == "" {
		return exit, ""
	}
	// A signal in C code is followed by the goroutines and the registers.
	if i := strings.Index("\n"+output, "\nSIG"); i >= 0 {
		line, rest, _ := strings.Cut(output[i:], "\n")
		return exit + ": " + line, rest
	}
	return exit + ": " + output[strings.LastIndexByte(output, '\n')+1:], ""
}

// goroutineIn returns the first stack of a dump that mentions a function; "" if none does.
func goroutineIn(dump, function string) string {
	for stack := range strings.SplitSeq(dump, "\n\n") {
		if strings.HasPrefix(stack, "goroutine ") && strings.Contains(stack, function) {
			return stack
		}
	}
	return ""
}
