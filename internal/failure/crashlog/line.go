package crashlog

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// ServeFailed begins the last log line of a node whose function of dist.Serve has returned an error.
const ServeFailed = "FATAL: error from the served function "

// Undelivered begins the last words of a node on which dist.T has reported a failure that no test has received.
const Undelivered = "dist.T has reported a failure: "

// A level is the severity that a log line gives itself.
type level int

const (
	unleveled level = iota
	levelInfo
	levelWarning
	levelError
	levelFatal
	levelPanic // above fatal, which in PostgreSQL ends only a session
)

func levelOf(name string) level {
	switch strings.ToUpper(name) {
	case "PANIC", "PNC":
		return levelPanic
	case "FATAL", "FTL", "CRIT", "CRITICAL", "EMERG", "ALERT", "F", "C", "60":
		return levelFatal
	case "ERROR", "ERR", "EROR", "SEVERE", "DPANIC", "E", "50":
		return levelError
	case "WARN", "WARNING", "WRN", "W", "40":
		return levelWarning
	}
	return levelInfo
}

const levelNames = `PANIC|PNC|FATAL|FTL|CRIT|CRITICAL|EMERG|ALERT|ERROR|ERR|EROR|SEVERE|DPANIC|WARN|WARNING|WRN|` +
	`INFO|INF|NOTICE|NOTE|LOG|DEBUG|DBG|TRACE|DETAIL|HINT|STATEMENT|CONTEXT`

var (
	// field matches "key":"value" of JSON, and key=value of logfmt.
	field     = lazy.Regexp(`(?:"([\w.@]+)": ?|(?:^|\s)([\w.]+)=)("(?:\\.|[^"\\])*"|[^\s,{}"]+)`)
	glogLine  = lazy.Regexp(`^([IWEF])\d{4,8} [\d:.]+ +\d+ (?:\d+@)?([^\s\]]+:\d+)\]? +(.*)`)
	redisLine = lazy.Regexp(`^\d+:[CMSX] \d+ \w+ [\d :.]+ ([-.*#]) (.*)`)
	// levelWord matches a level in capitals, or in any case if punctuation sets it off.
	levelWord = lazy.Regexp(`\b(` + levelNames + `)(?:$|[\s:\]|\[])|(?:^|[\s\[])(?i:(` + levelNames + `))[:\]\t]| ([CEWNID]) \| `)
	// prose matches a word of a sentence, as opposed to a date or the name of a thread or logger.
	prose      = lazy.Regexp(`(?:^|\s)(?:[a-z]{2,}|[A-Z][a-z]{3,})\s+(?:$|[^-|\s])`)
	goLogStamp = lazy.Regexp(`^(?:\S+ ?)??\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(?:\.\d+)? `)
	caller     = lazy.Regexp(`[\w-]+\.(?:go|rs|py|java|c|cc|cpp):\d+`)

	failing = lazy.Regexp(`(?i)\b(?:cannot|can't|could not|couldn't|unable to|failed|failure|fatal|error|invalid|illegal|bad|corrupt\w*|` +
		`missing|mismatch|unexpected|inconsistent|violat\w+|denied|no such|not found|no space|already in use|out of (?:memory|range)|too many)\b`)
	// transient matches what servers log all the time while faults are injected.
	transient = lazy.Regexp(`(?i)connection (?:refused|reset|closed|to client lost)|broken pipe|timed out|timeout|deadline exceeded|context canceled|unreachable|` +
		`no route to host|closed network connection|\bretry|(?:^|: )EOF$|handshake error`)
	// routine matches the messages with which PostgreSQL ends a session of a healthy server.
	routine  = lazy.Regexp(`the database system is|terminating (?:connection|\w+ process)|connection to client lost|too many clients|authentication failed|(?:role|database) ".*" does not exist|could not (?:connect to the primary|receive data from WAL)`)
	leaving  = lazy.Regexp(`(?i)\b(?:exiting|aborting|shutting down|giving up|unrecoverable|fatal)\b`)
	farewell = lazy.Regexp(`(?i)(?:^|[:\]-] +)(?:exiting|aborting|shutting down|terminating)(?: jvm| now| abnormally)?(?: with (?:exit )?(?:code|status) \d+)?\W*$`)
	// childDied is how PostgreSQL logs the crash of one of its processes.
	childDied = lazy.Regexp(`\(PID \d+\) was terminated by signal (?:4|6|7|8|11)\b`)
)

