package generator

import (
	"bytes"
	goscanner "go/scanner"
	"go/token"
	"io"
	"os"
	"strconv"
)

// asksFor reports whether a test file's text has what only one that asks for
// clusters, or tries to, would contain: the import of package dist, a directive,
// or something so like a directive that the analyzer has to look at it.
//
// Thousands of files that have nothing of it are the common case, and a regular
// expression would cost twenty times what reading them does.
func asksFor(text []byte) bool {
	if bytes.IndexByte(text, 0) >= 0 {
		return true // UTF-16, say: see misencoded
	}
	for rest := text; ; {
		i := bytes.Index(rest, []byte(distPath))
		if i < 0 {
			break
		}
		end := i + len(distPath)
		if i > 0 && end < len(rest) && isQuote(rest[i-1]) && isQuote(rest[end]) {
			return true
		}
		rest = rest[end:]
	}
	for rest := text; ; {
		i := bytes.Index(rest, []byte("//"))
		if i < 0 {
			return false
		}
		comment := bytes.TrimLeft(rest[i+len("//"):], " \t")
		rest = rest[i+1:] // "///" has two
		if len(comment) < len("dist:") || !bytes.EqualFold(comment[:len("dist")], []byte("dist")) {
			continue
		}
		if bytes.HasPrefix(bytes.TrimLeft(comment[len("dist"):], " \t"), []byte(":")) {
			return true
		}
	}
}

func isQuote(b byte) bool { return b == '"' || b == '`' }

// An ending is what follows the imports of a Go source.
type ending int

const (
	noGo   ending = iota // it is no Go as far as it was read, or was cut
	ended                // it ends with them, as a file may
	wentOn               // a declaration: they are all
)

// importsIn returns the paths that the Go source at the beginning of text
// imports, and what follows them. Where text is no Go it ends where that shows.
func importsIn(text []byte) (paths []string, end ending) {
	var s goscanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(text))
	s.Init(file, text, nil, 0) // without a handler it goes on after errors
	var pos token.Pos
	var tok token.Token
	var lit string
	next := func() token.Token {
		pos, tok, lit = s.Scan()
		return tok
	}
	unused := false // an import that makes no sense without the code that uses it
	spec := func() bool {
		blank := tok == token.IDENT && lit == "_"
		if tok == token.IDENT || tok == token.PERIOD {
			next()
		}
		if tok != token.STRING {
			return false
		}
		p, err := strconv.Unquote(lit)
		paths = append(paths, p)
		unused = unused || !blank && p != "C"
		return err == nil
	}
	if next() != token.PACKAGE || next() != token.IDENT || next() != token.SEMICOLON {
		return nil, noGo
	}
	for {
		for next() == token.SEMICOLON {
		}
		switch tok {
		case token.IMPORT:
		case token.CONST, token.TYPE, token.VAR, token.FUNC:
			if file.Offset(pos)+len(lit) < len(text) {
				return paths, wentOn
			}
			return paths, noGo // what was cut there may be a longer word
		case token.EOF:
			if unused {
				return paths, noGo
			}
			return paths, ended
		default:
			return paths, noGo
		}
		if next() != token.LPAREN {
			if !spec() {
				return paths, noGo
			}
			continue
		}
		for next() != token.RPAREN {
			if tok != token.SEMICOLON && !spec() {
				return paths, noGo
			}
		}
	}
}

// headSize is enough for the imports of nearly every file.
const headSize = 4 << 10

// importsOf returns what a Go file imports, and reads no more of it than that
// takes. It reports whether that is all, for sure.
func (s *scanner) importsOf(name string) (paths []string, sure bool) {
	f, err := os.Open(name)
	if err != nil {
		return nil, false
	}
	defer f.Close()
	text, err := s.read(f, headSize)
	if err != nil {
		return nil, false
	}
	paths, end := importsIn(text)
	if end != wentOn && len(text) == headSize {
		if text, err = s.read(f, 0); err != nil {
			return nil, false
		}
		paths, end = importsIn(text)
	}
	return paths, end != noGo
}

// textOf returns what is in a file. The next text that s reads takes its place.
func (s *scanner) textOf(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return s.read(f, 0)
}

// read returns what is in f from its beginning, up to limit bytes; all of it if
// limit is 0. It reads into a buffer that s has for all files.
func (s *scanner) read(f *os.File, limit int) ([]byte, error) {
	if s.buffer == nil {
		s.buffer = make([]byte, 128<<10)
	}
	for n := 0; ; {
		space := s.buffer[n:]
		if limit > 0 {
			space = s.buffer[n:limit]
		}
		if len(space) == 0 {
			if n == limit {
				return s.buffer[:n], nil
			}
			s.buffer = append(s.buffer, make([]byte, len(s.buffer))...)
			continue
		}
		m, err := f.ReadAt(space, int64(n))
		if n += m; err == io.EOF {
			return s.buffer[:n], nil
		} else if err != nil {
			return nil, err
		}
	}
}
