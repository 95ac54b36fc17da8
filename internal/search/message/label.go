package message

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/protocol"
	"github.com/distkit/dist/internal/text/secret"
)

// This file labels requests. A sweep's label describes one request, whereas this one has to fit all of a kind, and is committed with
// a plan. So it hides more.

// Unnamed is the label of a request whose command is unknown.
const Unnamed = "a write"

const (
	unnamedReply = "a reply"
	hidden       = "…"
)

var patterns = sync.OnceValue(func() (p struct{ numbered, version, list *regexp.Regexp }) {
	p.numbered = regexp.MustCompile(`[\w%$+-]*\d[\w%+-]*`)
	p.version = regexp.MustCompile(`^v\d$`)
	p.list = regexp.MustCompile(`…(?:[ ,.()]*…)+`)
	return p
})

// labelOf returns the label of a request in a known protocol.
func labelOf(r *protocol.Request) string {
	var labels []string
	for _, c := range r.Commands {
		if r.Protocol == protocol.Redis {
			c.Object = namespace(c.Object)
			c.Topic = cmp.Or(namespace(c.Topic), c.Topic) // unlike a key, a stream with a plain name is one of few
		}
		if label := labelCache.get(c); !slices.Contains(labels, label) { // batches differ in length
			labels = append(labels, label)
		}
	}
	return cmp.Or(protocol.JoinLabels(labels), Unnamed)
}

// namespace hides all of a key but the part before its first colon, which by convention is the kind of key.
func namespace(key string) string {
	kind, _, found := strings.Cut(key, ":")
	if !found {
		return ""
	}
	return kind + ":0" // withoutValues hides a number
}

// withoutValues hides the words with digits in the object of a command.
func withoutValues(object string) string {
	p := patterns()
	object = p.numbered.ReplaceAllStringFunc(object, func(word string) string {
		if p.version.MatchString(word) {
			return word
		}
		return hidden
	})
	return p.list.ReplaceAllString(object, hidden)
}

// WithoutSecrets hides the secrets in a label or a point as it would hide a number, so the result is the same for any value.
func WithoutSecrets(label string) string {
	if masked := secret.MaskAlike(label); masked != label {
		return strings.ReplaceAll(masked, secret.Placeholder, hidden)
	}
	return label
}

// A cache saves the regular expressions of a label, which cost more than all else about a message.
type cache struct {
	mu     sync.Mutex
	labels map[protocol.Command]string
}

const (
	maxCached = 1024
	maxObject = 512 // the bytes of a command's object that are looked at
)

var labelCache cache

func (c *cache) get(command protocol.Command) string {
	command.Object = command.Object[:min(len(command.Object), maxObject)]
	c.mu.Lock()
	defer c.mu.Unlock()
	label, ok := c.labels[command]
	if !ok {
		if c.labels == nil || len(c.labels) == maxCached {
			c.labels = make(map[protocol.Command]string)
		}
		label = protocol.CommandLabel(command, withoutValues)
		if name, isSent := strings.CutPrefix(command.Object, point.SendPath); isSent {
			name, _, _ = strings.Cut(name, "?")
			name, _ = url.PathUnescape(name) // which dist has escaped
			label = protocol.CommandLabel(protocol.Command{Verb: name}, nil)
		}
		label = strings.Join(strings.Fields(strings.ReplaceAll(label, "|", " ")), " ") // see point.Or
		label = WithoutSecrets(label)
		c.labels[command] = label
	}
	return label
}
