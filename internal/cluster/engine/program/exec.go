package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Output is the result of Exec.
type Output struct {
	Stdout []byte
	Stderr []string // the last lines of standard error
	Exit   diagnostics.Exit
}

// Exec runs a command next to the node, in the same way as the commands of ready and reset, and returns when the command has
// exited. argv is not expanded. A non-zero exit status is not an error. If ctx ends, Exec kills the command, and returns the
// output so far and ctx's error. It also kills a command whose output exceeds 256 MiB, and returns an error.
func Exec(ctx context.Context, e engine.Engine, s Spec, argv []string) (Output, error) {
	const stderrLines = 20
	return runBeside(ctx, e, s, argv, stderrLines)
}

// runBeside is Exec, with so many lines of standard error.
func runBeside(ctx context.Context, e engine.Engine, s Spec, argv []string, stderrLines int) (Output, error) {
	if len(argv) == 0 || argv[0] == "" {
		return Output{}, errors.New("the command has no name")
	}
	if i := slices.IndexFunc(argv, func(arg string) bool { return strings.ContainsRune(arg, 0) }); i >= 0 {
		return Output{}, fmt.Errorf("argument %d contains a NUL character: write such data to a file", i)
	}
	x, err := s.expand()
	if err != nil {
		return Output{}, err
	}
	c, err := s.beside(x, argv)
	if err != nil {
		return Output{}, err
	}
	if c.Away != nil {
		c.Away.InPod = true
	}
	for _, file := range []*string{&c.Log, &c.Stderr} {
		if *file, err = newLog(e); err != nil {
			return Output{}, err
		}
		defer os.Remove(*file)
	}

	// The output goes to files, and a command that never stops printing would fill the disk.
	tooLarge := func() bool { return max(engine.LogSize(c.Log), engine.LogSize(c.Stderr)) > nodefiles.MaxSize }
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		defer cancel()
		for tick := time.Tick(50 * time.Millisecond); !tooLarge(); {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
	}()
	r, err := runToEnd(ctx, e, c)
	if tooLarge() {
		return Output{}, fmt.Errorf("its output is %w", nodefiles.ErrTooLarge)
	}
	stdout, readErr := os.ReadFile(c.Log)
	if err == nil {
		err = readErr
	}
	return Output{Stdout: stdout, Stderr: engine.Tail(c.Stderr, stderrLines), Exit: r.exit}, err
}
