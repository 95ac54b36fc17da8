package crashlog

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/clip"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/secret"
)

// A Cause is why a process has exited, according to its log.
type Cause struct {
	// Message is one line, without the time of day. It is "" if the log names no cause.
	Message string
	// Site is the innermost frame of the program's own code, or the caller that a log line names.
	// It is the same in every run of a program, and "" if the log does not tell.
	Site string
	// Frames is the stack, innermost first, each as "function at file:line" or a part of that.
	// A log line has none.
	Frames []string
	// Calls is the site as a stack frame, followed by its callers in the program's own code. It omits details that vary between
	// runs, such as the line at which a stack overflows.
	Calls []stack.Frame
	// Doubtful is true if the program may have survived the cause: the cause is not fatal, and the log continues after it.
	Doubtful bool
	// lines[From:To] is what to show of the log.
	From, To int
}

// Find returns the cause that the last lines of a log name, or the zero Cause. The caller knows that
// the process has exited on its own: Find cannot tell that from the log.
func Find(lines []string) Cause {
	entries := read(lines)
	var best entry
	for _, e := range slices.Backward(entries) {
		if e.rank != none && e.counts(lines, entries[len(entries)-1]) && e.beats(best) {
			best = e
		}
	}
	best.Message = shorten(best.Message, 2*maxPart)
	best.Doubtful = best.rank < fatal && !best.final && best.after > 0
	if outOfMemory().MatchString(best.Message) {
		best.Calls = nil
	}
	return best.Cause
}

// LastLine returns the message of a log's last entry; "" if it has none.
func LastLine(lines []string) string {
	for i, line := range slices.Backward(lines) {
		if strings.TrimSpace(line) != "" && !isIndented(line) && !strings.HasPrefix(line, "exit status ") { // which go run adds
			return readLine(lines, i).Message
		}
	}
	return ""
}

// Signature is equal for one crash on any node and in any run, and differs between messages and
// between sites. It is "" if there is no cause.
func (c Cause) Signature() string {
	if c.Message == "" {
		return ""
	}
	words := cmp.Or(Gist(secret.MaskAlike(c.Message)), "?")
	if c.Site == "" || outOfMemory().MatchString(c.Message) { // running out of memory hits whichever code allocates next
		return words
	}
	return words + " @ " + c.Site
}

// A rank says how well an entry explains an exit.
type rank int

const (
	none      rank = iota
	weak           // an exception that servers usually survive, or a bare "exiting"
	hint           // a line without a level that reads like a failure
	failure        // a line at error level
	exception      // a stack trace that may have been survived, or an error that announces the exit
	fatal          // a line at fatal level, or an uncaught exception of the main thread
	crash          // a runtime's report before it ends the process
)

// reach is how many entries may follow an entry of each rank before it no longer counts as the cause. An orderly shutdown logs
// a lot.
var reach = [...]int{weak: 2, hint: 2, failure: 20, exception: 30, fatal: 200, crash: 200}

const (
	survived = 30 * time.Second // a server that still logs this long after an error has survived it
	maxShown = 30               // lines between From and To
	maxPart  = 300              // bytes of one exception's message
)

// An entry is a log line with its continuation, or a runtime's report.
type entry struct {
	Cause
	rank  rank
	level level // of a log line
	end   int   // the index after its last line
	after int   // how many entries follow it
	final bool  // it announces the exit
	echo  bool  // it usually follows from an earlier entry, as SIGABRT does from a failed assertion
}

// A parser returns the report that begins at lines[i], if there is one. before is the entry that
// ends there, which may be the log line that introduces the report.
type parser func(lines []string, i int, before entry) (entry, bool)

// read splits a log into entries.
func read(lines []string) []entry {
	var entries []entry
	for i := 0; i < len(lines); {
		if strings.TrimSpace(lines[i]) == "" {
			i++
			continue
		}
		var before entry
		if n := len(entries); n > 0 && entries[n-1].end == i {
			before = entries[n-1]
		}
		e, ok := readReport(lines, i, before)
		switch {
		case !ok && isIndented(lines[i]) && before.end > 0:
			i++
			entries[len(entries)-1].end = i
			continue
		case !ok:
			e = readLine(lines, i)
		case e.From < i: // it includes the line that introduces it
			entries = entries[:len(entries)-1]
		}
		e.To = min(cmp.Or(e.To, e.end), e.From+maxShown)
		entries, i = append(entries, e), e.end
	}
	for i := range entries {
		entries[i].after = len(entries) - 1 - i
	}
	demoteRepeats(entries)
	return entries
}

