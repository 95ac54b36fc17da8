package findings

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// A story is a bug of testdata/server. Its edits are pairs of an old and a new text.
type story struct {
	fault, config string
	setup         []string // of the correct server
	bug, wrongFix []string
	symptom       string
	adapted       string // what the replay says after the right fix
	long          bool   // finding the bug takes luck; otherwise every step of the kind causes it
}

const locked = "\tmu.Lock()\n\tdefer mu.Unlock()\n"

var stories = map[string]story{
	"crash": {
		fault: "kill", symptom: "assignment to entry in nil map",
		bug:      []string{"stats = map[string]int{}", "if !restarted { stats = map[string]int{} }"},
		wrongFix: []string{"stats = map[string]int{}", "if !restarted { stats = map[string]int{} } else { clear(stats) }"},
	},
	"storage": {
		fault: "kill-at", symptom: "meta is empty", adapted: "adapted: crashed (1 file operation later|at the 1st operation)", long: true,
		bug: []string{`replace("meta", key)`, `f, _ := os.Create("meta"); f.WriteString(key); f.Close()`},
		// The sync moves the moment at which the file is empty.
		wrongFix: []string{`replace("meta", key)`, `f, _ := os.OpenFile("meta", os.O_RDWR, 0); f.Sync(); f.Truncate(0); f.WriteString(key); f.Close()`},
	},
	"race": {
		fault: "preempt", config: `instrument = ["."]`, symptom: "stale read", adapted: "adapted: preempted in main.get", long: true,
		// With files, the lock is so contended that the race needs no preemption.
		setup: []string{
			"replace(key, value)", "values[key] = value", `replace("meta", key)`, "", "value, _ := os.ReadFile(key)", "value := values[key]",
			"var (", "var (\n\tvalues = map[string]string{}",
		},
		bug: []string{locked + "\tvalue, cached", "\tvalue, cached", "\tif value, cached", locked + "\tif value, cached", "\tcache[key] =", locked + "\tcache[key] ="},
		// The caller holds the lock, but still releases it in between.
		wrongFix: []string{"\t\tfill(", "\t\tmu.Unlock()\n\t\tmu.Lock()\n\t\tfill("},
	},
}

// threeKills has one step more than a shrunk plan may have, and the crash needs only any one of them.
var threeKills = []faultplan.Step{killAt(100 * time.Millisecond), killAt(400 * time.Millisecond), killAt(700 * time.Millisecond)}

func killAt(at time.Duration) faultplan.Step {
	return faultplan.Step{At: faultplan.Duration(at), Kind: fault.Kill, Nodes: []faultplan.Target{"node-1"}, For: faultplan.Duration(100 * time.Millisecond)}
}

func TestStory(t *testing.T) {
	t.Parallel()
	for name, s := range stories {
		t.Run(name, func(t *testing.T) {
			if !*whole {
				testenv.NeedExtended(t) // it builds four servers
				if s.long {
					t.Skip("it searches for minutes: pass -whole")
				}
			}
			s.tell(newProject(t))
		})
	}
}

func (s story) tell(p *project) {
	correct := strings.NewReplacer(s.setup...).Replace(p.read("testdata/server/main.go"))
	buggy, wronglyFixed := strings.NewReplacer(s.bug...).Replace(correct), strings.NewReplacer(s.wrongFix...).Replace(correct)
	// step runs some subtests on a version of the server.
	step := func(what, server, subtests, want string, env ...string) {
		p.Helper()
		p.write("main.go", server)
		out := p.test("^TestServer$/"+subtests, append(env, "FINDINGS_FAULT="+s.fault)...)
		if !regexp.MustCompile("(?s)" + want).MatchString(out) {
			p.Fatalf("%s: the output does not match %s:\n%s", what, want, out)
		}
		p.Logf("%s:\n%s", what, out)
	}
	const plan = "^[0-9a-f]+$"
	all := plan // the short form leaves out the trials of the search
	if *whole {
		all = ""
	}
	red := `the saved plan fails.*` + s.symptom + `.*\nFAIL\n`
	p.write("go.mod", "module example.com/server\n\ngo 1.26\n")
	p.write("distributed.toml", "[program.server]\npackage = \".\"\nargs = ['{{.Listen \"kv\"}}']\nports = [\"kv\"]\n"+s.config)
	p.run("git", "init", "-q")

	found := `found a failure.*` + s.symptom
	if *whole {
		step("found", buggy, "", found, "DIST_EXPLORE=10m", "DIST_EXPLORE_SHRINK=1ns")
	} else {
		// The one trial of a plain go test is enough, whatever it draws. But the time for shrinking would depend on that.
		step("found", buggy, "", found, "DIST_EXPLORE_SHRINK=1ns")
		p.replaceSteps("TestServer", threeKills)
	}
	// DIST_EXPLORE resumes the shrinking. No search follows, because the plan fails.
	step("shrunk", buggy, "", `shrinking.*repeats.*\n +[12] steps?[,:]`, "DIST_EXPLORE=10m")
	p.run("git", "add", "testdata")

	p.editPlans("TestServer", "{", mark)
	step("marked", buggy, all, `is a known failure.*\nPASS\n`)
	step("moved", shifted(buggy), all, `is a known failure.*\nPASS\n`, "DIST_SEED=2")
	step("fixed, and still marked", correct, plan, `no longer fails .*: remove "known".*\nPASS\n`)
	p.editPlans("TestServer", mark, "{")

	step("wrongly fixed", wronglyFixed, "", red)
	step("rightly fixed", correct, all, s.adapted+`.*--- PASS: TestServer `)
	step("put back", shifted(buggy), "", red)
	if status := p.run("git", "status", "--porcelain", "testdata"); !regexp.MustCompile(`^A  \S+\n$`).MatchString(status) {
		p.Errorf("want one plan, as it was committed:\n%s", status)
	}
}

// TestServer runs only as a child of TestStory.
func TestServer(t *testing.T) {
	fault := os.Getenv("FINDINGS_FAULT")
	if fault == "" {
		t.Skip("other tests run this one")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Nodes(1), dist.Program(server))
		w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return client{n}, nil })
		t.Faults(c, explore.Only(fault))
		w.Check()
	})
}

// server is not a constant, because only the project's configuration has that program.
var server = "server"

type client struct{ node *dist.Node }

func (c client) Get(ctx context.Context, request string) (string, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", c.node.Addr("kv"))
	if err != nil {
		return "", err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	fmt.Fprintln(conn, request)
	answer, err := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSpace(answer), err
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := c.Get(ctx, key+" "+value)
	return err
}
