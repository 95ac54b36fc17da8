package launcher

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
)

// Self is the path of the current binary, even if its file has been removed.
const Self = "/proc/self/exe"

// ExitLost is the exit code of a process that was given a role and cannot perform it.
const ExitLost = 97

// A Role is a job that the binary can do instead of running its main function.
type Role struct {
	Env     string // the environment variable that selects the role
	Purpose string // completes "this process was started ..."
}

// An assignment is the value of a role's variable.
type assignment struct {
	Key  string // identifies the binary, so both sides speak the same protocol
	FD   int    // the child's socket
	Args any    `json:",omitempty"`
}

// Prepare changes cmd to run the current binary in the role. The child receives
// args, as JSON, from [Role.Assume]. Prepare returns the two ends of a socket. The
// caller closes both: the child's end as soon as cmd has started.
func (r Role) Prepare(cmd *exec.Cmd, args any) (parent int, child *os.File, err error) {
	_, key, err := host.Binary()
	if err != nil {
		return -1, nil, err
	}
	value, err := json.Marshal(assignment{Key: key, FD: 3 + len(cmd.ExtraFiles), Args: args})
	if err != nil {
		return -1, nil, err
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, nil, os.NewSyscallError("socketpair", err)
	}
	child = os.NewFile(uintptr(pair[1]), r.Env)
	if cmd.Env == nil {
		cmd.Env = os.Environ()
	}
	cmd.Path = Self
	cmd.Env = append(without(cmd.Env, r.Env), r.Env+"="+string(value))
	cmd.ExtraFiles = append(slices.Clip(cmd.ExtraFiles), child)
	return pair[0], child, nil
}

// Assume reports whether this process was started in the role. If so, it decodes
// the arguments of [Role.Prepare] into args, a pointer or nil, and returns the
// socket to the parent.
//
// A process that has merely inherited the variable exits with [ExitLost], since it
// would otherwise run the tests again.
func (r Role) Assume(args any) (socket int, ok bool) {
	value, ok := os.LookupEnv(r.Env)
	if !ok {
		return -1, false
	}
	os.Unsetenv(r.Env)
	a := assignment{Args: args}
	if _, key, err := host.Binary(); err != nil || json.Unmarshal([]byte(value), &a) != nil || a.Key != key {
		return -1, false // meant for another program
	}
	peer, err := unix.GetsockoptUcred(a.FD, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil || int(peer.Pid) != os.Getppid() {
		fmt.Fprintf(os.Stderr, "dist: this process was started %s, but it has no socket connected to its parent: it exits instead of running the tests\n", r.Purpose)
		os.Exit(ExitLost)
	}
	unix.CloseOnExec(a.FD)
	return a.FD, true
}

// without returns a copy of env that lacks the named variable.
func without(env []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, name+"=") })
}
