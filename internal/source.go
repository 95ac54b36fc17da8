// Package internal carries the source of the simulated machine, for distkit simulate. It is here because a package can embed only
// the files below its own directory.
package internal

import (
	"embed"
	"io/fs"
	"strings"
)

// These are package sim/machine and all that it imports. TestSimulatorIsComplete checks the list.
//
//go:embed sim/machine sim/kernel sim/job sim/hangwatch sim/record
//go:embed search/facts search/vary failure/datarace failure/stack/*.go
//go:embed cluster/disk/diskproto cluster/disk/durable/*.go fault/clock/mark fault/point fault/preempt/sitename
//go:embed text/lazy text/plural
var source embed.FS

// Machine is the import path of the simulated machine.
const Machine = module + "/internal/sim/machine"

const module = "github.com/distkit/dist"

// Simulator returns the files of a module that has the package [Machine] and requires no other, by their names. It has dist's own
// import paths, by which the edited linker and the stack traces know the simulator.
func Simulator() map[string][]byte {
	files := map[string][]byte{"go.mod": []byte("module " + module + "\n\ngo 1.26\n")}
	fs.WalkDir(source, ".", func(name string, d fs.DirEntry, _ error) error {
		if !d.IsDir() && !strings.HasSuffix(name, "_test.go") {
			files["internal/"+name], _ = source.ReadFile(name)
		}
		return nil
	})
	return files
}
