package goflags

import (
	"fmt"
	"strings"
)

// A Line holds the arguments of go test, split by that command's own rules (see testFlags in
// cmd/go/internal/test). Which words name packages depends on which flags take a value. A flag that go test
// does not know belongs to the test binary, and the next word may be its value. The zero Line is empty.
type Line struct {
	Packages []string
	Known    []Flag   // flags of go test, in order
	Rest     []string // for the test binary: unknown flags, and all that must follow them

	listed   bool // no further word can be a package
	valueDue bool // the last word was an unknown flag without a value
}

// A Flag is a flag of go test on the command line.
type Flag struct {
	Name  string   // without dashes and the prefix "test."
	Value string   // "true" for a boolean flag that has none
	Raw   []string // the words as they were given
}

// Take adds the first of args to the line, along with the words that belong to it, and returns the remaining
// words. args must not be empty. It fails if a flag of go test lacks its value.
func (l *Line) Take(args []string) (remaining []string, err error) {
	arg, valueDue := args[0], l.valueDue
	l.valueDue = false
	name, value, hasValue, isFlag := SplitFlag(arg)
	switch {
	case !isFlag && !l.listed:
		l.Packages = append(l.Packages, arg)
		return args[1:], nil
	case !isFlag && valueDue:
		l.Rest = append(l.Rest, arg)
		return args[1:], nil
	case !isFlag, arg == "--", name == "args" && !hasValue:
		l.Rest = append(l.Rest, args...)
		return nil, nil
	}

	f := Flag{Name: strings.TrimPrefix(name, "test."), Value: value, Raw: []string{arg}}
	isSwitch, known := Lookup(f.Name)
	l.listed = l.listed || l.Packages != nil || !known
	switch {
	case !known:
		l.Rest, l.valueDue = append(l.Rest, arg), !hasValue
		return args[1:], nil
	case hasValue:
	case isSwitch:
		f.Value = "true"
	case len(args) == 1:
		return nil, fmt.Errorf("flag needs an argument: -%s", name)
	default:
		f.Value, f.Raw = args[1], append(f.Raw, args[1])
	}
	l.Known = append(l.Known, f)
	return args[len(f.Raw):], nil
}

// SplitFlag takes a word apart by the rules of package flag.
func SplitFlag(arg string) (name, value string, hasValue, isFlag bool) {
	if len(arg) < 2 || arg[0] != '-' {
		return "", "", false, false
	}
	name, value, hasValue = strings.Cut(strings.TrimPrefix(arg[1:], "-"), "=")
	return name, value, hasValue, true
}
