package crashlog

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

var (
	rustBanner  = lazy.Regexp(`^thread '(.*?)'(?: \(\d+\))? panicked at (.*)$`)
	rustPlace   = lazy.Regexp(`^(.+):(\d+):\d+:$`)           // since Rust 1.73, before the message
	rustOldTail = lazy.Regexp(`^(.*)', (.+):(\d+)(?::\d+)$`) // until then, after it
	rustFrame   = lazy.Regexp(`^ +\d+: +(?:0x[0-9a-f]+ - )?(.+?)(?:::h[0-9a-f]{16})?$`)
	rustAt      = lazy.Regexp(`^ +at (.+?):(\d+)(?::\d+)?$`)
	rustForeign = lazy.Regexp(`^<?(?:std|core|alloc|__rustc)(?:\[\w+\])?::|^(?:rust_begin_unwind|__rust|<unknown>)|(?:^|/)library/(?:std|core|alloc)/`)
	// rustEcho matches the panics of threads that have noticed the panic of another.
	rustEcho = lazy.Regexp(`PoisonError|Any \{ \.\. \}|JoinError::Panic|RecvError|SendError|scoped thread panicked|panic in a (?:destructor|function that cannot unwind)`)
)

// rustPanic reads a panic, with its backtrace if there is one.
func rustPanic(lines []string, i int, _ entry) (entry, bool) {
	m := rustBanner().FindStringSubmatch(lines[i])
	if m == nil {
		return entry{}, false
	}
	e := entry{Cause: Cause{From: i}, rank: exception, end: i + 1}
	if m[1] == "main" {
		e.rank = crash
	}
	var place frame
	message := strings.TrimPrefix(m[2], "'")
	if at := rustPlace().FindStringSubmatch(m[2]); at != nil {
		place, message = frame{file: at[1], line: at[2]}, lineAt(lines, i+1)
		e.end = min(i+2, len(lines))
	} else {
		for k := i; k < min(len(lines), i+maxMessageLines); k++ {
			if at := rustOldTail().FindStringSubmatch(lines[k]); at != nil {
				place, e.end = frame{file: at[2], line: at[3]}, k+1
				message = rustOldTail().ReplaceAllString(message, "$1")
				break
			}
		}
	}
	var stack []frame
	for ; hasPrefix(lineAt(lines, e.end), " ", "stack backtrace:", "note: "); e.end++ {
		if f := rustFrame().FindStringSubmatch(lines[e.end]); f != nil {
			stack = append(stack, frame{function: f[1], foreign: rustForeign().MatchString(f[1])})
		} else if at := rustAt().FindStringSubmatch(lines[e.end]); at != nil && len(stack) > 0 {
			f := &stack[len(stack)-1]
			f.file, f.line, f.foreign = at[1], at[2], f.foreign || rustForeign().MatchString(at[1])
		}
	}
	e.Message, e.echo = "panicked: "+message, rustEcho().MatchString(message)
	if len(stack) == 0 && place.file != "" {
		stack = []frame{place}
	}
	// The banner's place makes the site the same with and without RUST_BACKTRACE.
	e.setStack(stack)
	if place.file != "" && (!rustForeign().MatchString(place.file) || !slices.ContainsFunc(stack, func(f frame) bool { return !f.foreign })) {
		e.setSite([]frame{place})
	}
	if e.end == len(lines) { // with panic=abort, any thread ends the process
		e.rank = crash
	}
	return e, true
}
