package power

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
)

// A shell is a database's own SQL shell.
type shell struct {
	mu  sync.Mutex
	in  io.Writer
	out *bufio.Reader
}

func newShell(cmd *exec.Cmd) (*shell, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	go cmd.Wait()
	return &shell{in: in, out: bufio.NewReader(out)}, nil
}

const done = "-- done --"

// ask returns what the shell prints for some SQL.
func (s *shell) ask(sql string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := fmt.Fprintf(s.in, "%s SELECT '%s';\n", sql, done); err != nil {
		return "", err
	}
	var lines []string
	for {
		line, err := s.out.ReadString('\n')
		if err != nil {
			return "", fmt.Errorf("the shell has ended: %s", strings.Join(lines, " "))
		}
		if line = strings.TrimSuffix(line, "\n"); line == done {
			return strings.Join(lines, "\n"), nil
		}
		if strings.Contains(strings.ToLower(line), "error") {
			return "", fmt.Errorf("%s", line)
		}
		lines = append(lines, line)
	}
}
