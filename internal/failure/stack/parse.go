package stack

import (
	"strconv"
	"strings"
)

// The formats are those of traceback.go in package runtime. testdata has a sample of each, by Go release.
const (
	headerPrefix  = "goroutine "
	creatorPrefix = "created by "
	ancestorStart = "[originating from goroutine " // with GODEBUG=tracebackancestors=N
)

// maxInterleaved is how many lines of other output in a row may interrupt a trace. The runtime prints a trace
// piece by piece, while other threads keep logging.
const maxInterleaved = 8

// Parse returns the goroutines in a text: the output of runtime.Stack or debug.Stack, a goroutine profile with
// debug=2, or a log with a crash or a SIGQUIT dump in it. It skips all other text. If the text is truncated, the
// last goroutine has the frames that are left, and the last of them may lack its position.
func Parse(text string) (all []Goroutine) {
	lines := strings.Split(text, "\n")
	for len(lines) > 0 {
		g, ok := Read(lines)
		if ok {
			all = append(all, g)
		}
		lines = lines[max(len(g.Lines), 1):]
	}
	return all
}

// Read parses the goroutine whose header is the first of the lines. Its Lines are the ones that it takes up.
// Read reports false if the first line is not a header.
func Read(lines []string) (g Goroutine, ok bool) {
	if len(lines) == 0 {
		return Goroutine{}, false
	}
	if g, ok = parseHeader(lines[0]); !ok {
		return Goroutine{}, false
	}
	var unplaced *Frame // the frame whose position comes next
	ancestors := false  // the remaining frames are those of other goroutines
	end := 1
	for i := 1; i < len(lines) && i-end <= maxInterleaved && !endsTrace(lines[i]); i++ {
		line := lines[i]
		if i-end > 1 && !resumesTrace(lines[i:], unplaced != nil) {
			continue
		}
		switch {
		case strings.HasPrefix(line, "\t"):
			if file, number, ok := parsePosition(line); ok && unplaced != nil {
				unplaced.File, unplaced.Line, unplaced = file, number, nil
			}
		case isElision(line):
		case strings.HasPrefix(line, ancestorStart):
			ancestors, unplaced = true, nil
		case strings.HasPrefix(line, creatorPrefix):
			if !ancestors {
				g.Creator.Function, g.Parent = parseCreator(line)
				unplaced = &g.Creator
			}
		default:
			function := parseCall(line)
			if function == "" {
				continue
			}
			if !ancestors {
				g.Frames = append(g.Frames, Frame{Function: function})
				unplaced = &g.Frames[len(g.Frames)-1]
			}
		}
		end = i + 1
	}
	g.Lines = lines[:end:end]
	return g, true
}

func endsTrace(line string) bool { return line == "" || IsHeader(line) || IsPanic(line) }

// resumesTrace reports whether a trace continues with these lines, after several lines of other output. The trace
// may as well be over by then, so a line that merely looks like a call or is indented is not enough.
func resumesTrace(lines []string, wantsPosition bool) bool {
	if _, _, ok := parsePosition(lines[0]); ok {
		return wantsPosition
	}
	if len(lines) < 2 || !strings.HasPrefix(lines[0], creatorPrefix) && parseCall(lines[0]) == "" {
		return false
	}
	_, _, ok := parsePosition(lines[1])
	return ok
}

// IsHeader reports whether a line begins the trace of a goroutine.
func IsHeader(line string) bool {
	_, ok := parseHeader(line)
	return ok
}

// IsTraceLine reports whether a line, seen on its own, may be part of a dump. That includes the blank line
// between two goroutines.
func IsTraceLine(line string) bool {
	return line == "" || line[0] == '\t' || IsHeader(line) || parseCall(line) != "" ||
		strings.HasPrefix(line, creatorPrefix) || isElision(line) || strings.HasPrefix(line, ancestorStart)
}

// parseHeader parses the first line of a trace, which has one of these forms:
//
//	goroutine 7 [select, 2 minutes]:
//	goroutine 7 gp=0xc000002380 m=nil [select]:
//	goroutine 7 [select labels:{"shard": "a"}]:    (Go 1.26)
//	goroutine 7 [select] {shard: a}:               (Go 1.27)
//
// A log may cut long labels short.
func parseHeader(line string) (g Goroutine, ok bool) {
	rest, ok := strings.CutPrefix(line, headerPrefix)
	if !ok {
		return Goroutine{}, false
	}
	id, rest, _ := strings.Cut(rest, " ")
	_, rest, ok = strings.Cut(rest, "[")
	if !ok || !isNumber(id) {
		return Goroutine{}, false
	}
	status, after, _ := strings.Cut(rest, "]")
	if i := strings.Index(status, " labels:{"); i >= 0 {
		return Goroutine{ID: id, Status: status[:i], Labels: strings.TrimSuffix(rest[i+len(" labels:"):], "]:")}, true
	}
	if after != ":" && !strings.HasPrefix(after, " {") {
		return Goroutine{}, false
	}
	return Goroutine{ID: id, Status: status, Labels: strings.TrimSpace(strings.TrimSuffix(after, ":"))}, true
}

// parseCall returns the function of a line such as "main.(*T).f(0x1, {0x2, 0x3})"; "" for any other line.
func parseCall(line string) (function string) {
	arguments := strings.LastIndexByte(line, '(')
	if arguments <= 0 || !strings.HasSuffix(line, ")") || strings.Contains(line[:arguments], " ") {
		return ""
	}
	function = line[:arguments]
	if strings.HasSuffix(function, ".") { // the line was cut after a receiver: "main.(*T)"
		return ""
	}
	// Some functions have no package, such as panic and cgo's functions. Their arguments distinguish them from "retry(3)".
	if list := line[arguments+1:]; !strings.Contains(function, ".") && !strings.ContainsAny(list[:1], "{).") && !strings.HasPrefix(list, "0x") {
		return ""
	}
	return function
}

// isElision matches "...24 frames elided...".
func isElision(line string) bool {
	return strings.HasPrefix(line, "...") && strings.HasSuffix(line, " elided...")
}

// parseCreator parses "created by main.f in goroutine 1". The runtime's own goroutines may have no parent.
func parseCreator(line string) (function, parent string) {
	function, parent, _ = strings.Cut(strings.TrimPrefix(line, creatorPrefix), " in goroutine ")
	return function, parent
}

// parsePosition parses "\t/my dir/main.go:12 +0x1d fp=0xc0 sp=0xb0 pc=0x4a", which may end after the line number.
func parsePosition(line string) (file string, number int, ok bool) {
	colon := strings.LastIndexByte(line, ':')
	if colon < 2 || line[0] != '\t' {
		return "", 0, false
	}
	digits, _, _ := strings.Cut(line[colon+1:], " ")
	if !isNumber(digits) {
		return "", 0, false
	}
	number, err := strconv.Atoi(digits)
	return line[1:colon], number, err == nil
}

// ReadRace parses the stack that the lines begin with, as the race detector prints it: without a header, and
// indented with spaces.
func ReadRace(lines []string) (frames []Frame) {
	for ; len(lines) > 1 && strings.HasPrefix(lines[0], "  ") && strings.HasPrefix(lines[1], " "); lines = lines[2:] {
		file, number, ok := parsePosition("\t" + strings.TrimLeft(lines[1], " "))
		if !ok {
			break
		}
		frames = append(frames, Frame{parseCall(strings.TrimSpace(lines[0])), file, number})
	}
	return frames
}

func isNumber(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < '0' || r > '9' })
}
