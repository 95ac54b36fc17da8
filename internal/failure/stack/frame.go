package stack

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"
)

// A Frame is one call in a stack, in any language. A log may tell only some of its fields.
type Frame struct {
	Function string `json:"function,omitempty"`
	File     string `json:"file,omitempty"` // as the compiler has recorded it
	Line     int    `json:"line,omitempty"`
}

// Place returns "file.go:12", as package testing prints it; "" for the zero Frame.
func (f Frame) Place() string {
	if f.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", filepath.Base(f.File), f.Line)
}

// Position returns "/dir/file.go:12"; "" if the file is unknown.
func (f Frame) Position() string {
	if f.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", f.File, f.Line)
}

// Package returns the import path in the name of a Go function: "example.com/p" for "example.com/p.(*T).M".
func (f Frame) Package() string {
	name := f.Function
	if i := strings.IndexAny(name, "[("); i >= 0 { // type arguments have import paths, too
		name = name[:i]
	}
	last := strings.LastIndexByte(name, '/') + 1
	element, _, _ := strings.Cut(name[last:], ".") // the linker escapes dots in the last element
	return name[:last+len(element)]
}

// IsPanic reports whether the frame is the runtime's function panic. The frames after it have raised the panic.
func (f Frame) IsPanic() bool { return f.Function == "panic" || f.Function == "runtime.gopanic" }

// IsRuntime reports whether the frame belongs to the Go runtime, or to an internal package of the standard library.
func (f Frame) IsRuntime() bool {
	return f.IsPanic() || strings.HasPrefix(f.Function, "runtime.") || strings.HasPrefix(f.Function, "internal/")
}

// ShortName strips the import paths from a function's name and from its type arguments.
func ShortName(symbol string) string {
	if !strings.ContainsAny(symbol, "[], *(") { // each call needs this, so spare it the copy
		return symbol[strings.LastIndexByte(symbol, '/')+1:]
	}
	var b strings.Builder
	for symbol != "" {
		end := strings.IndexAny(symbol, "[], *(") + 1
		if end == 0 {
			end = len(symbol)
		}
		b.WriteString(symbol[strings.LastIndexByte(symbol[:end], '/')+1 : end])
		symbol = symbol[end:]
	}
	return b.String()
}

// DisplayName is like [ShortName], for people. It keeps the name of a module before its major version, as in "pond/v2.New", and undoes
// the linker's escape of a dot. Signatures are stored, and so use ShortName.
func DisplayName(symbol string) string {
	name := ShortName(symbol)
	dir, last := path.Split(Frame{Function: symbol}.Package())
	if version, ok := strings.CutPrefix(last, "v"); ok && dir != "" && version != "" && strings.Trim(version, "0123456789") == "" {
		name = path.Base(dir) + "/" + name
	}
	return strings.ReplaceAll(name, "%2e", ".")
}
