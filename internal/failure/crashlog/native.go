package crashlog

import (
	"regexp"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

var (
	// The assertions of glibc, musl and the BSDs, and PostgreSQL.
	glibcAssert    = lazy.Regexp("^(?:\\S+: )?(?P<file>\\S+):(?P<line>\\d+): (?:.*: )?Assertion [`'](?P<what>.*)' failed")
	muslAssert     = lazy.Regexp(`^Assertion failed: (?P<what>.*) \((?P<file>\S+): .*: (?P<line>\d+)\)$`)
	bsdAssert      = lazy.Regexp(`^Assertion failed: \((?P<what>.*)\), (?:function .*, )?file (?P<file>\S+), line (?P<line>\d+)`)
	postgresAssert = lazy.Regexp(`^TRAP: (?:failed )?\w+\("(?P<what>.*)"\)?, File: "(?P<file>.*)", Line: (?P<line>\d+)`)
	abortBanner    = lazy.Regexp(`^(?:terminate called |libc\+\+abi(?:\.dylib)?: terminating|\*\*\* .* \*\*\*: |fatal runtime error: |memory allocation of \d+ bytes failed|` +
		`(?:free|malloc|realloc|munmap_chunk|malloc_consolidate)\(\): |double free or corruption|corrupted (?:size|double-linked)|pure virtual method called)`)

	sanitizerBanner = lazy.Regexp(`^(?:==\d+== ?)?(?:ERROR|WARNING): (\w+Sanitizer: .*?)(?: on (?:unknown )?(?:address )?0x.*| \(pid=.*)?$`)
	undefined       = lazy.Regexp(`^(\S+?):(\d+):\d+: (runtime error: .*)`)
	sanitizerFrame  = lazy.Regexp(`^ +#(\d+) (?:0x[0-9a-f]+ +)?(?:in )?(.*?) ?(?:([^\s(]+?):(\d+)(?::\d+)?)?(?: ?\(\S+\+0x[0-9a-f]+\))?(?: \(BuildId: \w+\))?$`)
	nativeForeign   = lazy.Regexp(`^(?:__|std::|operator (?:new|delete)|(?:malloc|calloc|realloc|free|abort|raise|mem[a-z]+|str[a-z]+)\b)|libsanitizer|compiler-rt|sysdeps`)

	redisAssert = lazy.Regexp(`# ==> (\S+):(\d+) ('.*' is not true)`)
	redisPanic  = lazy.Regexp(`# (Guru Meditation: .*) #(\S+):(\d+)$`)
	redisSignal = lazy.Regexp(`# \w+ \S+ (crashed by signal: \d+)`)
	redisFrame  = lazy.Regexp(`\((\w+)\+0x[0-9a-f]+\) ?\[0x[0-9a-f]+\]$`)
)

// cAbort reads the line or two that a C library, or the runtime of C++ or Rust, prints before it aborts.
func cAbort(lines []string, i int, _ entry) (entry, bool) {
	e := entry{Cause: Cause{Message: lines[i], From: i}, rank: crash, end: i + 1}
	if abortBanner().MatchString(lines[i]) {
		// The type of the exception is in quotes, and must not be taken for data.
		e.Message, e.echo = strings.ReplaceAll(e.Message, "'", ""), strings.Contains(e.Message, "failed to initiate panic")
		if what, ok := strings.CutPrefix(lineAt(lines, e.end), "  what():"); ok {
			e.Message += ": " + strings.TrimSpace(what)
			e.end++
		}
		return e, true
	}
	if !strings.Contains(lines[i], "Assert") {
		return entry{}, false
	}
	for _, pattern := range []func() *regexp.Regexp{glibcAssert, muslAssert, bsdAssert, postgresAssert} {
		re := pattern()
		if m := re.FindStringSubmatch(lines[i]); m != nil {
			e.Message = "assertion failed: " + m[re.SubexpIndex("what")]
			e.setStack([]frame{{file: m[re.SubexpIndex("file")], line: m[re.SubexpIndex("line")]}})
			return e, true
		}
	}
	return entry{}, false
}

// sanitizer reads the report of a sanitizer, with its first stack.
func sanitizer(lines []string, i int, _ entry) (entry, bool) {
	e := entry{Cause: Cause{From: i}, rank: crash, end: i + 1}
	if m := undefined().FindStringSubmatch(lines[i]); m != nil && !strings.HasSuffix(m[1], ".go") {
		e.Message, e.rank = m[3], exception // by default the program goes on
		e.setStack([]frame{{file: m[1], line: m[2]}})
		return e, true
	}
	m := sanitizerBanner().FindStringSubmatch(lines[i])
	if m == nil {
		return entry{}, false
	}
	e.Message = m[1]
	if hasPrefix(e.Message, "LeakSanitizer", "ThreadSanitizer") { // neither ends the process
		e.rank = exception
	}
	var stack []frame
	for k := i + 1; k < len(lines) && !sanitizerBanner().MatchString(lines[k]); k++ {
		if f := sanitizerFrame().FindStringSubmatch(lines[k]); f != nil && e.To == 0 {
			stack = append(stack, frame{f[2], f[3], f[4], f[2] == "" || nativeForeign().MatchString(f[2]) || nativeForeign().MatchString(f[3])})
			e.end = k + 1
		} else if len(stack) > 0 && e.To == 0 {
			e.To = k
		}
		if strings.HasPrefix(lines[k], "SUMMARY: ") || strings.HasSuffix(lines[k], "==ABORTING") {
			e.end = k + 1
		}
	}
	e.setStack(stack)
	return e, true
}

// redisReport reads a bug report of Redis or Valkey, or its complaint about the configuration.
func redisReport(lines []string, i int, _ entry) (entry, bool) {
	e := entry{Cause: Cause{From: i}, rank: crash, end: len(lines)}
	if strings.HasPrefix(lines[i], "*** FATAL CONFIG FILE ERROR") {
		e.end = min(i+4, len(lines))
		e.Message = "fatal error in the configuration: " + strings.Join(lines[min(i+2, e.end):e.end], ": ")
		return e, true
	}
	if !strings.HasPrefix(lines[i], "=== ") || !strings.Contains(lines[i], " BUG REPORT START") {
		return entry{}, false
	}
	var stack []frame
	for k := i + 1; k < len(lines); k++ {
		line := lines[k]
		if strings.Contains(line, " BUG REPORT END") {
			e.end = k + 1
			break
		}
		if e.Message != "" {
			if m := redisFrame().FindStringSubmatch(line); m != nil {
				stack = append(stack, frame{function: m[1], foreign: nativeForeign().MatchString(m[1]) || strings.Contains(line, "/libc.")})
			}
		} else if m := redisAssert().FindStringSubmatch(line); m != nil {
			e.Message, stack = "assertion failed: "+m[3], []frame{{file: m[1], line: m[2]}}
		} else if m := redisPanic().FindStringSubmatch(line); m != nil {
			e.Message, stack = m[1], []frame{{file: m[2], line: m[3]}}
		} else if m := redisSignal().FindStringSubmatch(line); m != nil {
			e.Message = m[1]
		}
	}
	if e.Message == "" {
		e.Message = strings.Trim(lines[i], "= ")
	}
	e.setStack(stack)
	return e, true
}
