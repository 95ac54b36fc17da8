package diagnostics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
)

// pids yields the processes that may be seen until ctx ends, this one first:
// what it did itself is the likeliest, and should be found even on a machine
// with too many processes to look at in time.
func pids(ctx context.Context) iter.Seq[int] {
	return func(yield func(int) bool) {
		self := os.Getpid()
		if !yield(self) {
			return
		}
		all, _ := host.PIDs()
		for _, pid := range all {
			if pid != self && (ctx.Err() != nil || !yield(pid)) {
				return
			}
		}
	}
}

// Sockets.

// holders finds the processes whose sockets keep address from being bound:
// those on the address itself and those on the wildcard address.
func holders(ctx context.Context, network, address string) ([]Holder, error) {
	ip, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	var found []host.Socket
	for _, table := range []string{network, network + "6"} {
		for s, err := range host.Sockets(os.Getpid(), table) {
			if errors.Is(err, fs.ErrNotExist) {
				break // no IPv6
			}
			if err != nil {
				return nil, err
			}
			own := s.Local.Addr().Unmap()
			if s.Local.Port() == port && (!ip.IsValid() || ip.IsUnspecified() || own.IsUnspecified() || own == ip) {
				found = append(found, s)
			}
		}
	}
	// A listener is reason enough. Connections count only without one: they
	// may be its own, accepted on the same port.
	bound := func(s host.Socket) bool { return s.State == "LISTEN" || network == "udp" }
	if slices.ContainsFunc(found, bound) {
		found = slices.DeleteFunc(found, func(s host.Socket) bool { return !bound(s) })
	}
	if len(found) == 0 {
		return nil, errors.New("nothing is listening there now: the socket is already closed, or bound without listening")
	}
	return holdersOf(ctx, found[:min(len(found), 8)])
}

// holdersOf finds the processes that have sockets open.
func holdersOf(ctx context.Context, found []host.Socket) (hs []Holder, err error) {
	seen := make([]bool, len(found))
	held := slices.ContainsFunc(found, func(s host.Socket) bool { return s.Inode != 0 })
	for pid := range pids(ctx) {
		if !held {
			break
		}
		open, _ := host.OpenSockets(pid) // nil of another user's, and of one that is gone
		for i, s := range found {
			if !slices.Contains(open, s.Inode) {
				continue
			}
			seen[i] = true
			h := Holder{
				PID: pid, Command: command(pid, s.UID), Started: started(pid), UID: s.UID,
				Local: s.Local.String(), State: s.State, Self: pid == os.Getpid(),
			}
			if h.Run = run(pid); h.Run != "" && !h.Self && RunState != nil {
				known, ended := RunState(h.Run)
				h.Ended, h.Lost = ended, !known
			}
			hs = append(hs, h)
		}
	}
	for i, s := range found {
		// One of this user's would have been seen, if it were still there.
		if !seen[i] && (s.UID != os.Getuid() || s.State == "TIME_WAIT") {
			hs = append(hs, Holder{UID: s.UID, Local: s.Local.String(), State: s.State})
		}
	}
	if len(hs) == 0 && ctx.Err() == nil {
		return nil, errors.New("the owning process could not be found: it has since closed the socket, or cannot be inspected")
	}
	return hs, ctx.Err()
}

// splitAddress takes apart host:port. A host that is not an address, a name or
// nothing, stands for every one.
func splitAddress(address string) (netip.Addr, uint16, error) {
	i := strings.LastIndexByte(address, ':')
	if i < 0 {
		return netip.Addr{}, 0, fmt.Errorf("address %q has no port", address)
	}
	port, err := strconv.ParseUint(address[i+1:], 10, 16)
	if err != nil {
		return netip.Addr{}, 0, fmt.Errorf("address %q has no numeric port", address)
	}
	ip, _ := netip.ParseAddr(strings.Trim(address[:i], "[]"))
	return ip.Unmap(), uint16(port), nil
}

// Processes.

// run is the id of the run of distributed tests that a process comes from.
func run(pid int) string {
	id, _ := host.Variable(pid, EnvRun)
	run, _, _ := strings.Cut(id, "/")
	return run
}

