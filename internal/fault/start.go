package fault

import (
	"errors"
	"fmt"
	"strings"
)

// Settings are what a test adds to the configuration of a node when it starts it.
type Settings struct {
	Args   []string
	Env    []string // "NAME=value"
	NoWait bool     // of this start only: do not wait until the node is ready
}

// sayRestart describes a restart, or a start with settings. It leaves out the values of variables, which may be secrets.
func sayRestart(op Op) words {
	s := op.Args.Start
	if s == nil {
		return verb("restart", "restarted")(op)
	}
	var added []string
	for _, v := range s.Env {
		name, _, _ := strings.Cut(v, "=")
		added = append(added, "$"+name)
	}
	if added = append(added, s.Args...); len(added) > 0 {
		return verb("start", "started with "+strings.Join(added, " "))(op)
	}
	return verb("start", "started")(op)
}

// checkSignal refuses the signals whose effects dist has to keep track of.
func checkSignal(a Args) error {
	switch a.Signal {
	case "":
		return errors.New("this system has no such signal")
	case "SIGKILL", "SIGSTOP", "SIGTSTP", "SIGCONT":
		return fmt.Errorf("use Node.Kill, Pause or Resume instead of %s, so that dist knows the node's state", a.Signal)
	}
	return nil
}
