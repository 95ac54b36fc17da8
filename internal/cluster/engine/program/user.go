package program

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// user returns the user that the program runs as. It returns nil if the program runs as the user of this process, since only root
// can choose another user. It also returns nil for a container or a pod, which have their own users.
func (s *Spec) user() (*engine.User, error) {
	if s.Program.User == "" || s.Program.Image != "" || s.Away != nil || os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := lookUpUser(s.Program.User)
	if err != nil {
		return nil, &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseConfig, Code: diagnostics.ConfigInvalid, Op: "run program " + s.Program.Name + " as " + s.Program.User,
			Node: s.node().Name, Name: s.Program.Name, Err: err,
		}}
	}
	return u, nil
}

// lookUpUser finds a user of this machine. It avoids package os/user, which would be linked into every test binary, and would
// affect whether that binary needs cgo.
func lookUpUser(name string) (*engine.User, error) {
	var u engine.User
	if uid, gid, ok := strings.Cut(name, ":"); ok {
		var err1, err2 error
		u.UID, err1 = strconv.Atoi(uid)
		u.GID, err2 = strconv.Atoi(gid)
		return &u, errors.Join(err1, err2)
	}
	const file = "/etc/passwd"
	users, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(users)) {
		// postgres:x:101:104:PostgreSQL administrator,,,:/var/lib/postgresql:/bin/bash
		if f := strings.Split(line, ":"); len(f) > 3 && f[0] == name {
			return lookUpUser(f[2] + ":" + f[3])
		}
	}
	return nil, fmt.Errorf("%s has no user %s: write another one, or UID:GID", file, name)
}