// command is the command line of a process, see CommandLine, or its name in
// brackets if it has none, or is another user's: it is not ours to tell what that
// one does.
func command(pid, uid int) string {
	if uid == os.Geteuid() {
		if cmd := CommandLine(host.Arguments(pid)); cmd != "" {
			return cmd
		}
	}
	p, _ := host.Stat(pid)
	return "[" + p.Comm + "]"
}

func started(pid int) time.Time {
	p, _ := host.Stat(pid)
	boot, ok := host.Field("/proc/stat", "btime")
	if p.Start == 0 || !ok {
		return time.Time{}
	}
	return time.Unix(int64(boot), 0).Add(p.Start)
}

var processStates = map[string]string{
	"R": "running", "S": "sleeping", "D": "waiting for a device", "T": "stopped", "t": "stopped by a debugger",
	"Z": "exited, not reaped", "X": "ended", "I": "idle",
}

func inspectProcess(pid int) (*Process, error) {
	p, ok := host.Stat(pid)
	if !ok {
		return nil, errors.New("it is gone")
	}
	state := p.State
	if word := processStates[state]; word != "" {
		state = word
	}
	return &Process{
		PID: pid, State: state, Stopped: p.State == "T" || p.State == "t",
		Threads: p.Threads, CPU: p.CPU, WaitsIn: strings.Join(waitChannels(pid), ", "),
	}, nil
}

