//go:build linux

package e2e_test

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"

	// The test cache does not see what the go command builds for tests.
	_ "github.com/distkit/dist/internal/report"
	_ "github.com/distkit/dist/nemesis"
)

// latest is the folder of the release whose programs, flags and variables have to keep working.
const latest = "fffb06d7/"

// distvet is built only for the tests of released files.
var distvet = e2e.Command("cmd/distvet")

// released is a file that was written for an earlier release.
func released(name string) string { return filepath.Join(e2e.Root(), "testdata/released", name) }

func readReleased(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(released(name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// The plan of 34bc0cf8 has version 1, and is replayed as it is.
func TestReleasedFirstPlan(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const replay = "-test.run=TestKeeps/aa2b8955"
	register := e2e.Tests("testdata/released/34bc0cf8/register")
	e2e.NewRun(t, register, "", replay).Check(t, 1, `the saved plan fails`, `the value is lost`)
	e2e.NewRun(t, register, "FIXED=1", replay, "-test.v").Check(t, 0, `replayed testdata`, `hits: kill`)
}

// replayEnv makes a replay save nothing, and run all its tries at once.
const replayEnv = "DIST_EXPLORE_SHRINK=0 DIST_EXPLORE_PARALLEL=3 "

// replayReleased checks that a saved plan reproduces its failure, and that it passes with the given hits once the bug is fixed.
func replayReleased(t *testing.T, search *e2e.Binary, env, plan, hits string, failure ...string) {
	t.Helper()
	e2e.NewRun(t, search, env, "-test.run="+plan).Check(t, 1, append(failure, `the saved plan fails`)...)
	e2e.NewRun(t, search, env+" FIXED=1", "-test.run="+plan, "-test.v").Check(t, 0, `--- PASS: `+plan, hits)
}

// The plans of d7a71d89 mean what they meant.
func TestReleasedPlans(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	search := e2e.Tests("testdata/released/d7a71d89/search")
	t.Run("action", func(t *testing.T) {
		t.Parallel()
		replayReleased(t, search, replayEnv, "TestAction/4b916d1f", `hits: tidy 6\n`, `node-1 has lost its value: <nil>`)
	})
	t.Run("group", func(t *testing.T) {
		t.Parallel()
		replayReleased(t, search, replayEnv, "TestGroup/5c9546b4", `hits: kill 3, restart 3\n`, `back-2 has lost its value: <nil>`, `!-1 has lost`)
	})
	t.Run("preemption", func(t *testing.T) {
		testenv.NeedExtended(t) // it builds the test binary again
		t.Parallel()
		replayReleased(t, search, replayEnv+`DIST_CLUSTER_INSTRUMENT=["."]`, "TestPreemption/166f59b5", `hits: preempt`, `a number was handed out twice`, `preempt node-1 \(search\.increment: `)
	})
	t.Run("known", func(t *testing.T) {
		t.Parallel()
		e2e.NewRun(t, search, replayEnv, "-test.run=TestKnown", "-test.v").Check(t, 0,
			`--- SKIP: TestKnown/0d5b3f2b`, `a restart trips over the lock file`, `1 trial hit a known failure`)
		e2e.NewRun(t, search, replayEnv+"OTHER=1", "-test.run=TestKnown").Check(t, 1, `the index is corrupt`)
	})
}

// A test of 6a951742 has an action called "move", which became a kind of step afterwards. Its plan and its option Only still mean the action.
func TestReleasedActionNamedLikeKind(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	search := e2e.Tests("testdata/released/6a951742/actions")
	replayReleased(t, search, replayEnv, "TestMove/aa4fb088", `hits: action move 3\n`, `the shard is lost`)
	// The node has no ports, so a search that tried to move it would fail.
	e2e.NewRun(t, search, "FIXED=1 DIST_STRICT=all", "-test.run=TestMove/search", "-test.v").Check(t, 0, `--- PASS: TestMove/search`)
}

// The plans of 9bd9a933 have version 3, whose choices and identities quote statements.
func TestReleasedPlansWithStatements(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	search := e2e.Tests("testdata/released/9bd9a933/search")
	t.Run("choice", func(t *testing.T) {
		t.Parallel()
		replayReleased(t, search, replayEnv, "TestChoice/7e51a944", `hits: kill 3, restart 3\n`, `the value is not in its memory`)
	})
	t.Run("known", func(t *testing.T) {
		t.Parallel()
		const replay = "-test.run=TestKnown/06c10420"
		e2e.NewRun(t, search, replayEnv, replay, "-test.v").Check(t, 0, `--- SKIP: TestKnown/06c10420`, `a restart trips over the lock file`)
		// The mark does not cover a panic with the same message, in the same function, at another statement.
		e2e.NewRun(t, search, replayEnv+"OTHER=1", replay).Check(t, 1, `--- FAIL: TestKnown/06c10420`, `search_test.go:57`)
	})
}

// The simulated plans of c6e1504b and later releases are written back byte for byte. Otherwise their
// checksums would change, and they would count as edited. Package e2e/simulation replays them.
func TestReleasedSimulatedPlans(t *testing.T) {
	for _, name := range []string{
		"c6e1504b/search/testdata/dist/TestOrigin/d91c1999.json",
		"c6e1504b/search/testdata/dist/TestKnown/fecf7842.json",
		"799609a9/search/testdata/dist/TestLateMessage/9ffd4d41.json",
		"799609a9/search/testdata/dist/TestLateMessage/bfff57b8.json",
		"799609a9/search/testdata/dist/TestYield/dc9bfe65.json",
		"799609a9/search/testdata/dist/TestKnown/9aece158.json",
		"cbb45583/search/testdata/dist/TestStorm/62e75381.json",
		"cbb45583/search/testdata/dist/TestStorm/71830ed4.json",
		"cbb45583/search/testdata/dist/TestStream/259f9653.json",
		"cbb45583/search/testdata/dist/TestCrashPoint/85dbf18e.json",
		"cbb45583/search/testdata/dist/TestCrashPoint/aac84e7e.json",
		"cbb45583/search/testdata/dist/TestPause/b64ce485.json",
		"6a951742/search/testdata/dist/TestRareCode/832f1d8c.json",
		"6a951742/search/testdata/dist/TestKnown/832f1d8c.json",
		"fffb06d7/search/testdata/dist/TestEmbedded/f91c69d8.json",
		"fffb06d7/search/testdata/dist/TestKnown/f91c69d8.json",
		"fffb06d7/search/testdata/dist/TestMove/8932a969.json",
	} {
		text := readReleased(t, name)
		plan, err := faultplan.Parse(name, []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if !plan.IsSimulated() {
			t.Errorf("%s is not read as a simulated plan", name)
		}
		if written := string(plan.Format()); written != text {
			t.Errorf("%s is written as\n%s\nwant\n%s", name, written, text)
		}
		if sum := plan.Sum(); sum != plan.Checksum {
			t.Errorf("%s: the checksum is %s, want %s", name, sum, plan.Checksum)
		}
	}
}

// The results of a shard of 9bd9a933 are merged, and yield the plan that the shard itself has saved.
func TestReleasedShard(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const plan = "search/testdata/dist/TestChoice/7e51a944.json"
	// The module that was searched, as it was before the shard found that plan.
	module := t.TempDir()
	if err := errors.Join(
		os.WriteFile(filepath.Join(module, "go.mod"), []byte("module github.com/distkit/dist/testdata/released/9bd9a933\n\ngo 1.26.0\n"), 0o600),
		os.CopyFS(filepath.Join(module, "search"), os.DirFS(released("9bd9a933/search"))),
		os.Remove(filepath.Join(module, plan)),
	); err != nil {
		t.Fatal(err)
	}
	merge := e2e.NewRun(t, e2e.Distkit, "GITHUB_STEP_SUMMARY=", "merge", "-o", t.TempDir(), released("9bd9a933/shard"))
	merge.Cmd.Dir = module
	merge.Check(t, 1, `TestChoice: 3 trials`, `TestKnown: 11 trials`, `hits: kill 20, restart 20`,
		`new: TestChoice: search_test.go:46: the value is not in its memory`, `known: TestKnown: a restart trips over the lock file`,
		`failed: 2 searches, 2 shards`, `!problem: `)
	names, err := fs.Glob(os.DirFS(module), path.Dir(plan)+"/*")
	if err != nil || len(names) != 1 {
		t.Fatalf("merge saved %q, %v; want one plan", names, err)
	}
	saved, err := faultplan.Read(os.DirFS(module), names[0])
	if err != nil {
		t.Fatal(err)
	}
	want, err := faultplan.Read(os.DirFS(released("9bd9a933")), plan)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(saved, want) {
		t.Errorf("merge saved\n%s\nwant\n%s", saved.Format(), want.Format())
	}
}

func TestReleasedConfigurations(t *testing.T) {
	n := 0
	if err := filepath.WalkDir(released(""), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == config.FileName {
			n++
			if c, err := config.Load(filepath.Dir(path)); err != nil || c.File != path {
				t.Errorf("%s: %v", path, err)
			}
		}
		return err
	}); err != nil || n < 5 {
		t.Errorf("%d configurations, %v", n, err)
	}
	dir := released(latest + "config")
	for line := range strings.Lines(readReleased(t, latest+"variables.txt")) {
		line = strings.ReplaceAll(line, "$DIR", dir) // a path in a variable has to be absolute
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			c, err := config.Load(dir)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(c.Settings(), func(s config.Setting) bool { return s.Source == name && strings.Contains(s.Value, value) }) {
				t.Errorf("%s is not in force", value)
			}
		})
	}
}

func TestReleasedFlags(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, command := range []string{"distgen", "distvet", "internal/distkit"} { // for the test cache, too
		if _, err := os.ReadDir(filepath.Join(e2e.Root(), "cmd", command)); err != nil {
			t.Fatal(err)
		}
	}
	for line := range strings.Lines(readReleased(t, latest+"flags.txt")) {
		words := strings.Fields(line)
		command, args := e2e.Distkit, append(slices.Clone(words[1:]), "-h") // which is read after all others
		switch words[0] {
		case "distgen":
			command = e2e.Distgen
		case "distvet":
			command = distvet
		}
		// Some commands pass a flag that they do not know on to go test, so the help has to name each.
		var want []string
		for _, word := range words {
			if strings.HasPrefix(word, "-") {
				want = append(want, regexp.QuoteMeta(word)+`\b`)
			}
		}
		e2e.NewRun(t, command, "", args...).Check(t, 0, want...)
	}
}

// Files of earlier releases can be read, and nothing in them is lost.
func TestReleasedFiles(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	same := func(line string, now any) {
		t.Helper()
		b, err := json.Marshal(now)
		if err != nil {
			t.Fatal(err)
		}
		var was, is map[string]any
		if err := json.Unmarshal([]byte(line), &was); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(b, &is); err != nil {
			t.Fatal(err)
		}
		maps.DeleteFunc(is, func(key string, _ any) bool { _, ok := was[key]; return !ok }) // what is new
		if !reflect.DeepEqual(was, is) {
			t.Errorf("%s\nis read as\n%s", line, b)
		}
	}

	head, rest, _ := strings.Cut(readReleased(t, "run/events.jsonl"), "\n")
	for line := range strings.Lines(rest) {
		rec, err := events.Read(strings.NewReader(head + "\n" + line))
		if err != nil || len(rec.Events) != 1 {
			t.Fatalf("%s is not read: %v", line, err)
		}
		same(head, rec.Header)
		same(line, rec.Events[0])
	}
	e2e.NewRun(t, e2e.Distkit, "", "report", "-json", released("run")).Check(t, 0, `"test": "TestLeader",\s+"outcome": "failed"`, `"code": "DIST-NODE-EXIT"`)
	e2e.NewRun(t, e2e.Distkit, "", "report", "-o", "-", released("run")).Check(t, 0, `<html`, `TestLeader`)

	owner := filepath.Join(t.TempDir(), "up.owner")
	text := readReleased(t, "up.owner")
	if err := os.WriteFile(owner, []byte(text), 0o600); err != nil { // with its original mode, which a checkout does not preserve
		t.Fatal(err)
	}
	record, err := remote.Registry.Read(owner)
	if err != nil {
		t.Fatal(err)
	}
	same(text, record)

	text = readReleased(t, "34bc0cf8/plan.json")
	plan, err := faultplan.Parse("plan.json", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	same(strings.Replace(text, `"version": 1`, `"version": 3`, 1), json.RawMessage(plan.Format()))

	plans, err := fs.Glob(os.DirFS(released("")), "*/search/testdata/dist/*/*.json")
	if err != nil || len(plans) != 23 {
		t.Fatalf("plans %q, %v", plans, err)
	}
	for _, name := range plans {
		text := readReleased(t, name)
		plan, err := faultplan.Parse(name, []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		same(strings.Replace(text, `"version": 2`, `"version": 3`, 1), json.RawMessage(plan.Format()))
	}

	for _, test := range []string{"TestChoice", "TestKnown"} {
		text := readReleased(t, "9bd9a933/shard/"+test+"/search.json")
		var result shard.Result
		if err := json.Unmarshal([]byte(text), &result); err != nil {
			t.Fatal(err)
		}
		same(text, result)
	}

	for history, verdict := range map[string][]string{
		"34bc0cf8/history.jsonl.gz": {`\Ainvalid \(append, strict-serializable\): G-single-realtime \(4 found\)`, `479 transactions \(325 committed\) on 19 keys`, `node-3 killed`},
		"d7a71d89/history.jsonl.gz": {`\Ainvalid \(queue, at-least-once\): lost message \(16 found\)`, `dropped without an ack`, `1330 operations, 406 acknowledged messages`},
		"9bd9a933/stream.jsonl.gz":  {`\Ainvalid \(stream, no-gaps\): lost event \(4 found\)`, `without the event at 10`, `204 events and 0 trims, with 810 deliveries to 6 watches`},
		"9bd9a933/lock.jsonl.gz":    {`\Ainvalid \(lock, leased\): two holders \(507 found\)`, `overlapping leases \(562 found\), token regression \(16 found\)`, `917 holds of 27 locks`},
	} {
		unzipped, err := gzip.NewReader(strings.NewReader(readReleased(t, history)))
		if err != nil {
			t.Fatal(err)
		}
		var saved, written strings.Builder
		log, anomalies, err := oplog.ReadFrom(io.TeeReader(unzipped, &saved))
		if err == nil {
			err = oplog.WriteTo(&written, log, anomalies)
		}
		if err != nil {
			t.Fatal(err)
		}
		was, is := slices.Collect(strings.Lines(saved.String())), slices.Collect(strings.Lines(written.String()))
		if len(is) != len(was) {
			t.Fatalf("a history of %d lines is read as %d", len(was), len(is))
		}
		for i := range was {
			same(was[i], json.RawMessage(is[i]))
		}
		e2e.NewRun(t, e2e.Distkit, "", "check", released(history)).Check(t, 1, verdict...)
	}
}
