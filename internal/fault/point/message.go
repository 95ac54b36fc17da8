package point

import (
	"cmp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file names message points. In the name of one, the last * may stand for any text.

// SendPath begins the path of a request of dist.Send. The rest is its name, which is its whole label.
const SendPath = "/dist.Send/"

// AnyMessage matches all message points.
const AnyMessage = "*"

const from = " from "

// Message returns the point of a message with a label between two groups: "POST /install from ctl to store".
func Message(label, sender, receiver string) string {
	const ungrouped = "node"
	return label + from + cmp.Or(sender, ungrouped) + " to " + cmp.Or(receiver, ungrouped)
}

// splitMessage returns the label of a message point, and the rest.
func splitMessage(point string) (label, route string) {
	if i := strings.LastIndex(point, from); i >= 0 {
		return point[:i], point[i:]
	}
	return point, ""
}

// Matches reports whether a pattern stands for a message point.
func Matches(pattern, point string) bool {
	i := strings.LastIndex(pattern, AnyMessage)
	if i < 0 {
		return pattern == point
	}
	rest, ok := strings.CutPrefix(point, pattern[:i])
	return ok && strings.HasSuffix(rest, pattern[i+1:])
}

// maxSiblings returns how many different words may stand in the place of a pattern's *. If there are more, they are values.
// The root of an API is followed by its endpoints, of which there may be many.
func maxSiblings(pattern string) int {
	if apiRoot().MatchString(pattern) {
		return 100
	}
	return 12
}

var apiRoot = lazy.Regexp(` (/(api|rpc|internal|admin|v\d))*/\*`)

// Generalize returns message points, sorted, with one pattern for those that differ in a value: "GET /users/* from api to db".
// A name such as alice cannot be told from a command in any other way.
func Generalize(points []string) []string {
	siblings := make(map[string][]string) // by pattern
	for _, p := range points {
		forEachWord(p, func(pattern, word string) bool {
			if words := siblings[pattern]; !slices.Contains(words, word) && len(words) <= maxSiblings(pattern) {
				siblings[pattern] = append(words, word)
			}
			return true
		})
	}
	general := slices.Clone(points)
	for i, p := range points {
		forEachWord(p, func(pattern, _ string) bool {
			isValue := len(siblings[pattern]) > maxSiblings(pattern) || slices.Contains(siblings[pattern], AnyMessage)
			if isValue {
				general[i] = pattern
			}
			return !isValue
		})
	}
	slices.Sort(general)
	return slices.Compact(general)
}

// forEachWord visits the words of a point's label that follow a separator, until visit returns false. pattern is the point with a *
// from that word on. The methods of gRPC come from a schema, and are not visited.
func forEachWord(point string, visit func(pattern, word string) bool) {
	const separators = "/:."
	label, route := splitMessage(point)
	if strings.HasPrefix(RequestOf(label), "/") {
		return
	}
	for i := range len(label) {
		if strings.IndexByte(separators, label[i]) < 0 {
			continue
		}
		word := label[i+1:]
		if end := strings.IndexAny(word, separators); end >= 0 {
			word = word[:end]
		}
		if !visit(label[:i+1]+AnyMessage+route, word) {
			return
		}
	}
}

// These precede the label of a request, in that of its reply and in that of a stream's later messages.
const (
	ReplyTo = "reply to "
	LaterIn = "later message of "
)

// RequestOf returns the label of the request that a message belongs to.
func RequestOf(label string) string {
	return strings.TrimPrefix(strings.TrimPrefix(label, ReplyTo), LaterIn)
}
