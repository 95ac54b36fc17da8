package profile

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	goruntime "runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	"github.com/distkit/dist/internal/sys/testflag"
)

// profileFlags are go test's, each with what it asks for. Nodes do as the test
// process does: they have the same flags.
var profileFlags = []string{"cpuprofile", "memprofile", "blockprofile", "mutexprofile", "trace"}

// Requested reports whether go test was asked for profiles.
func Requested() bool {
	for _, name := range profileFlags {
		if testflag.Value(name) != "" {
			return true
		}
	}
	return false
}

// A Profiler is what a node records during a lease.
type Profiler struct {
	id    nodeproto.Identity
	cpu   *bytes.Buffer // nil if it is not recorded
	trace *os.File
}

// SetRates is called when a node's life begins, as package testing does
// before the tests.
func SetRates() {
	rate := func(profile, flag string, byDefault int) int {
		if testflag.Value(profile) == "" {
			return 0
		}
		if n, err := strconv.Atoi(testflag.Value(flag)); err == nil {
			return n
		}
		return byDefault
	}
	if n := rate("memprofile", "memprofilerate", 0); n > 0 {
		goruntime.MemProfileRate = n
	}
	if n := rate("blockprofile", "blockprofilerate", 1); n > 0 {
		goruntime.SetBlockProfileRate(n)
	}
	if n := rate("mutexprofile", "mutexprofilefraction", 1); n > 0 {
		goruntime.SetMutexProfileFraction(n)
	}
}

// Start begins to record what takes time. Whatever fails is told in the
// node's log: no test is to fail for it.
func Start(id nodeproto.Identity) *Profiler {
	if !Requested() {
		return nil
	}
	p := &Profiler{id: id}
	if p.file("cpuprofile") != "" {
		p.cpu = new(bytes.Buffer)
		if err := pprof.StartCPUProfile(p.cpu); err != nil {
			p.cpu = nil
			p.failed("cpuprofile", err)
		}
	}
	if file := p.file("trace"); file != "" {
		f, err := os.Create(file)
		if err == nil {
			err = trace.Start(f)
		}
		if err != nil {
			p.failed("trace", err)
		} else {
			p.trace = f
		}
	}
	return p
}

// Stop ends what is being recorded. A nil Profiler has nothing.
func (p *Profiler) Stop() {
	if p == nil {
		return
	}
	if p.cpu != nil {
		pprof.StopCPUProfile()
	}
	if p.trace != nil {
		trace.Stop()
		if err := p.trace.Close(); err != nil {
			p.failed("trace", err)
		}
	}
}

// Finish writes what has been recorded.
func (p *Profiler) Finish() {
	p.Stop()
	if p == nil {
		return
	}
	if p.cpu != nil {
		p.write("cpuprofile", func(w io.Writer) error { _, err := p.cpu.WriteTo(w); return err })
	}
	for name, profile := range map[string]string{"memprofile": "allocs", "blockprofile": "block", "mutexprofile": "mutex"} {
		if p.file(name) == "" {
			continue
		}
		if name == "memprofile" {
			goruntime.GC() // statistics are of the last one
		}
		p.write(name, func(w io.Writer) error { return pprof.Lookup(profile).WriteTo(w, 0) })
	}
}

func (p *Profiler) write(name string, to func(io.Writer) error) {
	f, err := os.Create(p.file(name))
	if err == nil {
		err = to(f)
		if closed := f.Close(); err == nil {
			err = closed
		}
	}
	if err != nil {
		p.failed(name, err)
	}
}

func (p *Profiler) failed(name string, err error) {
	fmt.Fprintf(os.Stderr, "dist: -%s of %s is not recorded: %v\n", name, p.id.Name, err)
}

// file is where the node's part of a flag's file goes; "" if the flag is not given.
func (p *Profiler) file(name string) string {
	file := testflag.Value(name)
	if file == "" {
		return ""
	}
	return profileFile(file, testflag.Value("outputdir"), p.id)
}

// profileFile is beside the file of the test process: cpu.TestLeader.node-1.out
// beside cpu.out. A node's second process in a test is node-1-2.
func profileFile(file, outputDir string, id nodeproto.Identity) string {
	if outputDir != "" && !filepath.IsAbs(file) {
		file = filepath.Join(outputDir, file)
	}
	node := id.Name
	if id.Incarnation > 0 {
		node += "-" + strconv.Itoa(id.Incarnation+1)
	}
	ext := filepath.Ext(file)
	return strings.TrimSuffix(file, ext) + "." + pathless(id.Test) + "." + node + ext
}

// pathless is a test's name as a part of a file's name.
func pathless(test string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(`/\:*?"<>| `, r) {
			return '_'
		}
		return r
	}, test)
}

// Record makes a profile of this process, for the test side or dist dump, by a
// name of package runtime/pprof, or "cpu" or "trace".
func Record(ctx context.Context, r nodeproto.ProfileRequest) ([]byte, error) {
	var b bytes.Buffer
	wait := func() {
		select {
		case <-time.After(realtime.Local(r.For)):
		case <-ctx.Done():
		}
	}
	switch r.Name {
	case "cpu":
		if err := pprof.StartCPUProfile(&b); err != nil {
			return nil, err
		}
		wait()
		pprof.StopCPUProfile()
		return b.Bytes(), ctx.Err()
	case "trace":
		if err := trace.Start(&b); err != nil {
			return nil, err
		}
		wait()
		trace.Stop()
		return b.Bytes(), ctx.Err()
	case "block":
		// What -blockprofile counts, it counts on.
		if testflag.Value("blockprofile") != "" {
			wait()
		} else if r.For > 0 {
			goruntime.SetBlockProfileRate(1)
			wait()
			goruntime.SetBlockProfileRate(0)
		}
	case "mutex":
		if r.For > 0 {
			before := goruntime.SetMutexProfileFraction(1)
			wait()
			goruntime.SetMutexProfileFraction(before)
		}
	case "heap", "allocs":
		wait()
		goruntime.GC() // statistics are of the last one
	default:
		wait()
	}
	p := pprof.Lookup(r.Name)
	if p == nil {
		var names []string
		for _, p := range pprof.Profiles() {
			names = append(names, p.Name())
		}
		return nil, misuse.Errorf("there is no profile %q; the profiles are cpu, trace, %s", r.Name, strings.Join(names, ", "))
	}
	if err := p.WriteTo(&b, 0); err != nil {
		return nil, err
	}
	return b.Bytes(), ctx.Err()
}
