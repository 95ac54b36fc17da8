package gobuild

import (
	"os"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/goexe"
)

// IsGo returns a function that reports whether a program is known to be written in Go. It looks for a command in an environment.
func IsGo(env []string) func(*config.Program) bool {
	return func(p *config.Program) bool {
		if len(p.Command) == 0 {
			return p.Package != ""
		}
		found, err := find(p, &Options{Env: env})
		if err != nil {
			return false // the start is going to report that
		}
		exe, err := os.Open(found.Path)
		if err != nil {
			return false
		}
		defer exe.Close()
		return goexe.Is(exe)
	}
}
