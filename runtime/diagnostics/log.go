package diagnostics

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/clip"
)

// A logTail is what the last lines of a node's log tell, read the way the Go
// runtime, the race detector and package flag write.
type logTail struct {
	lines      []string
	own        []string       // the lines before it was asked for its stacks, at their full length
	cause      crashlog.Cause // of the exit; zero if the process still runs, or the log names none
	panic      string         // "runtime error: index out of range [5]", "fatal error: …"
	panicFrom  int            // index of the line it begins on, -1 if none
	panicTo    int            // index after its first goroutine
	initFunc   string         // "example.com/p.init.0", if the panic was in package initialization
	inTestMain bool           // the panic was in TestMain
	race       string         // "Write at … by goroutine 7: example.com/p.f()"
	raceFrom   int
	flag       string // "-foo", if a flag was not known
	ranTests   bool   // it ran tests instead of becoming a node
	condition  condition
	fatal      bool   // it is what the Go runtime gives up for
	answered   string // the line that says so
	address    string // the address that condition is about
	path       string // the file that condition is about
	hostname   string // the name that does not resolve
	resolve    string // what was said about it
	recursion  string // it was started by itself, and that by itself: how often
	served     string // the function of Serve that has ended the node, and its error
	reported   string // the failure of dist.T that no test has received
	podEnd     string // why the pod is gone that the process was in
	blocked    string // where its main goroutine was when it was asked to tell: "[select] in example.com/p.wait"
	waits      bool   // that is in package initialization, waiting for something
	last       string // the last line that says something, of those that it was not asked for
}

// Excerpts of a log are no longer than this, so that the diagnosis stays a page.
const (
	maxTail  = 20 // lines of an ordinary log
	maxStack = 30 // lines of a goroutine or a race report
	maxWidth = 400

	lastWords   = 20 // lines in which a condition counts
	beforePanic = 5  // and above a panic: the C library's and the runtime's own words
)

// readLog never fails: what it does not recognize it leaves as lines.
// exit is nil if the process has not exited.
func readLog(lines []string, exit *Exit) *logTail {
	l := &logTail{own: lines, panicFrom: -1, raceFrom: -1}
	if i := slices.IndexFunc(lines, stack.IsQuit); i >= 0 {
		l.own, exit = lines[:i], nil // SIGQUIT has ended it
	}
	for _, line := range lines {
		l.lines = append(l.lines, clip.Bytes(strings.TrimRight(line, "\r\n"), maxWidth))
	}
	l.readCause(exit)
	for i, line := range l.lines {
		if strings.TrimSpace(line) != "" && i < len(l.own) {
			l.last = strings.TrimSpace(line)
		}
		switch {
		case l.panicFrom < 0 && stack.IsQuit(line):
			l.readStacks(i)
		case l.raceFrom < 0 && strings.HasPrefix(line, "WARNING: DATA RACE"):
			l.readRace(i)
		case (l.panicFrom < 0 || i < l.panicFrom) && (line == "PASS" || line == "FAIL" || strings.HasPrefix(line, "--- FAIL") || line == "testing: warning: no tests to run"):
			l.ranTests = true
		}
		for _, words := range []string{"flag provided but not defined: ", "unknown flag: "} { // package flag's, and pflag's
			if _, name, ok := strings.Cut(line, words); ok {
				l.flag = strings.TrimSpace(name)
			}
		}
		if strings.Contains(line, ranTests) {
			l.ranTests = true
		}
		if _, n, ok := strings.Cut(line, startedItself); ok {
			l.recursion, _, _ = strings.Cut(strings.TrimSpace(n), ":")
		}
		if _, what, ok := strings.Cut(line, crashlog.ServeFailed); ok {
			l.served = what
		}
		if _, what, ok := strings.Cut(line, crashlog.Undelivered); ok {
			l.reported = what
		}
		if why, ok := strings.CutPrefix(line, PodGone); ok {
			l.podEnd = why
		}
	}
	l.readConditions()
	return l
}

// readConditions looks for what the system answered, in the words that were the
// last, or that came with the cause: earlier ones may have been got over.
func (l *logTail) readConditions() {
	from := max(0, len(l.lines)-lastWords)
	if l.panicFrom >= 0 {
		from = min(from, max(0, l.panicFrom-beforePanic))
	}
	for i, line := range l.lines {
		if l.panicFrom >= 0 && i >= l.panicTo {
			break
		}
		if i < from && (i < l.cause.From || i >= l.cause.To) {
			continue
		}
		if m := lookup().FindStringSubmatch(line); m != nil {
			l.condition, l.hostname, l.resolve = nameUnknown, m[1], strings.TrimSpace(m[0])
		}
		for _, w := range wordings {
			if strings.Contains(line, w.text) {
				l.fatal = w.fatal
				l.condition, l.answered, l.address, l.path = w.is, strings.TrimSpace(line), addressIn(line), pathIn(line)
				break
			}
		}
	}
}

