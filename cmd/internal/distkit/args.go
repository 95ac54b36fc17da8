package distkit

import (
	"flag"
	"fmt"

	"github.com/distkit/dist/internal/sys/goflags"
)

// A testLine is the part of the command line of distkit test that is for go test.
type testLine struct{ goflags.Line }

// parseTestLine splits a command line. The flags in own are dist's wherever
// they stand before a "--" or -args; what follows the "--" is go test's alone.
func parseTestLine(args []string, own *flag.FlagSet) (_ *testLine, err error) {
	var line testLine
	for ours := true; len(args) > 0; {
		switch name, _, _, _ := goflags.SplitFlag(args[0]); {
		case ours && args[0] == "--":
			ours, args = false, args[1:]
		case ours && own.Lookup(name) != nil:
			args, err = takeOwnFlag(args, own)
		case ours && (name == "h" || name == "help"):
			return nil, flag.ErrHelp
		default:
			args, err = line.Take(args)
		}
		if err != nil {
			return nil, fmt.Errorf("%w (go tool distkit help %s lists the flags)", err, own.Name())
		}
	}
	return &line, nil
}

// takeOwnFlag sets the flag of own that args begins with, and returns the words after the flag and its value.
func takeOwnFlag(args []string, own *flag.FlagSet) (remaining []string, err error) {
	name, value, hasValue, _ := goflags.SplitFlag(args[0])
	args = args[1:]
	switch b, ok := own.Lookup(name).Value.(interface{ IsBoolFlag() bool }); {
	case hasValue:
	case ok && b.IsBoolFlag():
		value = "true"
	case len(args) == 0:
		return nil, fmt.Errorf("flag needs an argument: -%s", name)
	default:
		value, args = args[0], args[1:]
	}
	if err := own.Set(name, value); err != nil {
		return nil, fmt.Errorf("invalid value %q for flag -%s: %v", value, name, err)
	}
	return args, nil
}

// value returns the value of a flag of go test, the last one given; "" if none is.
func (l *testLine) value(name string) string {
	v := ""
	for _, f := range l.Known {
		if f.Name == name {
			v = f.Value
		}
	}
	return v
}

// set replaces a flag of go test.
func (l *testLine) set(name, value string) {
	l.unset(name)
	l.Known = append(l.Known, goflags.Flag{Name: name, Value: value, Raw: []string{"-" + name + "=" + value}})
}

func (l *testLine) unset(name string) {
	var kept []goflags.Flag
	for _, f := range l.Known {
		if f.Name != name {
			kept = append(kept, f)
		}
	}
	l.Known = kept
}

// goTest returns the arguments of go test. Packages come before the flags, as a
// word after a flag might be an argument of the test binary.
func (l *testLine) goTest() []string {
	args := append([]string{"test"}, l.Packages...)
	for _, f := range l.Known {
		args = append(args, f.Raw...)
	}
	return append(args, l.Rest...)
}

// loading returns the flags, besides -tags, that decide what the go command
// loads, as they would stand in GOFLAGS.
func (l *testLine) loading() []string {
	var flags []string
	for _, name := range []string{"mod", "modfile", "race", "msan", "asan"} {
		if v := l.value(name); v != "" {
			flags = append(flags, "-"+name+"="+v)
		}
	}
	return flags
}
