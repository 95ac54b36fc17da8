package report

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/report/sample"
)

// pageNaming returns the page of a run in dir that names these history files.
func pageNaming(t testing.TB, dir string, files ...string) string {
	t.Helper()
	var in, out bytes.Buffer
	if err := sample.Announce(&in, files...); err != nil {
		t.Fatal(err)
	}
	run, err := Read(&in)
	if err != nil {
		t.Fatal(err)
	}
	if err := Write(&out, run, dir); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// saved returns a new directory in which the history is the file h.
func saved(t testing.TB, log *oplog.Log, anomalies []oplog.Anomaly) string {
	t.Helper()
	dir := t.TempDir()
	if err := sample.Save(filepath.Join(dir, "h"), log, anomalies); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestHistoryPage(t *testing.T) {
	log, anomalies := sample.History(3)
	log.Ops[2].Steps, log.Ops[2].Text = nil, "{Key:a} → 3" // as package history saves it
	dir := saved(t, log, anomalies)
	page := pageNaming(t, dir, "h")
	for _, want := range []string{
		"append history (serializable)", "2 ok, 0 failed, 1 indeterminate", "G2-item", "(one of 12)", "lost write",
		"client 4 on node-1", "read(1) = [5 6] append(2, 7)", anomalies[0].Why[1], "indeterminate: timeout", "pause node-2",
		log.Ops[2].Text, uplotJS, uplotLicence,
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %.60q", want)
		}
	}
	if page := pageNaming(t, dir); strings.Contains(page, "uPlot") || strings.Contains(page, ".witness") {
		t.Error("a page without a history carries what draws one")
	}
	many := pageNaming(t, dir, slices.Repeat([]string{"h"}, maxHistories+1)...)
	if n := strings.Count(many, `class="charts"`); n != maxHistories || !strings.Contains(many, "a page holds at most 20") {
		t.Errorf("%d histories are drawn, want %d and a note", n, maxHistories)
	}
}

func TestHistoryTextStaysText(t *testing.T) {
	tags := func(text string) []string {
		log, anomalies := sample.History(3)
		log.Model, log.Faults[0].Text = text, text
		log.Ops[1].Node, log.Ops[1].Error, log.Ops[1].Steps[1].Value = text, text, log.Symbols.Value(text)
		anomalies[0].Name, anomalies[0].Summary, anomalies[0].Why[0] = text, text, text
		page := pageNaming(t, saved(t, log, anomalies), "h", text)
		if strings.ContainsAny(page, "\u202e\x1b") {
			t.Error("the page has a control character")
		}
		return regexp.MustCompile(`<[/!]?[\w-]+`).FindAllString(page, -1)
	}
	if !slices.Equal(tags("</script><img src=x><!--\u202e\x1b"), tags("plain")) {
		t.Error("text has become markup")
	}
}

func TestUnreadableHistory(t *testing.T) {
	log, anomalies := sample.History(3)
	outside := saved(t, log, anomalies)
	dir := filepath.Join(outside, "run")
	whole, err := os.ReadFile(filepath.Join(outside, "h"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "folder"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "cut"), whole[:len(whole)-20], 0o600); err != nil {
		t.Fatal(err)
	}
	notes := map[string]string{
		"absent":                    "absent is missing",
		"cut":                       "cut is damaged: line 4",
		"folder":                    "folder is not a regular file",
		"":                          "is not in the run",
		"../h":                      "is not in the run",
		filepath.Join(outside, "h"): "is not in the run",
	}
	if os.Symlink("../h", filepath.Join(dir, "link")) == nil {
		notes["link"] = "escapes"
	}
	for file, note := range notes {
		page := pageNaming(t, dir, file)
		if !strings.Contains(page, note) || strings.Contains(page, "G2-item") || strings.Contains(page, "uPlot") {
			t.Errorf("file %q: want only a note with %q, got %q", file, note, regexp.MustCompile(`class="note">.*`).FindString(page))
		}
	}
	t.Chdir(outside)
	if page := pageNaming(t, "", "h"); !strings.Contains(page, "directory is not known") {
		t.Error("no note for a run without a directory")
	}
}

// An event is not relevant just because it contains the number of anomalies.
func TestStoryOfWorkload(t *testing.T) {
	const failure = `{"t":1,"kind":"log","test":"T","node":"node-1","text":"commit index 145"}
{"t":2,"kind":"log","test":"T","node":"node-1","text":"commit index 146"}
{"t":3,"kind":"said","test":"T","outcome":"failed","text":"workload: invalid (append, serializable): G0 (145 found)"}
{"t":0,"dur":4,"kind":"test","test":"T","outcome":"failed"}
`
	for verdict, want := range map[string]int{"valid": 1, "invalid": 0} {
		run, err := Read(strings.NewReader(failure + `{"t":0,"kind":"history","test":"T","what":"append","outcome":"` + verdict + `"}`))
		if err != nil {
			t.Fatal(err)
		}
		if steps := Analyze(run).Tests[0].Story.Steps; len(steps) != want {
			t.Errorf("history %s: steps %+v, want %d", verdict, steps, want)
		}
	}
}

func TestWitness(t *testing.T) {
	log := &oplog.Log{
		Ops: []oplog.Op{
			{Call: 0, Return: time.Millisecond},
			{Call: time.Hour, Return: time.Hour + time.Microsecond},
			{Call: time.Hour + 2*time.Microsecond, Return: time.Hour + 3*time.Microsecond},
		},
		Faults: []oplog.Fault{{Text: "before", From: -2, To: -1}, {Text: "during", From: time.Minute, To: 2 * time.Hour}},
	}
	w := witnessOf(log, oplog.Anomaly{Ops: []int{0, 1, 2}, Why: []string{"", "b"}})
	if gap := w.Ops[2].Left - w.Ops[1].Right; gap < 3 {
		t.Errorf("a microsecond between two operations is %.2f%% of the width: too little to see", gap)
	}
	if w.Cycle || w.Ops[0].Why != "" || w.Ops[1].Why != "2 before 3: b" || w.Ops[1].Next != w.Ops[2].Middle {
		t.Errorf("want one arrow, from the second to the third: %+v", w)
	}
	if !strings.HasSuffix(w.Before, "earlier: before") || len(w.Faults) != 1 || w.Faults[0].Left <= w.Ops[0].Right || w.Faults[0].Right != w.Ops[2].Right {
		t.Errorf("want one fault before, and one from after the first operation to the end: %+v", w)
	}
	if w := witnessOf(log, oplog.Anomaly{Ops: []int{0, 1}, Why: []string{"a", "b"}}); !w.Cycle || w.Ops[0].Closes || !w.Ops[1].Closes {
		t.Errorf("want a cycle: %+v", w)
	}
	long := oplog.Anomaly{Ops: make([]int, maxWitnessOps+2), Why: slices.Repeat([]string{"a"}, maxWitnessOps+2)}
	if w := witnessOf(log, long); w.Cycle || w.MoreOps != 2 || w.Ops[maxWitnessOps-1].Why != "" {
		t.Errorf("a cycle that is cut short must not close: %+v", w)
	}
}

func TestChart(t *testing.T) {
	// 1,000 calls a second for 40 s, which take 1 ms. Of the 100 in the bucket at 20 s, two are slow.
	log := new(oplog.Log)
	for call := time.Millisecond / 2; call < 40*time.Second; call += time.Millisecond {
		log.Ops = append(log.Ops, oplog.Op{Outcome: oplog.OK, Call: call, Return: call + time.Millisecond})
	}
	log.Ops[20_040].Return = log.Ops[20_040].Call + time.Second
	log.Ops[20_050].Return = log.Ops[20_050].Call + 3*time.Second
	log.Ops[30_050].Outcome = oplog.Failed
	c := chartOf(log)
	if len(c.Series) != 2 || len(c.Series[0].Rate) != maxBuckets {
		t.Fatalf("want two series of %d buckets: %+v", maxBuckets, c)
	}
	ok, failed := c.Series[0], c.Series[1]
	if got, want := []float32{ok.Median[200], ok.P99[200], ok.Max[200], ok.Max[201]}, []float32{0.001, 1, 3, 0.001}; !slices.Equal(got, want) {
		t.Errorf("median, p99, maximum and the next maximum are %v, want %v", got, want)
	}
	if math.Abs(float64(ok.Rate[100])-1000) > 11 || math.Abs(float64(failed.Rate[300])-10) > 0.1 || failed.Rate[100] != 0 || failed.Max[100] != 0 {
		t.Errorf("rates: %v ok, %v and %v failed; want 1000, 10 and 0", ok.Rate[100], failed.Rate[300], failed.Rate[100])
	}
}

// Whatever times a file has, its page can be made.
func TestHistoryOddTimes(t *testing.T) {
	times := []time.Duration{math.MinInt64, -1, 0, math.MaxInt64}
	for _, call := range times {
		for _, ret := range times {
			log := &oplog.Log{Ops: []oplog.Op{{Call: call, Return: ret}}, Faults: []oplog.Fault{{From: ret, To: call}}}
			page := pageNaming(t, saved(t, log, []oplog.Anomaly{{Ops: []int{0}}, {}}), "h")
			if _, drawn, _ := strings.Cut(page, `class="witness"`); !strings.Contains(drawn, `{"from":`) || strings.Contains(drawn, "NaN%") {
				t.Errorf("call %d, return %d: not drawn", call, ret)
			}
		}
	}
}

func BenchmarkHistoryPage(b *testing.B) {
	for _, n := range []int{10_000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			log, anomalies := sample.History(n)
			dir := saved(b, log, anomalies)
			for b.Loop() {
				b.ReportMetric(float64(len(pageNaming(b, dir, "h"))), "page-bytes")
			}
		})
	}
}

