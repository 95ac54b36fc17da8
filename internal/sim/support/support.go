// Package support says what can be simulated. The analyzer, distkit doctor and a search all ask it, so they agree.
package support

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"go/version"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
)

// Releases are the releases of Go whose runtime the simulator is known to edit correctly. An edit may still apply to another
// release, and mean something else there.
var Releases = []string{"go1.26", "go1.27", "go1.28"}

// ErrPlatform matches, for [errors.Is], each error which says that nothing can be simulated on this system or with this Go: the
// release is unknown, or the simulator's edits do not fit its source. Its own text is in none of those errors.
var ErrPlatform = errors.New("the platform cannot be simulated")

// A PlatformError is an [ErrPlatform] with its reason and a remedy, in one line.
type PlatformError string

func (e PlatformError) Error() string { return string(e) }

// Is reports whether target is ErrPlatform.
func (e PlatformError) Is(target error) bool { return target == ErrPlatform }

// Platform returns a [PlatformError] unless trials can be simulated on a system with a version of Go, such as "go1.26.8".
func Platform(goos, goarch, goVersion string) error {
	if goos != "linux" || !slices.Contains([]string{"amd64", "arm64"}, goarch) {
		return PlatformError(fmt.Sprintf("simulation needs linux/amd64 or linux/arm64, not %s/%s: run the test there, as in the dev container", goos, goarch))
	}
	release, _, _ := strings.Cut(goVersion, " ") // experiments may follow
	if !slices.Contains(Releases, version.Lang(release)) {
		return PlatformError(fmt.Sprintf("simulation needs %s, not %s: set GOTOOLCHAIN, or upgrade github.com/distkit/dist", strings.Join(Releases, " or "), goVersion))
	}
	return nil
}

// Program returns an error, with a remedy, if its section shows that a program cannot be simulated.
func Program(p *config.Program) error {
	var problem string
	switch _, at := p.Source(); {
	case p.Image != "":
		problem = "runs in a container: build it from a Go package"
	case p.Package == "":
		problem = "is a command: build it from a Go package"
	case at != "":
		problem = "has the version @" + at + ", but one binary has one version of a module: require that version in go.mod instead"
	case p.Failpoints:
		problem = "has gofail's failpoints: remove that key"
	case len(p.Init) > 0:
		problem = "has init commands: use the keys files or copy instead"
	case p.Ready.Exec != nil, p.Ready.HTTPS != "":
		problem = "is probed by another process: use tcp, http, grpc or log in ready"
	default:
		return nil
	}
	return fmt.Errorf("program %s cannot be simulated, because it %s", p.Name, problem)
}

// LinkName returns the name under which a program is linked into a simulation. The linker and the instrumenter know its prefix.
func LinkName(p *config.Program) string {
	return fmt.Sprintf("distsim_%.4x", sha256.Sum256([]byte(p.Package)))
}