// What dist itself says in a node's log, and is looked for there.
const (
	ranTests      = "but its TestMain has run the tests"
	startedItself = "this test binary has started itself recursively, "
	PodGone       = "dist: the pod is gone, and this node with it: " // at the beginning of a line, before the reason
)

// lookup is how package net says that a name does not resolve.
var lookup = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`lookup ([\w.-]+)(?: on \S+)?: (?:no such host|server misbehaving|Temporary failure in name resolution|dial udp|read udp|i/o timeout).*`)
})

// wordings are how programs, Go's and others', put into words what the system
// answered them. The first one that a line has counts.
var wordings = []struct {
	text  string
	is    condition
	fatal bool // the Go runtime's own, which it ends the process with
}{
	{"address already in use", addressInUse, false},
	{"Address already in use", addressInUse, false},
	{"Only one usage of each socket", addressInUse, false},
	{"can't assign requested address", addressNotAvailable, false},
	{"cannot assign requested address", addressNotAvailable, false},
	{"bind: permission denied", addressForbidden, false},
	{"no space left on device", noSpace, false},
	{"No space left on device", noSpace, false},
	{"too many open files in system", tooManyFilesSystem, false},
	{"too many open files", tooManyFiles, false},
	{"Too many open files", tooManyFiles, false},
	{"runtime: epollcreate failed with 24", tooManyFiles, true},
	{"runtime: eventfd failed with 24", tooManyFiles, true},
	{"failed to create new OS thread", tryAgain, true},
	{"pthread_create failed: Resource temporarily unavailable", tryAgain, true},
	{"fork: Resource temporarily unavailable", tryAgain, false},
	{"cannot allocate memory", noMemory, false},
	{"Cannot allocate memory", noMemory, false},
	{"fatal error: out of memory", noMemory, true},
	{"fatal error: runtime: out of mem", noMemory, true},
	{"failed to reserve page summary memory", noMemory, true},
}

// absolutePath finds "/data/wal" in "write /data/wal: no space left on device". A path may have
// spaces before its last slash, if a colon or a quote ends it.
var absolutePath = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?:^|[\s'"(=])(?:(/(?:[^/'":,)]*[^\s/'":,)]/)+[^\s'":,)]+)['":]|(/[^\s'":,)]+))`)
})

// pathIn returns the first absolute path in a program's words.
func pathIn(text string) string {
	if m := absolutePath().FindStringSubmatch(text); m != nil {
		return m[1] + m[2]
	}
	return ""
}

// hostPort finds "127.0.0.1:80", "[::1]:80" and ":80" in a sentence.
var hostPort = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?:\d{1,3}(?:\.\d{1,3}){3}|\[[0-9a-fA-F:.%]+\]|localhost|\B):\d{1,5}\b`)
})

// addressIn returns the last address in an error's words: the first can be a
// file's position or a time of day.
func addressIn(text string) string {
	for _, at := range slices.Backward(hostPort().FindAllStringIndex(text, -1)) {
		before, after := text[:at[0]], strings.TrimPrefix(text[at[1]:], `\`)
		if text[at[0]] == ':' && strings.HasSuffix(before, `"`) && !strings.HasPrefix(after, `"`) {
			continue // "pid":123 of a log in JSON, and not ":123"
		}
		return text[at[0]:at[1]]
	}
	return ""
}

// readCause finds the cause of an exit. A panic of Go counts however the process has ended, and even
// if it has not yet.
func (l *logTail) readCause(exit *Exit) {
	c := crashlog.Find(l.own)
	switch {
	case c.Message == "":
	case stack.IsPanic(l.own[c.From]):
		l.cause, l.panicFrom, l.panicTo = c, c.From, c.To
		l.panic = strings.TrimPrefix(c.Message, "panic: ")
		for _, frame := range c.Frames {
			function, _, _ := strings.Cut(frame, " ")
			l.readFrame(function)
		}
	case exit != nil && explains(c, exit):
		l.cause = c
	}
}

// explains reports whether what a process has logged can be the reason for how it ended. An error
// just before a signal from outside is a coincidence, and so is one before a bad memory access.
func explains(c crashlog.Cause, exit *Exit) bool {
	switch signalName(exit.Signal) {
	case "":
		return !exit.killed() && exit.Cause == ""
	case "SIGABRT":
		return true
	}
	return exit.faulted() && len(c.Frames) > 0
}

// faulted reports whether the process died of a signal that processes bring on themselves. e may be nil.
func (e *Exit) faulted() bool {
	for name, signal := range stack.FaultSignals {
		if e != nil && (e.Signal == signal.String() || e.Signal == name) {
			return true
		}
	}
	return false
}

// unixSocket reports whether the address in use is that of a Unix socket.
func (l *logTail) unixSocket() bool {
	return l.condition == addressInUse && l.address == "" && (strings.Contains(strings.ToLower(l.answered), "unix") || strings.Contains(l.answered, ".sock"))
}

// crash returns the cause with its site, if it is a panic, an exception or the like.
func (l *logTail) crash() string {
	if len(l.cause.Frames) == 0 || l.cause.Site == "" {
		return ""
	}
	return l.cause.Message + " (" + l.cause.Site + ")"
}

// signature is equal for exits that have the same cause. If the log names none, only the status is
// left: the last line is whatever some thread happened to log.
func (l *logTail) signature(exit *Exit) string {
	if l.race != "" && l.panic == "" && (exit.Code == 66 || l.cause.Message == "") {
		return crashlog.Cause{Message: l.race}.Signature()
	}
	return cmp.Or(l.cause.Signature(), exit.String())
}

// readStacks reads what the Go runtime prints of all goroutines when it is asked
// to, from line i on: the one that matters is the first, in which packages are
// initialized and TestMain runs.
func (l *logTail) readStacks(i int) {
	for k := i + 1; k < len(l.lines); k++ {
		g, ok := stack.Read(l.lines[k:])
		if !ok || g.ID != "1" {
			continue
		}
		l.panicFrom, l.panicTo = k, k+len(g.Lines)
		for _, f := range g.Frames {
			l.readFrame(f.Function)
			// Package unix only waits on behalf of its caller, like package syscall.
			if l.blocked == "" && !stack.IsLibrary(f.Function) && !strings.HasPrefix(f.Function, "golang.org/x/sys/") {
				l.blocked = fmt.Sprintf("[%s] in %s", g.State(), f.Function)
				if f.File != "" {
					l.blocked += " at " + f.Position()
				}
			}
		}
		l.waits = l.initFunc != "" && !g.HasState("running", "runnable", "sleep")
		return
	}
}

// initFrame is how the compiler names init functions (init.0, init.1, …) and
// the one that initializes package variables.
var initFrame = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^init(\.\d+)?$`)
})

