package jepsen

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/distkit/dist/internal/check/oplog"
)

type kind uint8

const (
	null   kind = iota
	atom        // a number, boolean, symbol or character
	name        // a keyword without its colon, or a string
	vector      // or a list, or an array
	set
	mapping // keys and values alternate
)

// A node is a value. The elements of a collection follow it in parser.nodes.
type node struct {
	kind     kind
	from, to int32 // its text in parser.text
	size     int32 // how many elements it has
	next     int32 // the node after its last element
}

// A parser reads EDN and JSON, one operation at a time. They differ so little that one parser handles both, which
// gives them the same limits, comments and errors.
type parser struct {
	in     io.Reader
	buf    []byte
	at     int   // the position in buf
	before int64 // bytes that were read before buf
	err    error // the error from reading in
	line   int

	json, decided bool // the first key of the first operation determines the format

	start int64 // where the current operation begins; -1 between operations
	nodes []node
	text  []byte
}

const end = -1

// peek returns the next byte, or end.
func (p *parser) peek() int {
	if p.at < len(p.buf) {
		return int(p.buf[p.at])
	}
	return p.ahead(0)
}

// ahead returns the byte n positions after the next byte, or end.
func (p *parser) ahead(n int) int {
	for p.at+n >= len(p.buf) {
		if p.err == nil && p.start >= 0 && p.before+int64(p.at)-p.start > oplog.MaxOpSize {
			p.err = fmt.Errorf("an operation is larger than the limit of %d MiB", oplog.MaxOpSize>>20)
		}
		if p.err != nil {
			return end
		}
		kept, read := copy(p.buf, p.buf[p.at:]), 0
		read, p.err = p.in.Read(p.buf[kept:cap(p.buf)])
		p.before, p.buf, p.at = p.before+int64(p.at), p.buf[:kept+read], 0
	}
	return int(p.buf[p.at+n])
}

// take consumes the next byte, which is c.
func (p *parser) take(c int) {
	if p.at++; c == '\n' || c == '\r' && p.peek() != '\n' {
		p.line++
	}
}

var errCutOff = errors.New("the file ends within an operation: it is cut off, or a bracket or quote is not closed")

func unexpected(c int, where string) error {
	if c == end {
		return errCutOff
	}
	return fmt.Errorf("unexpected %q %s", []byte{byte(c)}, where)
}

// space skips white space, comments and discarded values, and commas if asked to. It returns the next byte.
func (p *parser) space(commas bool, depth int) (int, error) {
	for {
		switch c := p.peek(); {
		case c == ' ', c >= '\t' && c <= '\r', c == ',' && commas:
			p.take(c)
		case c == '#' && p.ahead(1) == '_' && !p.json:
			p.at += 2
			if err := p.discard(depth); err != nil {
				return end, err
			}
		case c == ';', c == '/' && p.ahead(1) == '/', c == '#' && (p.json || p.ahead(1) <= ' ' || p.ahead(1) == '#' && depth == 0):
			for c != '\n' && c != '\r' && c != end {
				p.at++
				c = p.peek()
			}
		case c == 0xef && p.ahead(1) == 0xbb && p.ahead(2) == 0xbf: // the BOM of a concatenated file
			p.at += 3
		default:
			return c, nil
		}
	}
}

func (p *parser) discard(depth int) error {
	nodes, text, start := len(p.nodes), len(p.text), p.start
	if start < 0 {
		p.start = p.before + int64(p.at)
	}
	err := p.value(depth + 1)
	p.nodes, p.text, p.start = p.nodes[:nodes], p.text[:text], start
	return err
}

var delimiter = func() (is [256]bool) {
	for c := range ' ' + 1 {
		is[c] = true
	}
	for _, c := range `,;"()[]{}` {
		is[c] = true
	}
	return is
}()

// word appends the bytes up to the next delimiter to p.text, and returns them.
func (p *parser) word() []byte {
	from := len(p.text)
	for c := p.peek(); c != end && !delimiter[c]; c = p.peek() {
		p.text = append(p.text, byte(c))
		p.at++
	}
	return p.text[from:]
}

// value appends the next value to p.nodes.
func (p *parser) value(depth int) error {
	if depth > oplog.MaxDepth {
		return oplog.ErrTooDeep
	} else if len(p.nodes) > oplog.MaxValues {
		return oplog.ErrTooMany
	}
	c, err := p.space(!p.json, depth)
	if err != nil {
		return err
	}
	n := node{kind: atom, from: int32(len(p.text))}
	switch {
	case c == '{':
		return p.collection(mapping, '}', depth)
	case c == '[':
		return p.collection(vector, ']', depth)
	case c == '"':
		n.kind, err = name, p.quoted()
	case c == '(' && !p.json:
		return p.collection(vector, ')', depth)
	case c == end || delimiter[c]:
		return unexpected(c, "where a value should be")
	case p.json:
		if w := p.word(); string(w) == "null" {
			n.kind = null
		} else if !isDigits(w) && !json.Valid(w) {
			err = fmt.Errorf("%.40q is not a JSON value", w)
		}
	case c == ':':
		p.at++
		n.kind = name
		p.word()
	case c == '\\' && p.ahead(1) > ' ':
		p.text = append(p.text, '\\', byte(p.ahead(1)))
		p.at += 2
		p.word()
	case c == '#' && p.ahead(1) == '{':
		p.at++
		return p.collection(set, '}', depth)
	case c == '#' && p.ahead(1) == '<': // how old versions of Clojure print objects
		for open := 0; c != '>' || open > 0; {
			if c = p.peek(); c == end {
				return errCutOff
			} else if c == '<' {
				open++
			} else if c == '>' {
				open--
			}
			p.text = append(p.text, byte(c))
			p.take(c)
		}
	case c == '#' && p.ahead(1) != '#' && p.ahead(1) != '\'': // a tag, which is ignored
		p.word()
		p.text = p.text[:n.from]
		return p.value(depth + 1)
	default:
		if string(p.word()) == "nil" {
			n.kind = null
		}
	}
	n.to, n.next = int32(len(p.text)), int32(len(p.nodes)+1)
	p.nodes = append(p.nodes, n)
	return err
}