// readLine reads an ordinary log line.
func readLine(lines []string, i int) entry {
	e := entry{Cause: Cause{From: i}, end: i + 1}
	name, text, where := split(strings.TrimSpace(lines[i]))
	e.Message, e.Site = text, caller().FindString(where)
	if file, _, ok := strings.Cut(e.Site, ":"); ok { // without its directory, the line cannot be looked up
		e.Calls = calls([]frame{{file: file}})
	}
	if name != "" {
		e.level, e.Message = levelOf(name), name+": "+text
	}
	switch {
	case e.level == levelInfo && childDied().MatchString(text):
		e.rank, e.echo = fatal, true
	case e.level == levelInfo, e.level == levelWarning, e.level == levelFatal && routine().MatchString(text):
	case e.level == unleveled && (isIndented(lines[i]) || !failing().MatchString(text)):
	case farewell().MatchString(text) && e.level > unleveled && !failing().MatchString(text):
		e.rank = weak
	case e.level == levelPanic:
		e.rank = crash
	case e.level == levelFatal:
		e.rank = fatal
	case leaving().MatchString(text):
		e.rank, e.final = exception, e.level == levelError
	case transient().MatchString(text):
		// Which of these errors comes last depends on chance.
	case e.level == levelError:
		e.rank = failure
	case e.end == len(lines) && goLogStamp().MatchString(lines[i]):
		e.rank = failure // log.Fatal, most likely
	default:
		e.rank = hint
	}
	return e
}

// split returns the level of a log line, "" if it has none; its text; and the part that may name the caller.
func split(line string) (name, text, where string) {
	if m := glogLine().FindStringSubmatch(line); m != nil {
		return map[string]string{"I": "INFO", "W": "WARNING", "E": "ERROR", "F": "FATAL"}[m[1]], m[3], m[2]
	}
	if m := redisLine().FindStringSubmatch(line); m != nil {
		if m[1] != "#" || strings.HasPrefix(m[2], "WARNING") {
			return "INFO", m[2], ""
		}
		return "", m[2], "" // Redis also logs its greeting at its highest level
	}
	if name, text, where = splitFields(line); name != "" {
		return name, text, where
	}
	if m := levelWord().FindStringSubmatchIndex(line); m != nil {
		from, to := max(m[2], m[4], m[6]), max(m[3], m[5], m[7])
		if prefix := strings.ReplaceAll(unbracket(line[:from]), "main ", ""); !prose().MatchString(prefix) {
			name, text = line[from:to], strings.TrimLeft(line[to:], " \t:]|-")
			first, _, _ := strings.Cut(strings.ReplaceAll(text, "\t", " "), " ")
			return name, strings.ReplaceAll(text, "\t", " "), line[:from] + " " + first
		}
	}
	text = goLogStamp().ReplaceAllString(line, "")
	where, _, _ = strings.Cut(text, " ")
	return "", text, where
}

// splitFields is split for JSON and logfmt. It does not parse them, because a long line is cut off.
func splitFields(line string) (name, text, where string) {
	if !strings.HasPrefix(line, "{") && !strings.Contains(line, "level=") && !strings.Contains(line, "lvl=") {
		return "", "", ""
	}
	var reason string
	for _, m := range field().FindAllStringSubmatch(line, -1) {
		value := m[3]
		if s, err := strconv.Unquote(value); err == nil {
			value, _, _ = strings.Cut(s, "\n")
		}
		switch strings.ToLower(strings.TrimPrefix(m[1]+m[2], "@")) {
		case "level", "lvl", "severity", "levelname", "log.level", "s":
			name = cmp.Or(name, value)
		case "msg", "message", "event":
			text = cmp.Or(text, value)
		case "err", "error":
			reason = cmp.Or(reason, value)
		case "caller", "source":
			where = cmp.Or(where, value)
		}
	}
	if _, err := strconv.Atoi(name); err == nil && !strings.HasPrefix(line, "{") {
		return "", "", "" // a numeric level in logfmt is the level of an LSM tree
	}
	if text != "" && reason != "" {
		text += ": "
	}
	return name, cmp.Or(text+reason, line), where
}
