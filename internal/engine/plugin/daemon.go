package plugin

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

// This file notices that Docker is missing without the engine, whose build takes minutes. It looks where the engine does
// (engines/docker/connect.go), and leaves every doubtful case to it.

// daemonSockets returns all sockets that the Docker engine would try, or nil if only the engine can tell. source precedes a
// socket in messages.
func daemonSockets() (source string, paths []string) {
	for _, variable := range []string{"DOCKER_HOST", "CONTAINER_HOST"} {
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
	rootless := os.Getenv("XDG_RUNTIME_DIR")
	if rootless == "" {
		return "", []string{"/var/run/docker.sock", "/run/podman/podman.sock"}
	}
	return "", []string{"/var/run/docker.sock", rootless + "/docker.sock", "/run/podman/podman.sock", rootless + "/podman/podman.sock"}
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
	var tried []string
	cause := "" // the first failure at a socket that exists
	for _, path := range paths {
		line := source + "unix://" + path + ": "
		switch conn, err := net.Dial("unix", path); {
		case err == nil:
			conn.Close()
			return nil
		case errors.Is(err, syscall.ENOENT):
			line += "there is no such socket"
		case errors.Is(err, syscall.ECONNREFUSED):
			line += "the socket is there, but nobody listens"
			cause = cmp.Or(cause, line)
		case errors.Is(err, syscall.EACCES):
			line += "permission denied"
			cause = cmp.Or(cause, line)
		default:
			return nil
		}
		tried = append(tried, line)
	}
	switch len(tried) {
	case 0:
		return nil
	case 1:
		return &Problem{Code: diagnostics.EngineUnavailable, Text: tried[0]}
	}
	return &Problem{Code: diagnostics.EngineUnavailable, Text: cmp.Or(cause, "neither Docker nor Podman answers"), Details: tried}
}