func isDigits(w []byte) bool {
	for _, c := range w {
		if c < '0' || c > '9' {
			return false
		}
	}
	return len(w) > 0
}

// quoted appends the contents of a string to p.text.
func (p *parser) quoted() error {
	from, escaped := len(p.text), false
	p.at++
	for c := p.peek(); c != '"'; c = p.peek() {
		if c == '\\' {
			p.text, escaped = append(p.text, '\\'), true
			p.at++
			c = p.peek()
		}
		if c == end {
			return errCutOff
		} else if p.json && c < ' ' && c != '\t' {
			return unexpected(c, "in a string")
		}
		p.text = append(p.text, byte(c))
		p.take(c)
	}
	p.at++
	// Both languages have the same escapes. Unknown escapes, as in a regular expression, are left as they are.
	if s := ""; escaped && json.Unmarshal(fmt.Appendf(nil, `"%s"`, p.text[from:]), &s) == nil {
		p.text = append(p.text[:from], s...)
	}
	return nil
}

func (p *parser) collection(k kind, closer, depth int) error {
	p.at++
	self, size := len(p.nodes), int32(0)
	p.nodes = append(p.nodes, node{})
	for ; ; size++ {
		c, err := p.space(!p.json, depth+1)
		if !p.decided && k == mapping {
			p.json, p.decided = c == '"', true
		}
		isValue := k == mapping && size%2 == 1
		switch {
		case err != nil:
			return err
		case c == closer && isValue:
			return errors.New("a map has a key without a value")
		case c == closer:
			p.at++
			p.nodes[self] = node{kind: k, size: size, next: int32(len(p.nodes))}
			return nil
		case !p.json || size == 0:
		case isValue && c != ':':
			return unexpected(c, "where a colon should be")
		case !isValue && c != ',':
			return unexpected(c, fmt.Sprintf("where a comma or %q should be", string(rune(closer))))
		default:
			p.at++
		}
		if err := p.value(depth + 1); err != nil {
			return err
		}
	}
}

// operations parses each operation into p.nodes[0], and calls f with its line. They may follow
// each other, or be the elements of one vector.
func (p *parser) operations(f func(line int) error) error {
	closer, closed := 0, false
	for first := true; ; first = false {
		p.start, p.nodes, p.text = -1, p.nodes[:0], p.text[:0]
		c, err := p.space(true, 0)
		line := p.line
		switch {
		case err != nil:
		case c == end && closer != 0 && !closed:
			err = fmt.Errorf("the file is cut off: the closing %q is missing", string(rune(closer)))
		case c == end && p.err == io.EOF:
			return nil
		case closed:
			err = unexpected(c, "after the end of the history")
		case first && (c == '[' || c == '('):
			p.at++
			closer = map[int]int{'[': ']', '(': ')'}[c]
		case c == closer && closer != 0:
			p.at++
			closed = true
		case c != '{' && c != '#':
			err = unexpected(c, "where an operation should begin: want a map in EDN or JSON")
		default:
			p.start = p.before + int64(p.at)
			if err = p.value(0); err == nil {
				err = f(line)
			} else if p.line > line && err != errCutOff {
				err = fmt.Errorf("%w (on line %d, in the operation that begins here)", err, p.line)
			}
		}
		if err != nil {
			if p.at >= len(p.buf) && p.err != nil && p.err != io.EOF {
				err = p.err // the read error is why the text ended
			}
			return &oplog.LineError{Line: line, Err: err}
		}
	}
}

// elements yields the nodes of the elements of a collection.
func (p *parser) elements(i int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for e := i + 1; e < p.nodes[i].next && yield(e); e = p.nodes[e].next {
		}
	}
}

// bytes returns the text of a node that is not a collection.
func (p *parser) bytes(i int32) []byte { return p.text[p.nodes[i].from:p.nodes[i].to] }

// print appends a value in a notation that is the same for EDN and JSON.
func (p *parser) print(b []byte, i int32) []byte {
	switch k := p.nodes[i].kind; k {
	case null:
		return append(b, "nil"...)
	case atom, name:
		return append(b, p.bytes(i)...)
	default:
		brackets := [...]string{vector: "[]", set: "[]", mapping: "{}"}[k]
		b = append(b, brackets[0])
		for e := range p.elements(i) {
			b = append(p.print(b, e), ' ')
		}
		return append(bytes.TrimSuffix(b, []byte(" ")), brackets[1])
	}
}
