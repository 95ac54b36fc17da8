package remote

import (
	"fmt"

	"github.com/distkit/dist/internal/sys/usersocket"
	"github.com/distkit/dist/internal/text/spelling"
)

// Registry has a file for each owner, in a format that later releases have to read. An owner's clusters change all the time, so
// it is asked for those.
var Registry = usersocket.Registry[Record, *Record]{Dir: "owners", Suffix: ".owner", Format: 1, Writer: "an owner"}

// A Record is what the registry says of an owner.
type Record struct {
	usersocket.Entry
	Module string `json:"module"` // version of this module, for people
	Kind   string `json:"kind"`   // what the owner is: "dist up"
	Open   bool   `json:"open"`   // its clusters are for all of the user's tests, not for one run
}

// name tells owners apart, for people.
func (r *Record) name() string { return fmt.Sprintf("%s, pid %d", spelling.Command(r.Kind), r.PID) }
