package inputs

import (
	"bytes"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"

	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/testflag"
)

// The journal is one file to which all nodes of a test binary append a line before they use an input, so a killed node loses
// nothing. A node whose inputs are unknown removes the file, which also works on a full disk.

// envJournal names the journal. It stays in a node's environment, which the verifiers of its crash states get.
const envJournal = "_DIST_INPUTS"

var journal struct {
	path string // "" if the go command is not going to cache the result

	mu        sync.Mutex
	collected int64 // bytes
}

// Begin creates the journal in the test process, before any node starts. The go command removes it with its work directory.
func Begin() {
	os.Unsetenv(envJournal) // of a node that runs these tests
	log := testflag.Value("testlogfile")
	if log == "" {
		return
	}
	journal.path = log + ".nodes"
	if f, err := os.OpenFile(journal.path, os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
		f.Close()
	}
}

// NodeEnv appends to the environment of a node what [Report] needs.
func NodeEnv(env []string) []string {
	if journal.path == "" {
		return env
	}
	return append(env, envJournal+"="+journal.path)
}

// Collect is [Touch] for what nodes have reported since the last call. As for the test's own reads, the cache ignores files
// outside the module.
func Collect() {
	if journal.path == "" {
		return
	}
	lines, err := readNewLines()
	if err != nil {
		Touch(Unknown)
	}
	for line := range strings.SplitSeq(lines, "\n") {
		switch op, name, _ := strings.Cut(line, " "); op {
		case "":
		case "getenv":
			os.Getenv(name)
		case "stat", "chdir":
			os.Stat(name)
		case "open":
			os.ReadDir(name) // counts as an open, but neither waits for a FIFO nor drops this process's locks on a file
		default:
			Touch(Unknown)
		}
	}
}

func readNewLines() (string, error) {
	journal.mu.Lock()
	defer journal.mu.Unlock()
	f, err := os.Open(journal.path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.NewSectionReader(f, journal.collected, math.MaxInt64-journal.collected))
	data = data[:bytes.LastIndexByte(data, '\n')+1] // the rest is still being written
	journal.collected += int64(len(data))
	return string(data), err
}

// Report makes this node write its inputs to the journal from now on, if there is one. m is the argument of dist.Main.
func Report(m any) {
	path := os.Getenv(envJournal)
	if path == "" {
		return
	}
	run, _, _ := strings.Cut(os.Getenv(lineage.Env), "/")
	r := &reporter{runDir: "/" + nodefiles.RunPrefix + run + "/", seen: make(map[[2]string]bool)}
	var err error
	if r.journal, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0); err != nil || !observe(m, r.record) {
		os.Remove(path)
	}
}

// maxSeen bounds the memory with which a reporter avoids duplicates, in lines.
const maxSeen = 1 << 14

type reporter struct {
	journal *os.File
	runDir  string // a part of every path in the directories of nodes
	seen    map[[2]string]bool
}

func (r *reporter) record(op, name string) {
	if op == "open" && isStartingProcess() || !r.write(op, name) {
		os.Remove(r.journal.Name())
	}
}

// write adds an operation to the journal if it has a new input. It returns false if it cannot.
func (r *reporter) write(op, name string) bool {
	if op != "getenv" && !filepath.IsAbs(name) {
		dir, err := syscall.Getwd()
		if err != nil {
			return false
		}
		name = filepath.Join(dir, name)
	}
	key := [2]string{op, name}
	// The go command sets PWD for the tests, but would compare its own.
	if r.seen[key] || name == "PWD" || strings.HasPrefix(name, "/proc/") || strings.Contains(name, r.runDir) {
		return true
	}
	if len(r.seen) == maxSeen {
		clear(r.seen)
	}
	r.seen[key] = true
	_, err := r.journal.WriteString(op + " " + name + "\n")
	return err == nil
}

// isStartingProcess reports whether the current "open" is that of os.StartProcess. What the child reads is unknown.
func isStartingProcess() bool {
	var pcs [12]uintptr
	for _, pc := range pcs[:runtime.Callers(2, pcs[:])] {
		if runtime.FuncForPC(pc-1).Name() == "os.StartProcess" {
			return true
		}
	}
	return false
}
