// Package replay reads what a kept trial's directory says about running it again.
package replay

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/text/inert"
)

// The files in a trial's directory. Either may be absent.
const (
	PlanFile    = "plan.json"
	CommandFile = "replay.txt" // the command, and in a second line the path of the saved plan, if there is one
)

// maxCommand is the size limit of CommandFile, in bytes.
const maxCommand = 16 << 10

// A Trial is its plan and its command. Each string is one line that is safe to print.
type Trial struct {
	Choices []string `json:"choices,omitempty"`
	Steps   []string `json:"steps,omitempty"`
	Command string   `json:"replay,omitempty"`
	Saved   string   `json:"saved,omitempty"`  // the path of the plan in the package's testdata
	Errors  []string `json:"errors,omitempty"` // why a file that exists was not read
}

// Read returns nil if dir has neither file. Anybody may have written dir, so no link may lead out of it.
func Read(dir string) *Trial {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil
	}
	defer root.Close()
	t := new(Trial)
	planErr, commandErr := t.readPlan(root.FS()), t.readCommand(root.FS())
	if errors.Is(planErr, fs.ErrNotExist) && errors.Is(commandErr, fs.ErrNotExist) {
		return nil
	}
	for _, err := range []error{planErr, commandErr} {
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Errors = append(t.Errors, inert.Line(err.Error()))
		}
	}
	return t
}

func (t *Trial) readPlan(dir fs.FS) error {
	f, err := faultplan.Read(dir, PlanFile)
	if err != nil {
		return err
	}
	for _, c := range f.Choices {
		t.Choices = append(t.Choices, inert.Line(c.Value))
	}
	for _, s := range f.Steps {
		t.Steps = append(t.Steps, inert.Line(s.String()))
	}
	return nil
}

func (t *Trial) readCommand(dir fs.FS) error {
	info, err := fs.Stat(dir, CommandFile)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || info.Size() > maxCommand { // opening a named pipe would block
		return fmt.Errorf("%s: not a regular file of at most %d KiB: take the command from the test's output", CommandFile, maxCommand>>10)
	}
	f, err := dir.Open(CommandFile)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(io.LimitReader(f, maxCommand))
	for _, to := range []*string{&t.Command, &t.Saved} {
		if lines.Scan() {
			*to = strings.TrimSpace(inert.Line(lines.Text()))
		}
	}
	return lines.Err()
}
