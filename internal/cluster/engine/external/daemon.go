package external

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/distkit/dist/runtime/diagnostics"
)

// This file notices that Docker is missing without the engine, whose build takes minutes. It leaves every doubtful case to
// the engine, which shares the exported names, so that both look in the same places and report the same problem.

// DaemonVariables are the environment variables that can name the daemon, in the order of precedence.
var DaemonVariables = []string{"DOCKER_HOST", "CONTAINER_HOST"}

// StandardSockets returns the paths at which Docker and Podman listen by default, in the order of precedence.
func StandardSockets() []string {
	rootless := os.Getenv("XDG_RUNTIME_DIR")
	if rootless == "" {
		return []string{"/var/run/docker.sock", "/run/podman/podman.sock"}
	}
	return []string{"/var/run/docker.sock", rootless + "/docker.sock", "/run/podman/podman.sock", rootless + "/podman/podman.sock"}
}

const noSocket = "there is no such socket"

// ProbeSocket says why no daemon can answer at a Unix socket, or returns "" if one may.
func ProbeSocket(path string) (reason string) {
	switch conn, err := net.Dial("unix", path); {
	case err == nil:
		conn.Close()
	case errors.Is(err, syscall.ENOENT):
		return noSocket
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the socket is there, but nobody listens"
	case errors.Is(err, syscall.EACCES):
		return "permission denied"
	}
	return ""
}

// DialFailures collects the addresses at which no daemon has answered. The zero value is empty.
type DialFailures struct {
	lines []string
	cause string // the first failure at a socket that exists
}

// Add records why no daemon has answered at an address.
func (f *DialFailures) Add(address, reason string) {
	line := address + ": " + reason
	f.lines = append(f.lines, line)
	if reason != noSocket {
		f.cause = cmp.Or(f.cause, line)
	}
}

// Problem reports that the engine is unavailable, and what was tried.
func (f *DialFailures) Problem() *Problem {
	if len(f.lines) == 1 {
		return &Problem{Code: diagnostics.EngineUnavailable, Text: f.lines[0]}
	}
	return &Problem{Code: diagnostics.EngineUnavailable, Text: cmp.Or(f.cause, "neither Docker nor Podman answers"), Details: f.lines}
}

// daemonSockets returns all sockets that the Docker engine would try, or nil if only the engine can tell. source precedes a
// socket in messages.
func daemonSockets() (source string, paths []string) {
	for _, variable := range DaemonVariables {
		host := strings.TrimSpace(os.Getenv(variable))
		if host == "" {
			continue
		}
		if path, ok := strings.CutPrefix(host, "unix://"); ok && filepath.IsAbs(path) {
			return variable + "=", []string{path}
		}
		return "", nil
	}
	if !usesDefaultContext() {
		return "", nil
	}
	return "", StandardSockets()
}

// usesDefaultContext reports whether it is certain that the user has selected no other Docker context.
func usesDefaultContext() bool {
	if name := os.Getenv("DOCKER_CONTEXT"); name != "" {
		return name == "default"
	}
	dir := os.Getenv("DOCKER_CONFIG")
	if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return false
		}
		dir = filepath.Join(home, ".docker")
	}
	text, err := os.ReadFile(filepath.Join(dir, "config.json"))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	var settings struct{ CurrentContext string }
	return json.Unmarshal(text, &settings) == nil && cmp.Or(settings.CurrentContext, "default") == "default"
}

// missingDaemon returns the problem that the engine would report for the result of daemonSockets, or nil if a daemon may answer.
func missingDaemon(source string, paths []string) *Problem {
	if len(paths) == 0 {
		return nil
	}
	var failures DialFailures
	for _, path := range paths {
		reason := ProbeSocket(path)
		if reason == "" {
			return nil
		}
		failures.Add(source+"unix://"+path, reason)
	}
	return failures.Problem()
}
