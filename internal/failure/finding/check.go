package finding

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/testify"
)

// This file identifies the failures that the test's own code reports.

// A Message is one call of a method of testing.TB.
type Message struct {
	Text   string
	Format string // "" for Error and the like
	Args   []any
}

// Sprintln returns the message of a call of Error.
func Sprintln(args ...any) Message { return Message{Text: fmt.Sprintln(args...), Args: args} }

// Sprintf returns the message of a call of Errorf.
func Sprintf(format string, args ...any) Message {
	return Message{Text: fmt.Sprintf(format, args...), Format: format, Args: args}
}

// Checks returns the failures in a message with which the calling goroutine fails a test: one, or one for each
// error of errors.Join.
func (m Message) Checks() (all []blame.Check) {
	for i, arg := range m.Args {
		err, _ := arg.(error)
		if parts := unjoin(err); len(parts) > 1 {
			for _, text := range parts {
				one := Message{Text: text, Format: m.Format, Args: slices.Clone(m.Args)}
				one.Args[i] = errors.New(text)
				all = append(all, one.check())
			}
		}
	}
	if all == nil {
		return []blame.Check{m.check()}
	}
	return all
}

type multiError interface {
	error
	Unwrap() []error
}

// unjoin returns the text of each error that errors.Join has put into err, after the text of what wraps it.
func unjoin(err error) (texts []string) {
	text := fmt.Sprint(err)
	if !strings.Contains(text, "\n") { // also covers a nil pointer, whose Unwrap would panic
		return []string{text}
	}
	multi, ok := errors.AsType[multiError](err)
	if !ok || multi.Error() != fmt.Sprint(errors.Join(multi.Unwrap()...)) {
		return []string{text}
	}
	wrapping, _, _ := strings.Cut(text, multi.Error())
	for _, part := range multi.Unwrap() {
		for _, text := range unjoin(part) {
			texts = append(texts, wrapping+text)
		}
	}
	return texts
}

var verb = lazy.Regexp(`%[-+# 0-9.*\[\]]*[a-zA-Z%]`)

func (m Message) check() blame.Check {
	c := blame.Check{Calls: stack.OfUser(stack.Callers()), Unanswered: SaysUnanswered(m.Text)}
	if report, ok := testify.Parse(m.Text); ok {
		c.Gist, c.Names = Gist(report.Error), append(report.Fields, Gist(report.Message))
		isTraced := func(f stack.Frame) bool { return path.Base(f.File) == path.Base(report.File) && f.Line == report.Line }
		if len(c.Calls) > 0 && report.Line > 0 && !slices.ContainsFunc(c.Calls, isTraced) { // it was collected on another goroutine
			c.Calls = slices.Insert(c.Calls, 0, stack.Frame{Function: c.Calls[0].Function, File: report.File, Line: report.Line})
		}
	} else {
		c.Gist = m.gist()
		c.Names = slices.DeleteFunc(m.words(), func(name string) bool { return name == c.Gist })
	}
	if strings.Contains(m.Text, "panic") { // the error of a call may have become text
		c.Calls = slices.Concat(panicSite(testify.Unindent(m.Text)), c.Calls)
	}
	return c
}

// gist returns the gist of the format, and of the errors and sentences among the arguments.
func (m Message) gist() string {
	parts := []string{Gist(verb().ReplaceAllString(m.Format, "0"))}
	for _, text := range m.prose() {
		if !m.quotes(text) {
			parts = append(parts, Gist(text))
		}
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	return cmp.Or(strings.Join(parts, " "), Gist(m.Text))
}

// prose returns the errors and sentences among the arguments.
func (m Message) prose() (texts []string) {
	for _, arg := range m.Args {
		if text, _ := arg.(string); strings.Contains(text, " ") {
			texts = append(texts, text)
		} else if _, ok := arg.(error); ok {
			texts = append(texts, fmt.Sprint(arg))
		}
	}
	return texts
}

// words returns the arguments that may either describe the failure or be data: bare words and quoted sentences. A word that is
// quoted, or very short, is taken to be a key or a value.
func (m Message) words() (all []string) {
	for _, arg := range m.Args {
		word, _ := arg.(string)
		isWord := len(word) > 2 && Gist(word) != "" && !strings.Contains(word, " ")
		if isWord && !m.quotes(word) {
			all = append(all, word)
		}
	}
	for _, text := range m.prose() {
		if m.quotes(text) {
			all = append(all, Gist(text))
		}
	}
	return all
}

func (m Message) quotes(text string) bool { return strings.Contains(m.Text, strconv.Quote(text)) }

// OfChecks returns the finding for a message that reports the given checks.
func OfChecks(checks []blame.Check) Finding {
	return Finding{Kind: Assertion}.Because("a check failed", checks)
}

// Because returns f with the identity of the first check, and with the other checks in Also. All stack frames of a check count,
// because one helper may report many different failures.
func (f Finding) Because(what string, checks []blame.Check) Finding {
	var all []Finding
	for _, c := range checks {
		one := f
		one.Identity = Identify(what, c.Gist, c.Calls)
		one.Detail = about(c.Names)
		if c.Unanswered {
			one.Unanswered = cmp.Or(f.Unanswered, Since(Now()))
		}
		all = append(all, one)
	}
	if all != nil {
		f = all[0]
		f.Also = all[1:]
	}
	return f
}

// Said returns the finding for a failure that a node has reported through dist.T. text begins with the file and line. checks
// may be nil.
func Said(text string, checks *[]blame.Check) Finding {
	f := OfChecks(*cmp.Or(checks, new([]blame.Check)))
	place, message, _ := strings.Cut(text, ": ")
	f.Quote = place + ": " + testify.Summary(message) // the error of the call, if it ends with Fatal
	return f
}
