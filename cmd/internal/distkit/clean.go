package distkit

import (
	"context"
	"flag"
	"fmt"

	"github.com/distkit/dist/internal/config"
)

const cleanHelp = `usage: go tool distkit clean [-n] [-json]

Removes what your test runs have left behind:

  - directories and processes of runs that were killed together with the process
    that would have cleaned up after them
  - containers, volumes and networks of such runs, in the Docker or Podman daemon
    that tests would use
  - files of killed processes that owned clusters
  - program builds that have not been used for a week

The next test run would remove most of this, too.

distkit clean removes only what belongs to dist and to this user, and whose owner is
dead. Each owner keeps a file locked as long as it lives. A name or a process id
alone is never a reason to remove something.

  -n       only print what would be removed
  -json    print one JSON object

Examples:

  go tool distkit clean -n
  go tool distkit clean

Exit status: 0, also if there was nothing to remove; 1 if something could not be
removed.
`

// cleaned is what dist clean prints. Its JSON form is documented in docs/reference/commands.md.
type cleaned struct {
	Removed []*leftover `json:"removed"` // or would be, with -n
	Failed  []*leftover `json:"failed,omitempty"`
}

func setupClean(flags *flag.FlagSet) action {
	dry := flags.Bool("n", false, "")
	asJSON := flags.Bool("json", false, "")
	return func(ctx context.Context, args []string, s streams) error {
		if err := noArguments("clean", args); err != nil {
			return err
		}
		cfg, _ := config.Load("")
		d := askDaemon(ctx, cfg)
		if d.err != nil && d.image != "" {
			fmt.Fprintf(s.err, "distkit clean: could not check for containers: %v\n", d.err)
		}
		found, err := findLeftovers(ctx, d)
		if err != nil {
			return fmt.Errorf("look for what is left over: %w", err)
		}
		c := cleaned{Removed: found}
		if !*dry {
			c = removeAll(found)
		}
		if *asJSON {
			if err := printJSON(s.out, c); err != nil {
				return err
			}
		} else {
			c.print(s, *dry)
		}
		if len(c.Failed) > 0 {
			return failed(exitFailed)
		}
		return nil
	}
}

// removeAll removes what is still nobody's.
func removeAll(found []*leftover) cleaned {
	c := cleaned{Removed: []*leftover{}}
	for _, l := range found {
		switch err := l.remove(); err {
		case nil:
			c.Removed = append(c.Removed, l)
		case errInUse:
		default:
			l.Error = err.Error()
			c.Failed = append(c.Failed, l)
		}
	}
	return c
}

func (c cleaned) print(s streams, dry bool) {
	verb := "removed"
	if dry {
		verb = "would remove"
	}
	for _, l := range c.Removed {
		fmt.Fprintf(s.out, "%s %s, %s\n", verb, l, kindWords[l.Kind])
	}
	for _, l := range c.Failed {
		fmt.Fprintf(s.err, "distkit clean: %s: %s\n", l, l.Error)
	}
	if len(c.Removed)+len(c.Failed) == 0 {
		fmt.Fprintln(s.out, "nothing to clean up")
	}
}
