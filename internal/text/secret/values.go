package secret

import (
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

// This file keeps the values of the variables that look like secrets.

var (
	learning sync.Mutex
	known    atomic.Pointer[[]string] // replaced as a whole, so that Mask takes no lock
	public   []string                 // see Disclose
	learnOwn = sync.OnceFunc(func() {
		if Learn(os.Environ()...); current() == nil {
			return
		}
		if info, ok := debug.ReadBuildInfo(); ok { // replay commands have the package
			Disclose(info.Path)
		}
	})
)

// maxKnown bounds the cost of Mask if each trial has new secrets. The first half of the list stays, and the second is a queue.
const maxKnown = 512

// Learn has Mask hide the secrets among some variables, given as NAME=VALUE. It knows those of this process's environment anyway,
// as of its first call.
func Learn(env ...string) { LearnValues(Among(env...)...) }

// LearnValues is [Learn] for a result of [Among].
func LearnValues(values ...string) {
	for _, value := range values {
		learnValue(value)
	}
}

// Among returns the secrets among some variables, given as NAME=VALUE.
func Among(env ...string) (values []string) {
	for _, v := range env {
		name, value, _ := strings.Cut(v, "=")
		if isVariableName(name) && !isLocation(name) {
			for line := range strings.Lines(value) { // logs are masked line by line
				values = append(values, strings.TrimSpace(line))
			}
		}
		for _, s := range find(value, false) {
			inner := value[s.from:s.to]
			values = append(values, inner)
			if plain, err := url.PathUnescape(inner); err == nil && plain != inner {
				values = append(values, plain)
			}
		}
	}
	return slices.DeleteFunc(values, func(value string) bool { return !isDistinctive(value) })
}

// Disclose says that a name is public, such as the path of a package. No part of it is a secret, whichever variable has that value.
func Disclose(name string) {
	learning.Lock()
	defer learning.Unlock()
	public = append(public, name)
	known.Store(new(slices.DeleteFunc(slices.Clone(current()), func(v string) bool { return strings.Contains(name, v) })))
}

// LearnArguments is [Learn] for a command line, such as --password VALUE, --requirepass=VALUE or a URL.
func LearnArguments(args ...string) {
	for i, arg := range args {
		name, value, hasValue := strings.Cut(arg, "=")
		if !hasValue && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-") {
			value = args[i+1]
		}
		isSecret := IsName(name) || strings.HasSuffix(name, "pass")
		if strings.HasPrefix(name, "-") && isSecret && !isLocation(strings.ReplaceAll(name, "-", "_")) {
			learnValue(value)
		}
		Learn("=" + arg)
	}
}

// isLocation reports whether a variable, such as TOKEN_FILE, only says where a secret is.
func isLocation(name string) bool {
	return hasWord(name[strings.LastIndexByte(name, '_')+1:], "file", "path", "dir", "addr", "host", "url", "endpoint", "name")
}

// learnValue adds a value, also as a URL and %q spell it.
func learnValue(value string) {
	if isDistinctive(value) && !strings.HasPrefix(value, "{{") { // a template is not the secret that it stands for
		quoted := strconv.Quote(value)
		Add(value, url.QueryEscape(value), quoted[1:len(quoted)-1])
	}
}

// Add has Mask hide the values that [Known] has returned in another process.
func Add(values ...string) {
	learning.Lock()
	defer learning.Unlock()
	for _, v := range values {
		list := current()
		if v == "" || slices.Contains(list, v) || slices.ContainsFunc(public, func(name string) bool { return strings.Contains(name, v) }) {
			continue
		}
		if len(list) == maxKnown {
			list = slices.Concat(list[:maxKnown/2], list[maxKnown/2+1:])
		}
		known.Store(new(append(slices.Clip(list), v)))
	}
}

// Known returns the values that Mask hides wherever they appear. Do not modify the result.
func Known() []string {
	learnOwn()
	return current()
}

// Overwrite replaces each byte of the [Known] values in data with an asterisk. It is for files of any format, in which lengths and
// offsets have to stay as they are.
func Overwrite(data []byte) {
	var spans []span // found first, since values may overlap
	text := string(data)
	for _, v := range Known() {
		for at := range indexes(text, v) {
			spans = append(spans, span{at, at + len(v)})
		}
	}
	for _, s := range spans {
		copy(data[s.from:s.to], strings.Repeat("*", s.to-s.from))
	}
}

func current() []string {
	if list := known.Load(); list != nil {
		return *list
	}
	return nil
}

// findKnown adds the known values in a text to spans, and the beginnings of those that have been cut off.
func findKnown(text string, spans []span) []span {
	values := Known()
	if len(values) == 0 || len(text) < minValue {
		return spans
	}
	for _, v := range values {
		for at := range indexes(text, v) {
			spans = append(spans, span{at, at + len(v)})
		}
	}
	for end := range indexes(text, cutMark) {
		for _, v := range values {
			for n := min(len(v)-1, end); n >= minValue; n-- {
				if text[end-n:end] == v[:n] {
					spans = append(spans, span{end - n, end})
					break
				}
			}
		}
	}
	return spans
}
