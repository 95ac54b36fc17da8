package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// goLocations are the keys of go env that only say where something is kept, or is downloaded from.
var goLocations = []string{
	"GOAUTH", "GOBIN", "GOCACHE", "GOCACHEPROG", "GOENV", "GOGCCFLAGS", "GOMOD", "GOMODCACHE", "GOPATH",
	"GOPROXY", "GOSUMDB", "GOTELEMETRY", "GOTELEMETRYDIR", "GOTMPDIR",
}

// machineFiles identify the machine, and say whether tests can have user namespaces and ptrace, or are skipped.
var machineFiles = []string{
	"/etc/machine-id",
	"/proc/sys/kernel/apparmor_restrict_unprivileged_userns",
	"/proc/sys/kernel/unprivileged_userns_clone",
	"/proc/sys/kernel/yama/ptrace_scope",
	"/proc/sys/user/max_user_namespaces",
}

// describeMachine returns what any verdict may depend on besides the checkout: the host, its kernel, the user, what they may do, and Go.
func describeMachine() (string, error) {
	var goEnv map[string]string
	out, err := output("go", "env", "-json")
	if err == nil {
		err = json.Unmarshal(out, &goEnv)
	}
	if err != nil {
		return "", fmt.Errorf("read the settings of Go: %w", err)
	}
	for _, key := range goLocations {
		delete(goEnv, key)
	}
	if work := goEnv["GOWORK"]; sameFile(work, "go.work") {
		goEnv["GOWORK"] = "go.work"
	}
	var system unix.Utsname
	if err := unix.Uname(&system); err != nil {
		return "", fmt.Errorf("read the version of the kernel: %w", err)
	}
	facts := []any{goEnv, unix.ByteSliceToString(system.Release[:]), os.Geteuid(), os.Getegid(), unix.Access("/dev/fuse", unix.W_OK)}
	for _, file := range machineFiles {
		text, _ := os.ReadFile(file) // to lack one is a fact too
		facts = append(facts, string(text))
	}
	return fmt.Sprintln(facts...), nil
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// describeProgram returns a text that changes when a program is installed, replaced or removed, and is empty
// while it is missing. name is a command in PATH, or an absolute pattern for [filepath.Glob].
func describeProgram(name string) string {
	var files []string
	if filepath.IsAbs(name) {
		files, _ = filepath.Glob(name)
	} else if file, err := exec.LookPath(name); err == nil {
		files = []string{file}
	}
	var text strings.Builder
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // not its path: PATH may reach one file by several
			fmt.Fprintln(&text, info.Size(), info.ModTime().UnixNano())
		}
	}
	return text.String()
}

// missingPackages returns the Debian packages of the steps' tools of which a program is missing.
func (t *table) missingPackages(steps []*step) (packages []string) {
	for _, s := range steps {
		for _, name := range s.tools {
			tool := t.Tools[name]
			if slices.ContainsFunc(tool.Programs, func(program string) bool { return describeProgram(program) == "" }) {
				packages = append(packages, tool.Debian...)
			}
		}
	}
	slices.Sort(packages)
	return slices.Compact(packages)
}
