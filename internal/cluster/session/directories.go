package session

import (
	"os"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/sys/workdir"
)

// directories returns the package's directory, and the one in which to look for distributed.toml. Both are the working
// directory, unless an init function has changed it. A configuration in the new directory then takes precedence.
func directories() (pkg, configDir string) {
	wd, _ := os.Getwd()
	pkg = workdir.Start()
	if wd == pkg || testflag.Value("paniconexit0") == "" { // only go test is known to start in the package
		return wd, wd
	}
	if c, err := config.Load(wd); err == nil && c.File == "" {
		return pkg, pkg
	}
	return pkg, wd
}