func readReport(lines []string, i int, before entry) (entry, bool) {
	for _, parse := range []parser{goCrash, goStacks, rustPanic, pythonTraceback, pythonCrash, jvmCrash, sanitizer, redisReport, cAbort, nodeError, javaException} {
		if e, ok := parse(lines, i, before); ok {
			return e, true
		}
	}
	return entry{}, false
}

// demoteRepeats removes the rank of errors that the server has logged before and survived.
func demoteRepeats(entries []entry) {
	first := make(map[string]int)
	for i := range entries {
		e := &entries[i]
		if e.rank == none || e.rank > exception || e.final {
			continue
		}
		key := e.Signature()
		switch at, seen := first[key]; {
		case !seen:
			first[key] = i
		case i-at > reach[failure], i-at > 1 && e.level == unleveled && e.Frames == nil:
			e.rank, entries[at].rank = none, none
		}
	}
}

// counts reports whether e is close enough to the last entry to explain the exit.
func (e entry) counts(lines []string, last entry) bool {
	if e.final || e.rank >= fatal {
		return e.after <= reach[fatal]
	}
	then, ok := timeOfDay(lines[e.From])
	now, _ := timeOfDay(lines[last.From])
	return e.after <= reach[e.rank] && (!ok || now-then <= survived)
}

// beats reports whether e explains the exit better than a later entry.
func (e entry) beats(later entry) bool {
	switch {
	case later.echo && e.rank >= exception && e.after-later.after <= reach[failure]:
		return true
	case e.rank == exception && later.rank == exception && e.Frames != nil && later.Frames == nil:
		return e.after-later.after == 1 // the stack trace, then "cannot start, exiting"
	}
	return e.rank > later.rank
}

// loggedBy ranks an exception that is caught and printed, or that ends only its thread. The log line before it, if there is
// one, says how serious it is.
func (e entry) loggedBy(before entry, lines []string) entry {
	e.rank = exception
	switch {
	case before.level >= levelFatal, before.final:
		e.rank = fatal
	case before.level == levelWarning && e.end < len(lines):
		e.rank = none
	case before.level == levelWarning:
		e.rank = weak
	case before.level != levelError && e.end == len(lines):
		e.rank = fatal // nothing has logged it, and nothing follows: it was not caught
	case before.level == levelError && transient().MatchString(e.Message):
		e.rank = weak
	}
	if before.level >= levelError && e.end-before.From <= maxShown {
		e.From = before.From
	}
	return e
}

// A frame is one call in a stack.
type frame struct {
	function, file, line string
	foreign              bool // of the runtime, the standard library or a logger
}