// A second history is drawn on the clock of the first, anomalies included.
func TestOneClock(t *testing.T) {
	log, anomalies := sample.History(3)
	run, err := Read(strings.NewReader(`{"t":1000000000,"kind":"history","test":"T","file":"h"}
{"t":3000000000,"kind":"history","test":"T","file":"h"}`))
	if err != nil {
		t.Fatal(err)
	}
	for i, h := range historiesOf(run, Analyze(run), saved(t, log, anomalies)) {
		from := float64(3 + 2*i)
		if a := h.Chart.Anomaly; a.From != from || math.Abs(a.To-from-0.02) > 1e-9 || h.Witnesses[0].From != fmt.Sprintf("%f s", from) {
			t.Errorf("history %d: %+v, and a witness from %s; want both from %v s", i, a, h.Witnesses[0].From, from)
		}
	}
}

func TestPlanOnPage(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	has := func(texts ...string) {
		t.Helper()
		_, plan, _ := strings.Cut(pageNaming(t, dir), `<section class="plan"`)
		plan, _, _ = strings.Cut(plan, "</section>")
		if len(texts) == 0 && plan != "" || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(plan, s) }) {
			t.Errorf("want %q in the plan:\n%s", texts, plan)
		}
	}
	has()
	write("plan.json", `{"version":1,"seed":1,"choices":[{"index":0,"value":"<b>\u202e"}],"steps":[{"kind":"kill","nodes":["node-2"]}]}`)
	has("<code>&lt;b&gt; </code>", "kill node-2")
	write("replay.txt", "go test -run <i>\ntestdata/p.json\n")
	has("kill node-2", "go test -run &lt;i&gt;", "testdata/p.json")
	write("plan.json", "{")
	write("replay.txt", strings.Repeat("x", 1<<20))
	has("plan.json:1: the file is truncated", "replay.txt: not a regular file of at most")
}

