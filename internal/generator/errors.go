package generator

import (
	"bytes"
	"cmp"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/distkit/dist/internal/generator/vet"
)

// An Error is a mistake in the packages: a file that does not compile, a
// directive that makes no sense, a requirement that cannot be met.
type Error struct {
	Pos token.Position // Filename is relative to Options.Dir where it lies below; Line is 0 if unknown
	Msg string
	// Build says that the package cannot be built, which go test finds out as well.
	Build bool
	// Code names the finding of distvet, for one of [Package].Findings.
	Code vet.Code
}

func (e *Error) Error() string {
	if e.Pos.Filename == "" {
		return e.Msg
	}
	return e.Pos.String() + ": " + e.Msg
}

// Errors are all the mistakes of one call of [Generate], sorted by position. As
// an error they read one a line.
type Errors []*Error

func (e Errors) Error() string {
	lines := make([]string, len(e))
	for i, err := range e {
		lines[i] = err.Error()
	}
	return strings.Join(lines, "\n")
}

// Unwrap gives errors.As the single mistakes.
func (e Errors) Unwrap() []error {
	errs := make([]error, len(e))
	for i, err := range e {
		errs[i] = err
	}
	return errs
}

// An errorList collects mistakes. The variants of a package that the go command
// knows have files in common, so that the same mistake is met more than once.
type errorList struct {
	all []*Error
}

func (l *errorList) add(pos token.Position, msg string) {
	l.all = append(l.all, &Error{Pos: pos, Msg: msg})
}

func (l *errorList) addFinding(pos token.Position, code vet.Code, msg string) {
	l.all = append(l.all, &Error{Pos: pos, Msg: msg, Code: code})
}

func (l *errorList) addBuild(pos token.Position, msg string) {
	l.all = append(l.all, &Error{Pos: pos, Msg: msg, Build: true})
}

// list returns the mistakes sorted, each once, with file names relative to dir
// where they lie below it; nil if there are none.
func (l *errorList) list(dir string) error {
	if len(l.all) == 0 {
		return nil
	}
	encodings := make(map[string]*Error) // by file; nil for one that is as it should be
	for _, e := range l.all {
		if e.Build && filepath.IsAbs(e.Pos.Filename) {
			wrong, known := encodings[e.Pos.Filename]
			if !known {
				wrong = misencoded(e.Pos.Filename)
				encodings[e.Pos.Filename] = wrong
			}
			if wrong != nil {
				*e = *wrong // whatever the compiler makes of it
			}
		}
		e.Pos.Filename = relative(dir, e.Pos.Filename)
		e.Pos.Offset = 0 // not everyone who reports an error knows it
	}
	slices.SortFunc(l.all, func(a, b *Error) int {
		return cmp.Or(
			cmp.Compare(a.Pos.Filename, b.Pos.Filename),
			cmp.Compare(a.Pos.Line, b.Pos.Line),
			cmp.Compare(a.Pos.Column, b.Pos.Column),
			cmp.Compare(a.Msg, b.Msg))
	})
	return Errors(slices.CompactFunc(l.all, func(a, b *Error) bool { return *a == *b }))
}

// misencoded returns the error of a file that is not UTF-8, as Go has it; nil if
// that is not what is wrong with the file.
func misencoded(file string) *Error {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil
	}
	e := &Error{Pos: token.Position{Filename: file, Line: 1, Column: 1}, Build: true}
	if bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff")) || bytes.IndexByte(text[:min(len(text), 2)], 0) >= 0 {
		e.Msg = "the file is UTF-16; save it as UTF-8"
		return e
	}
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRune(text[at:])
		if r == utf8.RuneError && size == 1 {
			e.Pos.Line += bytes.Count(text[:at], []byte("\n"))
			e.Pos.Column = at - bytes.LastIndexByte(text[:at], '\n')
			e.Msg = "the file is not UTF-8; save it as UTF-8"
			return e
		}
		at += size
	}
	return nil
}

// relative returns path as seen from dir if it lies below, and as it is if not.
func relative(dir, path string) string {
	if !filepath.IsAbs(path) {
		return path
	}
	rel, err := filepath.Rel(dir, path)
	if err != nil || rel == ".." || strings.HasPrefix(rel, ".."+string(filepath.Separator)) {
		return path
	}
	return rel
}

// position reads the "file", "file:line" and "file:line:col" of the go command
// and go/packages. Relative files are relative to dir.
func position(dir, s string) token.Position {
	var pos token.Position
	if s == "" || s == "-" {
		return pos
	}
	var nums []int
	for len(nums) < 2 {
		i := strings.LastIndexByte(s, ':')
		if i < 0 {
			break
		}
		n, err := strconv.Atoi(s[i+1:])
		if err != nil {
			break
		}
		nums = append(nums, n)
		s = s[:i]
	}
	slices.Reverse(nums)
	pos.Filename = s
	if !filepath.IsAbs(s) {
		pos.Filename = filepath.Join(dir, s)
	}
	if len(nums) > 0 {
		pos.Line = nums[0]
	}
	if len(nums) > 1 {
		pos.Column = nums[1]
	}
	return pos
}
