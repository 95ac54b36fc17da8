// Package replay reads the instructions for rerunning a trial from the trial's artifact directory.
package replay

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/text/inert"
)

// The files in a trial's directory. Any may be absent.
const (
	PlanFile    = "plan.json"
	ParkedFile  = "parked.txt" // where the trial's goroutines were preempted, if that was at few sites
	CommandFile = "replay.txt" // the command, and in a second line the path of the saved plan, if there is one
	OutputFile  = "output.txt" // what go test -v prints about the failure
)

// maxText is the size limit of each file but the plan, in bytes.
const maxText = 64 << 10

// A Trial holds the plan of a kept trial, and the command that replays it. Each string is one line that is safe to print.
type Trial struct {
	Choices []string `json:"choices,omitempty"`
	Steps   []string `json:"steps,omitempty"`
	Parked  []string `json:"parked,omitempty"` // the lines of ParkedFile
	Command string   `json:"replay,omitempty"`
	Saved   string   `json:"saved,omitempty"`  // the path of the plan in the package's testdata
	Output  []string `json:"output,omitempty"` // the lines of OutputFile
	Errors  []string `json:"errors,omitempty"` // why a file that exists was not read
}

// Read reads a trial's directory. It returns nil if dir has neither a plan nor a command. The contents of dir are untrusted, so
// no link may lead out of it.
func Read(dir string) *Trial {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil
	}
	defer root.Close()
	t := new(Trial)
	planErr := t.readPlan(root.FS())
	command, commandErr := readLines(root.FS(), CommandFile)
	if errors.Is(planErr, fs.ErrNotExist) && errors.Is(commandErr, fs.ErrNotExist) {
		return nil
	}
	command = append(command, "", "")
	t.Command, t.Saved = strings.TrimSpace(command[0]), strings.TrimSpace(command[1])
	var parkedErr, outputErr error
	t.Parked, parkedErr = readLines(root.FS(), ParkedFile)
	t.Output, outputErr = readLines(root.FS(), OutputFile)
	for _, err := range []error{planErr, commandErr, parkedErr, outputErr} {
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
	for i, s := range f.Steps {
		t.Steps = append(t.Steps, inert.Line(s.Text(i)))
	}
	return nil
}

// readLines returns the lines of a small text file, safe to print.
func readLines(dir fs.FS, name string) (lines []string, err error) {
	info, err := fs.Stat(dir, name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxText { // opening a named pipe would block
		return nil, fmt.Errorf("%s: not a regular file of at most %d KiB: take it from the test's output", name, maxText>>10)
	}
	f, err := dir.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	scanner := bufio.NewScanner(io.LimitReader(f, maxText))
	for scanner.Scan() {
		lines = append(lines, inert.Line(strings.ReplaceAll(scanner.Text(), "\t", "    ")))
	}
	return lines, scanner.Err()
}