// A readerFunc generates a file while it is read.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestLimitsHoldWhileReading(t *testing.T) {
	for line, limit := range map[string]int{
		`{"t":2,"kind":"log"}`: 100,
		`{"t":2,"kind":"print","text":"` + strings.Repeat("x", 1000) + `"}`:    10,
		`{"t":2,"kind":"fault","pairs":[` + strings.Repeat("[],", 30) + `[]]}`: 10,
	} {
		run, lines, held := new(Run), 0, 0
		in := io.MultiReader(strings.NewReader(`{"t":1,"kind":"exit","outcome":"crashed"}`+"\n"), readerFunc(func(p []byte) (int, error) {
			if held = max(held, len(run.Events)); lines == 500 {
				return 0, io.EOF
			}
			lines++
			return copy(p, line+"\n"), nil
		}))
		if err := run.read(in, load{100, 10_000}); err != nil {
			t.Fatal(err)
		}
		if held > 2*limit || len(run.Events)+run.Omitted != 501 || run.Events[0].Kind != "exit" {
			t.Errorf("%.30s: held %d events, kept %d, omitted %d; the first is %+v", line, held, len(run.Events), run.Omitted, run.Events[0])
		}
	}
}

func TestWitnessDrawsLeases(t *testing.T) {
	op := func(f oplog.Func, call time.Duration) oplog.Op {
		return oplog.Op{Outcome: oplog.OK, Call: call, Return: call + 1, Steps: []oplog.Step{{Func: f}}}
	}
	log := &oplog.Log{TTL: 100, Ops: []oplog.Op{op(oplog.Acquire, 0), op(oplog.RenewMiss, 50)}}
	ops := witnessOf(log, oplog.Anomaly{Ops: []int{0, 1}}).Ops
	if lease := ops[0].Lease; lease == nil || lease.Left != ops[0].Right || lease.Right != ops[1].Right || ops[1].Lease != nil {
		t.Errorf("the leases are %+v and %+v, want one from the grant to the end", lease, ops[1].Lease)
	}
}
