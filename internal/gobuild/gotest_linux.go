package gobuild

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sys/host"
)

// goTest returns the arguments that follow "go test", and the working directory, of the command that
// has built this binary and runs it, possibly by way of -exec. It returns nothing for a binary of go test -c.
func goTest() (args []string, dir string) {
	self, _ := os.Executable()
	inWorkDir, _ := filepath.Match("go-build[0-9]*", filepath.Base(filepath.Dir(filepath.Dir(self))))
	if !inWorkDir && !slices.Contains(os.Args, "-test.paniconexit0") { // go test runs the file of -o if that is up to date
		return nil, ""
	}
	for _, pid := range host.Ancestors() {
		args := host.Arguments(pid)
		verb := 1
		if len(args) > 1 && strings.HasPrefix(args[1], "-") { // go -C DIR test
			if verb++; !strings.Contains(args[1], "=") {
				verb++
			}
		}
		if len(args) <= verb || args[verb] != "test" || !strings.HasPrefix(filepath.Base(args[0]), "go") {
			continue
		}
		dir, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
		// The go command keeps the symbolic links of PWD, and compares paths as text.
		pwd, _ := host.Variable(pid, "PWD")
		if target, err := filepath.EvalSymlinks(pwd); err == nil && target == dir {
			dir = pwd
		}
		return args[verb+1:], dir
	}
	return nil, ""
}
