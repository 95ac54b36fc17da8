package testflag

import (
	"flag"
	"os"

	"github.com/distkit/dist/internal/sys/goflags"
)

// Value returns the value of -test.NAME, or "" if the flag is not set.
func Value(name string) string { return flagValue(os.Args[1:], "test."+name) }

// flagValue is the value of a flag, by the rules of package flag; "true" for a
// boolean flag that is just named. "" if it is not there.
func flagValue(args []string, name string) (value string) {
	if flag.Parsed() {
		if f := flag.Lookup(name); f != nil {
			if f.Value.String() == f.DefValue {
				return ""
			}
			return f.Value.String()
		}
		return ""
	}
	for i := 0; i < len(args); i++ {
		flagName, v, has, isFlag := goflags.SplitFlag(args[i])
		if !isFlag || args[i] == "--" {
			break
		}
		switch f := flag.Lookup(flagName); {
		case has:
		case f != nil && isBool(f):
			v = "true"
		case i+1 < len(args):
			i++
			v = args[i]
		}
		if flagName == name {
			value = v // the last one wins
		}
	}
	return value
}