func (f frame) String() string {
	place := f.file[strings.LastIndexAny(f.file, `/\`)+1:] // directories differ between machines
	if f.line != "" {
		place += ":" + f.line
	}
	if f.function == "" || place == "" {
		return f.function + place
	}
	return f.function + " at " + place
}

// setStack sets the frames, innermost first, and the site. The message is set already.
func (c *Cause) setStack(stack []frame) {
	c.Frames = nil
	for _, f := range stack {
		c.Frames = append(c.Frames, f.String())
	}
	c.setSite(stack)
}

// setSite sets the site and its callers, from a part of the stack.
func (c *Cause) setSite(frames []frame) {
	c.Site, c.Calls = site(frames, c.Message), calls(frames)
	if c.Site != "" && overflow().MatchString(c.Message) {
		c.Calls = []stack.Frame{{Function: c.Site}}
	}
}

// calls returns the frames of the program's own code.
func calls(frames []frame) (all []stack.Frame) {
	for _, f := range ownFrames(frames) {
		line, _ := strconv.Atoi(f.line)
		all = append(all, stack.Frame{Function: f.function, File: f.file, Line: line})
	}
	return all
}

// ownFrames returns the frames that are not foreign, or all frames if every frame is foreign.
func ownFrames(stack []frame) []frame {
	if own := slices.DeleteFunc(slices.Clone(stack), func(f frame) bool { return f.foreign }); len(own) > 0 {
		return own
	}
	return stack
}

// site returns the innermost frame that is not foreign, or else the innermost.
func site(stack []frame, message string) string {
	own := ownFrames(stack)
	if len(own) == 0 {
		return ""
	}
	if !overflow().MatchString(message) {
		return own[0].String()
	}
	// A stack overflows anywhere in the cycle, or in a leaf that the cycle calls.
	calls, cycle := make(map[string]int), []string(nil)
	for _, f := range own {
		if calls[f.function]++; calls[f.function] == 2 {
			cycle = append(cycle, f.function)
		}
	}
	if len(cycle) == 0 {
		return own[0].function
	}
	return slices.Min(cycle)
}

// chain is the message of an exception that wraps another.
func chain(outer, root string) string {
	if strings.HasSuffix(outer, root) { // a wrapper without a message of its own repeats its cause's
		return outer
	}
	return shorten(outer, maxPart) + "; caused by " + root
}

var (
	overflow    = lazy.Regexp(`stack[ -]overflow|StackOverflowError|RecursionError`)
	outOfMemory = lazy.Regexp(`out of memory|OutOfMemoryError|\bMemoryError`)
	clock       = lazy.Regexp(`^.{0,40}?(\d\d):(\d\d):(\d\d)`)
	quoted      = lazy.Regexp(`"(?:\\.|[^"\\])*"|\B'[^']*'\B`)
	errorField  = lazy.Regexp(`\berr(?:or)?(?:=|": ?)"((?:\\.|[^"\\])*)"`)
	bracketed   = lazy.Regexp(`\[[^][]*\]`)
	word        = lazy.Regexp(`[^\s,:;=(){}\[\]'"]+`)
)

// SecretWord replaces a word of a secret in a gist. Unlike secret.Placeholder it has letters, so it survives another Gist.
const SecretWord = "<secret>"

// Gist returns the words of a message that are the same each time. Keys and names of threads are
// usually quoted or in brackets; times, ids, addresses and paths have a digit or a slash.
// A masked word becomes SecretWord, so that it can match the word that an earlier release has saved.
func Gist(message string) string {
	isBanner := strings.HasPrefix(message, secret.Placeholder+" ") // as in "*** stack smashing detected ***"
	stable := func(text string) []string {
		words := word().FindAllString(text, -1)
		for i, w := range words {
			if !isBanner && strings.Count(w, "*") == len(secret.Placeholder) && strings.Contains(w, secret.Placeholder) {
				words[i] = SecretWord
			}
		}
		return slices.DeleteFunc(words, func(w string) bool {
			return !strings.ContainsFunc(w, unicode.IsLetter) || strings.ContainsAny(w, `/\0123456789`)
		})
	}
	message = errorField().ReplaceAllString(message, " $1 ")
	words := stable(unbracket(quoted().ReplaceAllString(message, " ")))
	if len(words) == 0 || len(words) == 1 && levelOf(words[0]) >= levelError { // a level, and all the rest in quotes
		words = stable(message)
	}
	return strings.Join(words, " ")
}

// unbracket removes what is in brackets, which the names of Java's threads nest.
func unbracket(text string) string {
	for range 3 {
		text = bracketed().ReplaceAllString(text, " ")
	}
	return text
}

// timeOfDay returns the time at the start of a log line.
func timeOfDay(line string) (d time.Duration, ok bool) {
	m := clock().FindStringSubmatch(line)
	if m == nil {
		return 0, false
	}
	for _, part := range m[1:] {
		n, _ := strconv.Atoi(part)
		d = 60*d + time.Duration(n)*time.Second
	}
	return d, true
}

func shorten(text string, n int) string { return clip.Bytes(strings.TrimSpace(text), n) }

func isIndented(line string) bool { return hasPrefix(line, "\t", "  ") }

func hasPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(s, p) })
}

// lineAt returns lines[i], or "" beyond the end.
func lineAt(lines []string, i int) string {
	if i >= len(lines) {
		return ""
	}
	return lines[i]
}
