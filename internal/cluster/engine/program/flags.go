package program

import (
	"context"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
)

// This file finds out where a program in Go reads the flags that a test has added. Package flag stops at the first operand
// silently, so a flag after "data" would be lost, whereas one after the subcommand "serve" is in its place.

// usageTimeout bounds the question, for a program that ignores -h.
const usageTimeout = 10 * time.Second

// usages has the output of -h, by the path of the executable.
var usages sync.Map

// withFlagsInPlace returns the spec's program, with its alternative arguments if its usage lists the added flag.
func (s Spec) withFlagsInPlace(ctx context.Context, e engine.Engine) *config.Program {
	other := s.Program.IfGlobal
	if other == nil || len(s.Program.Command) > 1 { // the words of a command may lead to another program
		return s.Program
	}
	usage, ok := usages.Load(s.Executable.Path)
	if !ok {
		limited, cancel := context.WithTimeout(ctx, usageTimeout)
		defer cancel()
		out, _ := runBeside(limited, e, s, []string{s.Executable.Path, "-h"}, engine.LogLines) // the start reports a program that cannot run
		if usage = string(out.Stdout) + "\n" + strings.Join(out.Stderr, "\n"); ctx.Err() == nil {
			usages.Store(s.Executable.Path, usage)
		}
	}
	if !regexp.MustCompile(`(?m)^  -` + regexp.QuoteMeta(other.Flag) + `(\s|$)`).MatchString(usage.(string)) { // as flag.PrintDefaults lists it
		return s.Program
	}
	p := *s.Program
	p.Args = other.Args
	return &p
}