// readFrame looks at one function of the panic's stack. Package initialization
// runs before main.main, so a frame of it below the panic is proof.
func (l *logTail) readFrame(line string) {
	full, _, _ := strings.Cut(line, "(")
	name := full
	if i := strings.LastIndex(name, "/"); i >= 0 {
		name = name[i+1:]
	}
	_, fn, ok := strings.Cut(name, ".")
	if !ok {
		return
	}
	switch {
	case initFrame().MatchString(fn):
		l.initFunc = full
	case fn == "TestMain":
		l.inTestMain = true
	}
}

// readRace takes the first access and where it is from the detector's report.
func (l *logTail) readRace(i int) {
	l.raceFrom = i
	l.race = "data race"
	var parts []string
	for _, line := range l.lines[i+1:] {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "====") {
			break
		}
		parts = append(parts, line)
		if len(parts) == 3 {
			break
		}
	}
	if len(parts) > 0 {
		l.race = strings.Join(parts, " ")
	}
}

// excerpt is what to show of the log: the panic, race or other cause if there is
// one, else its end. What is left out is counted.
func (l *logTail) excerpt() []string {
	var from, to int
	switch {
	case l.panicFrom >= 0:
		from, to = l.panicFrom, min(l.panicTo, l.panicFrom+maxStack)
	case l.raceFrom >= 0:
		from, to = l.raceFrom, min(len(l.lines), l.raceFrom+maxStack)
	case len(l.cause.Frames) > 0:
		from, to = l.cause.From, l.cause.To
	default:
		out, before := Latest(l.lines, maxTail)
		if l.cause.Message != "" && l.cause.From < before {
			from, to = l.cause.From, min(len(l.lines), l.cause.From+maxTail)
			break
		}
		if before > 0 {
			out = slices.Insert(out, 0, fmt.Sprintf("… (%d lines before)", before))
		}
		return out
	}
	var out []string
	if from > 0 {
		out = append(out, fmt.Sprintf("… (%d lines before)", from))
	}
	out = append(out, l.lines[from:to]...)
	if n := len(l.lines) - to; n > 0 {
		out = append(out, fmt.Sprintf("… (%d lines after)", n))
	}
	return out
}

// timeOfDay is what tells apart lines that say the same: "09:38:22.124036", or the
// seconds since 1970.
var timeOfDay = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\d\d:\d\d:\d\d[.,\d]*|\b\d{10,}[.\d]*`)
})

// Latest returns the last n lines of a log, and how many there are before them.
// Lines that say the same one after the other count as one: a server that logs each
// time it is asked whether it is ready would have said nothing else.
func Latest(lines []string, n int) (latest []string, before int) {
	text := func(i int) string { return timeOfDay().ReplaceAllString(lines[i], "") }
	end := len(lines)
	for end > 0 && len(latest) < n {
		begin := end - 1
		for said := text(begin); begin > 0 && strings.TrimSpace(said) != "" && text(begin-1) == said; {
			begin--
		}
		latest = append(latest, lines[end-1])
		if alike := end - 1 - begin; alike > 1 {
			latest = append(latest, fmt.Sprintf("… (%d more like the next)", alike))
			end = begin
		} else {
			end--
		}
	}
	slices.Reverse(latest)
	return latest, end
}
