//go:build linux

package gobuild

import (
	"bufio"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

var allModes = flag.Bool("all-modes", false, "also instrument with -race, -cover, -trimpath, failpoints and cgo")

// counting are the files of a program that counts in a dependency, which is older than generics.
func counting() map[string]string {
	return map[string]string{
		"go.mod": goMod + "\nrequire example.com/counter v1.0.0\n\nreplace example.com/counter => ./third\n",
		"main.go": `package main

import (
	"example.com/counter"
	"example.com/kv/plain"
)

func send[T any](c chan T, v T) { c <- v }

func main() {
	// gofail: var atStart struct{}
	c := make(chan int32, 1)
	for i := 0; ; <-c {
		send(c, counter.Next())
		if i++; i == 100 {
			println(plain.Name)
		}
	}
}
`,
		"plain/plain.go": "package plain\n\nvar Name = \"counting\"\n",
		"third/go.mod":   "module example.com/counter\n\ngo 1.12\n",
		"third/counter.go": `package counter

import "sync/atomic"

var n int32

func Next() int32 {
	atomic.StoreInt32(&n, atomic.LoadInt32(&n)+1)
	return 0
}
`,
	}
}

// parkAt starts a program, and returns the goroutine that is parked at a site.
func parkAt(t *testing.T, x *Executable, site string) string {
	t.Helper()
	board, err := preempt.NewBoard(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	defer board.Close()
	variable, err := board.Begin(x.Path)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(x.Path)
	cmd.Env = append(os.Environ(), variable, "GOCOVERDIR="+t.TempDir())
	stderr, _ := cmd.StderrPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	// The board counts the first arrivals at each site, and a goroutine that ends such a count could take the
	// only spot. The program prints its line when all counts are over.
	bufio.NewReader(stderr).ReadString('\n')
	parked, err := board.Park(t.Context(), preempt.Request{ID: 1, Sites: []string{site}, Window: time.Minute, Limit: 1})
	if err != nil || len(parked) != 1 || parked[0].Name != site {
		t.Fatalf("parked at %s: %v, %v", site, parked, err)
	}
	return parked[0].String()
}

func TestInstrument(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	for _, mode := range []string{"plain", "vendor", "-race", "-cover -covermode=atomic -coverpkg=example.com/...", "-coverpkg=all", "-trimpath", "-gcflags=all=-N", "failpoints", "cgo"} {
		if !*allModes && mode != "plain" && mode != "vendor" {
			continue
		}
		t.Run(mode, func(t *testing.T) {
			files := counting()
			if mode == "cgo" {
				files["main.go"] = strings.Replace(files["main.go"], "main\n\n", "main\nimport \"C\"\n", 1)
				files["main.go"] = strings.Replace(files["main.go"], "counter.Next()", "int32(C.int(counter.Next()))", 1)
			}
			o := Options{Dir: buildtest.Module(t, files)}
			if mode[0] == '-' {
				o.Flags.Args = strings.Fields(mode)
			}
			if mode == "vendor" {
				if out, err := exec.Command("go", "-C", o.Dir, "mod", "vendor").CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			}
			before := contents(t, o.Dir)
			x := mustBuild(t, &config.Program{Name: "kv", Package: ".", Instrument: []string{".", "example.com/counter"}, Failpoints: mode == "failpoints"}, o)
			if diff := cmp.Diff(before, contents(t, o.Dir)); diff != "" {
				t.Errorf("the module has changed (-before +after):\n%s", diff)
			}
			for site, want := range map[string]string{
				"example.com/counter.Next: after atomic.LoadInt32(&n)": `^counter.go:8, .*\n  8 \| atomic.StoreInt32\(&n, atomic.LoadInt32\(&n\)\+1\)\n  example.com/counter.Next\n.*/counter.go:8\n  main.main\n.*/main.go:14\n`,
				"main.send: before c <- v":                             `^main.go:8, .*\n  8 \| func send.*\n  main.send\[...\]\n.*/main.go:8\n`,
			} {
				if got := parkAt(t, x, site); !regexp.MustCompile(want).MatchString(got) {
					t.Errorf("parked\n%s\nwant %s", got, want)
				}
			}
			if sites, _ := preempt.Sites(x.Path); slices.ContainsFunc(sites, func(s preempt.Site) bool { return strings.Contains(s.Name, "cover") }) {
				t.Errorf("the counters of coverage have sites: %v", sites)
			}
		})
	}
	for pattern, want := range map[string]string{
		"./plian/...": `did you mean "./plain/..."?`, "plain": `did you mean "./plain"?`, "example.com/conter": `did you mean "example.com/counter"?`,
		"sync": `"sync" matches no package`, "./plain": `"./plain" matches no code with locks`,
	} {
		_, err := Build(t.Context(), &config.Program{Name: "kv", Package: ".", Instrument: []string{".", pattern}}, Options{Dir: buildtest.Module(t, counting())})
		buildtest.WantError(t, err, diagnostics.ProgramInstrument, want)
	}

	t.Run("with the user's flags", func(t *testing.T) {
		files := counting()
		files["tool"] = `for arg; do shift; case $arg in */main.go) arg=${0%/*}/testdata/main.txt;; esac; set -- "$@" "$arg"; done; exec "$@"`
		files["testdata/main.txt"] = strings.ReplaceAll(files["main.go"], "send", "rewritten")
		p, o := &config.Program{Name: "kv", Package: ".", Instrument: []string{".", "example.com/counter"}}, Options{Dir: buildtest.Module(t, files)}
		o.Flags.Args = []string{"-toolexec=sh '" + o.Dir + "/tool'"}
		parkAt(t, mustBuild(t, p, o), "main.rewritten: before c <- v")

		for flag, want := range map[string]string{"-gcflags=./third=-d=nonsense": "nonsense", "-linkshared": "nor -linkshared"} {
			o.Flags.Args = []string{flag}
			_, err := Build(t.Context(), p, o)
			buildtest.WantError(t, err, diagnostics.ProgramBuild, want)
		}
	})
}