// waitChannels returns the kernel functions in which the threads of a process sleep. They tell a program that
// waits for a lock or a disk from one that waits for the network, even if it logs nothing.
func waitChannels(pid int) []string {
	var names []string
	for _, tid := range procfs.Threads(pid) {
		if name, _ := host.Read(procfs.ThreadFile(pid, tid, "wchan")); name != "" && name != "0" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func loadAverage() (string, error) {
	load, err := load()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("load average %.2f on %d processors", load, runtime.NumCPU()), nil
}

// load is how many threads have wanted to run in the last minute.
func load() (float64, error) {
	text, err := host.Read("/proc/loadavg")
	if err != nil {
		return 0, err
	}
	load, _, _ := strings.Cut(text, " ")
	return strconv.ParseFloat(load, 64)
}

// Limits.

// descriptors names the kinds of what this process has open, most first. It
// only reads links, which takes no descriptor.
func descriptors(ctx context.Context) ([]string, error) {
	kinds := make(map[string]int)
	for _, fd := range openDescriptors(ctx) {
		link, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", fd))
		if err != nil {
			continue
		}
		kind, _, isKind := strings.Cut(link, ":")
		switch {
		case strings.HasPrefix(link, "/dev/"):
			kind = link
		case !isKind || strings.HasPrefix(link, "/"):
			kind = "file"
		case kind == "anon_inode":
			kind = strings.Trim(strings.TrimPrefix(link, "anon_inode:"), "[]")
		}
		kinds[kind]++
	}
	names := make([]string, 0, len(kinds))
	for kind := range kinds {
		names = append(names, kind)
	}
	slices.SortFunc(names, func(a, b string) int {
		if d := kinds[b] - kinds[a]; d != 0 {
			return d
		}
		return strings.Compare(a, b)
	})
	for i, kind := range names {
		names[i] = fmt.Sprintf("%d × %s", kinds[kind], kind)
	}
	if len(names) > 6 {
		names = append(names[:6], "…")
	}
	return names, nil
}

func systemFileLimits(context.Context) ([]Limit, error) {
	text, err := host.Read("/proc/sys/fs/file-nr")
	if err != nil {
		return nil, err
	}
	fields := strings.Fields(text) // allocated, free, maximum
	if len(fields) != 3 {
		return nil, fmt.Errorf("file-nr reads %q", text)
	}
	used, _ := strconv.ParseUint(fields[0], 10, 64)
	most, _ := strconv.ParseUint(fields[2], 10, 64)
	return []Limit{{Name: "system files", Of: "the system", Max: most, Used: used}}, nil
}

func processLimits(ctx context.Context) ([]Limit, error) {
	ls := tightest("pids.max", "", host.Groups("pids"))
	if uid, most := os.Getuid(), host.Rlimit(unix.RLIMIT_NPROC); most != unix.RLIM_INFINITY && (uid != 0 || !isRoot()) {
		ls = append(ls, Limit{Name: "RLIMIT_NPROC", Of: fmt.Sprintf("uid %d", uid), Max: most, Used: threadsOf(ctx, uid)})
	}
	if most, ok := host.Number("/proc/sys/kernel/threads-max"); ok {
		if text, err := host.Read("/proc/loadavg"); err == nil {
			if f := strings.Fields(text); len(f) > 3 { // "0.10 0.20 0.30 running/all last"
				_, all, _ := strings.Cut(f[3], "/")
				if used, err := strconv.ParseUint(all, 10, 64); err == nil {
					ls = append(ls, Limit{Name: "threads-max", Of: "the system", Max: most, Used: used})
				}
			}
		}
	}
	return ls, nil
}

// isRoot reports whether user 0 of this process is that of the machine, for whom the kernel
// does not limit processes, and not one of a user namespace, as in a rootless container.
func isRoot() bool {
	text, err := host.Read("/proc/self/uid_map")
	f := strings.Fields(text) // first here, first outside, how many
	return err != nil || len(f) >= 3 && f[0] == "0" && f[1] == "0"
}

// threadsOf counts the threads of a user, as RLIMIT_NPROC does.
func threadsOf(ctx context.Context, uid int) (n uint64) {
	for pid := range pids(ctx) {
		status := fmt.Sprintf("/proc/%d/status", pid)
		if owner, ok := host.Field(status, "Uid:"); ok && owner == uint64(uid) {
			threads, _ := host.Field(status, "Threads:")
			n += threads
		}
	}
	return n
}

func memoryLimits(context.Context) ([]Limit, error) {
	ls := tightest("cgroup memory", "B", host.Groups("memory"))
	if total, free, ok := host.Memory(); ok {
		ls = append(ls, Limit{Name: "memory", Of: "the machine", Max: total, Used: total - min(total, free), Unit: "B"})
	}
	if most := host.Rlimit(unix.RLIMIT_AS); most != unix.RLIM_INFINITY {
		if text, err := host.Read("/proc/self/statm"); err == nil {
			pages, _, _ := strings.Cut(text, " ")
			n, _ := strconv.ParseUint(pages, 10, 64)
			ls = append(ls, Limit{Name: "RLIMIT_AS", Of: "this process", Max: most, Used: n * uint64(os.Getpagesize()), Unit: "B"})
		}
	}
	return ls, nil
}

// tightest returns the limit that leaves least, as name. A limit of a group above counts
// just as well as one's own.
func tightest(name, unit string, groups []host.Group) []Limit {
	if len(groups) == 0 {
		return nil
	}
	g := slices.MinFunc(groups, func(a, b host.Group) int { return cmp.Compare(a.Left(), b.Left()) })
	return []Limit{{Name: name, Of: "control group " + g.Name, Max: g.Max, Used: g.Used, Unit: unit}}
}

// mountOf finds the file system that a path is on.
func mountOf(name string) (mount, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(name, &st); err != nil {
		return mount{}, &fs.PathError{Op: "statfs", Path: name, Err: err}
	}
	m := mount{
		readOnly: st.Flags&unix.ST_RDONLY != 0,
		noExec:   st.Flags&unix.ST_NOEXEC != 0,
		free:     st.Bavail * uint64(st.Bsize),
		size:     st.Blocks * uint64(st.Bsize),
		inodes:   st.Files,
		noInodes: st.Files > 0 && st.Ffree == 0,
	}
	real, err := filepath.EvalSymlinks(name)
	if err != nil {
		real = name
	}
	real, err = filepath.Abs(real)
	if err != nil {
		return m, err
	}
	mounts, err := host.Mounts()
	if err != nil {
		return m, nil
	}
	// The longest mount point above it; of several on the same point, the
	// last one covers the others.
	for _, l := range mounts {
		inside := l.Point == "/" || real == l.Point || strings.HasPrefix(real, l.Point+"/")
		if inside && len(l.Point) >= len(m.point) {
			m.point, m.fs = l.Point, l.FS
		}
	}
	return m, nil
}
