package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// unchangedLines measure distkit simulate, on a module that does not use dist. All times include the go command's, with a warm cache.
var unchangedLines = []line{{
	name:  "unchanged_seed",
	doc:   "CPU time of distkit simulate -seed=1, for 50 tests that each start an HTTP server, make 100 requests and sleep for 200 ms; it runs them alone, and then together",
	floor: "go test",
	measure: inUnchanged(func(u *unchanged) sample {
		return sample{ours: u.run("distkit", "simulate", "-seed=1", "./small").cpu, floor: u.run("go", "test", "-count=1", "./small").cpu}
	}),
	rounds: 3,
}, {
	name:  "unchanged_race",
	doc:   "the same with -race (goal: ratio ≤ 1.5)",
	floor: "go test -race",
	measure: inUnchanged(func(u *unchanged) sample {
		u.run("distkit", "simulate", "-race", "-run=Empty", "./small")
		u.run("go", "test", "-race", "-run=Empty", "./small")
		return sample{ours: u.run("distkit", "simulate", "-race", "-seed=1", "./small").cpu, floor: u.run("go", "test", "-race", "-count=1", "./small").cpu}
	}),
	rounds: 3,
}, {
	name:  "unchanged_seeds",
	doc:   "wall time of distkit simulate -real=false for those tests, with the default seeds",
	floor: "go test",
	measure: inUnchanged(func(u *unchanged) sample {
		return sample{ours: u.run("distkit", "simulate", "-real=false", "./small").wall, floor: u.run("go", "test", "-count=1", "./small").wall}
	}),
	rounds: 3,
}, {
	name:  "unchanged_edit",
	doc:   "wall time of distkit simulate for an empty test of that package, after an edit",
	floor: "go test",
	measure: inUnchanged(func(u *unchanged) sample {
		u.write("small/edited.go", fmt.Sprintf("package p\n\nconst Edited = %d\n", time.Now().UnixNano()))
		return sample{ours: u.run("distkit", "simulate", "-run=Empty", "./small").wall, floor: u.run("go", "test", "-run=Empty", "./small").wall}
	}),
	rounds: 9,
}, {
	name:  "unchanged_size",
	doc:   "CPU time of distkit simulate -seed=1 for 500 such tests",
	floor: "for 50",
	measure: inUnchanged(func(u *unchanged) sample {
		u.run("distkit", "simulate", "-run=Empty", "./large")
		return sample{ours: u.run("distkit", "simulate", "-seed=1", "./large").cpu, floor: u.run("distkit", "simulate", "-seed=1", "./small").cpu}
	}),
	rounds: 3,
}}

const unchangedTests = `package p

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"
)

func TestEmpty(t *testing.T) {}

func serve(t *testing.T) {
	var mu sync.Mutex
	served := 0
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		served++
		io.WriteString(w, "ok")
	}))
	defer s.Close()
	for range 100 {
		reply, err := s.Client().Get(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		io.Copy(io.Discard, reply.Body)
		reply.Body.Close()
	}
	time.Sleep(200 * time.Millisecond)
}
`

// An unchanged is a generated module that does not use dist. After the first error, its methods do nothing.
type unchanged struct {
	ctx context.Context
	dir string
	err error
}

// inModule builds distkit for a measurement, and gives it a module without packages.
func inModule(measure func(*unchanged) sample) func(context.Context, *place, int) (sample, error) {
	return func(ctx context.Context, _ *place, _ int) (sample, error) {
		dir, err := os.MkdirTemp("", "dist-bench-")
		if err != nil {
			return sample{}, err
		}
		defer os.RemoveAll(dir)
		u := &unchanged{ctx: ctx, dir: dir}
		_, u.err = combinedOutput(command(ctx, "go", "build", "-o", dir, "github.com/distkit/dist/cmd/distkit"))
		u.write("go.mod", "module example.com/unchanged\n\ngo 1.25\n")
		s := measure(u)
		return s, u.err
	}
}

// inUnchanged writes the packages of unchangedTests and warms the caches for a measurement.
func inUnchanged(measure func(*unchanged) sample) func(context.Context, *place, int) (sample, error) {
	return inModule(func(u *unchanged) sample {
		for pkg, n := range map[string]int{"small": 50, "large": 500} {
			text := unchangedTests
			for i := range n {
				text += fmt.Sprintf("\nfunc TestServer%d(t *testing.T) { serve(t) }\n", i)
			}
			u.write(pkg+"/p_test.go", text)
		}
		u.run("distkit", "simulate", "-run=Empty", "./small")
		u.run("go", "test", "-run=Empty", "./small")
		return measure(u)
	})
}

func (u *unchanged) write(name, text string) {
	if name = filepath.Join(u.dir, name); u.err == nil {
		u.err = errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
	}
}

// A cost describes one run of a command.
type cost struct {
	cpu, wall float64 // in nanoseconds
	output    string
}

func (u *unchanged) run(program string, args ...string) cost {
	return u.runWithStatus(0, program, args...)
}

// runWithStatus runs a command in the module. Any other exit status is an error.
func (u *unchanged) runWithStatus(status int, program string, args ...string) cost {
	if u.err != nil {
		return cost{}
	}
	if program == "distkit" {
		program = filepath.Join(u.dir, program)
	}
	cmd := command(u.ctx, program, args...)
	cmd.Dir, cmd.Env = u.dir, append(os.Environ(), "GOWORK=off")
	began := time.Now()
	out, err := cmd.CombinedOutput()
	switch {
	case cmd.ProcessState == nil, u.ctx.Err() != nil:
		u.err = fmt.Errorf("%v: %w", cmd, errors.Join(err, u.ctx.Err()))
	case cmd.ProcessState.ExitCode() != status:
		u.err = fmt.Errorf("%v: %v, want exit status %d\n%s", cmd, cmd.ProcessState, status, out)
	default:
		return cost{cpu: float64(processCPU(cmd)), wall: float64(time.Since(began)), output: string(out)}
	}
	return cost{}
}
