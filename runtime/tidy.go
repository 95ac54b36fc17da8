//go:build dist_tidy

package runtime

// No build sets this file's tag, but go mod tidy, go mod vendor and go get read files whatever
// their tags are. It imports what only some bootstraps import, so that a module has those
// dependencies before its bootstrap is generated, and no test binary links them needlessly.
import _ "github.com/distkit/dist/disk"
