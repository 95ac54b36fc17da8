package report_test

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/report"
)

// TestStory checks that the story has a test's messages and, out of a hundred events, only the related ones.
func TestStory(t *testing.T) {
	source := filepath.Join(t.TempDir(), "bank.go")
	if err := os.WriteFile(source, []byte("package bank\n\n\tb.mu.Lock()\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	long := time.Now().Add(-24 * time.Hour)
	if err := os.Chtimes(source, long, long); err != nil {
		t.Fatal(err)
	}

	lines := []string{`{'t':1,'kind':'lease','test':'TestA','cluster':'c','dur':5000,'nodes':['node-1','node-2']}`}
	add := func(line string) { lines = append(lines, line) }
	for i := range 100 {
		k := string(rune('a'+i%26)) + "-key"
		add(`{'t':` + strconv.Itoa(10*i) + `,'kind':'log','test':'TestA','cluster':'c','node':'node-1','text':'2026/12/24 02:34:35 put ` + k + `'}`)
	}
	add(`{'t':2000,'kind':'fault','test':'TestA','cluster':'c','what':'partition','text':'partition node-1 | node-2','outcome':'ok','pairs':[['node-1','node-2']]}`)
	add(`{'t':2100,'dur':50,'kind':'call.done','test':'TestA','cluster':'c','node':'node-1','what':'kv.put','in':'{Key: k-7, Value: new}','outcome':'ok'}`)
	add(`{'t':2110,'kind':'log','test':'TestA','cluster':'c','node':'node-1','text':'peers are slow, k-7 is kept here'}`)
	add(`{'t':2200,'kind':'fault','test':'TestA','cluster':'c','what':'heal','text':'heal the network','outcome':'ok','pairs':[]}`)
	add(`{'t':2300,'dur':50,'kind':'call.done','test':'TestA','cluster':'c','node':'node-2','what':'kv.get','in':'k-7','out':'old','outcome':'ok'}`)
	add(`{'t':2400,'kind':'said','test':'TestA','cluster':'c','file':'kv_test.go:3','text':'only a log'}`)
	add(`{'t':2400,'kind':'said','test':'TestA','cluster':'c','file':'kv_test.go:9','text':'k-7 = old; want new','outcome':'failed'}`)
	for _, n := range []string{"node-1", "node-2"} {
		add(`{'t':2500,'kind':'stuck','test':'TestA','cluster':'c','node':'` + n + `','what':'bank.Receive','file':'` + source + `:3','reason':'sync.Mutex.Lock','text':'it waits'}`)
	}
	add(`{'t':0,'dur':2600,'kind':'test','test':'TestA','outcome':'failed'}`)

	story := report.Analyze(read(t, strings.Replace(events(lines...), `"schema":"dist.events/1"`, `"schema":"dist.events/1","start":"`+time.Now().Format(time.RFC3339)+`"`, 1))).Tests[0].Story
	if len(story.Said) != 1 || story.Said[0].At != "kv_test.go:9" || story.Said[0].Text != "k-7 = old; want new" {
		t.Errorf("the test's words: %+v", story.Said)
	}
	var got []string
	for _, s := range story.Steps {
		got = append(got, strings.TrimSpace(s.Nodes+" "+s.Text+" "+s.Source))
	}
	want := []string{
		"partition node-1 | node-2",
		"node-1 kv.put({Key: k-7, Value: new}) on node-1 in 50ns",
		"node-1 peers are slow, k-7 is kept here",
		"heal the network",
		"node-2 kv.get(k-7) → old on node-2 in 50ns",
		"node-1…2 bank.Receive at bank.go:3 [sync.Mutex.Lock] b.mu.Lock()",
	}
	if !slices.Equal(got, want) {
		t.Errorf("steps\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestCrashStory checks that the story has the place of a panic, and the last caller of the node.
func TestCrashStory(t *testing.T) {
	log := func(at int, node, text string) string {
		return `{'t':` + strconv.Itoa(at) + `,'kind':'log','test':'TestA','cluster':'c','node':'` + node + `','text':'` + text + `'}`
	}
	story := report.Analyze(read(t, events(
		`{'t':1,'kind':'lease','test':'TestA','cluster':'c','dur':900,'nodes':['node-1','node-2','node-3']}`,
		log(10, "node-2", "round 1: telling node-3"), log(20, "node-3", "load of node-2"),
		log(30, "node-1", "round 2: telling node-3"), log(40, "node-3", "load of node-1"), log(50, "node-2", "round 2: telling node-3"),
		`{'t':60,'kind':'exit','test':'TestA','cluster':'c','node':'node-3','outcome':'crashed','text':'exit status 2'}`,
		log(61, "node-3", "panic: index out of range"), log(62, "node-3", ""), log(63, "node-3", "goroutine 5 [running]:"),
		log(64, "node-3", `panic({0x1, 0x2})`), log(65, "node-3", `\t/go/src/runtime/panic.go:7 +0x1`),
		log(66, "node-3", `x/gossip.(*node).hear(0x1, {0x2, 0x3})`), log(67, "node-3", `\t/src/gossip.go:41 +0x2`),
		log(68, "node-3", `created by x/gossip.listen`), log(69, "node-3", `\t/src/gossip.go:35 +0x3`),
		`{'t':0,'dur':900,'kind':'test','test':'TestA','outcome':'failed'}`))).Tests[0].Story
	var got []string
	for _, s := range story.Steps {
		got = append(got, s.Nodes+" "+s.Text)
	}
	want := []string{
		"node-3 load of node-2", "node-1 round 2: telling node-3", "node-3 load of node-1", "node-2 round 2: telling node-3",
		"node-3 panic: index out of range, at gossip.go:41 in gossip.(*node).hear", "node-3 node-3 crashed: exit status 2",
	}
	if !slices.Equal(got, want) {
		t.Errorf("steps\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestUnrecorded concludes nothing from a call whose end may have been dropped.
func TestUnrecorded(t *testing.T) {
	a := report.Analyze(read(t, events(
		`{'t':1,'kind':'call','id':4,'test':'TestA','cluster':'c','node':'node-1','what':'kv.wait'}`,
		`{'t':2,'dur':50,'kind':'dropped','size':7}`,
		`{'t':60,'kind':'call','id':5,'test':'TestA','cluster':'c','node':'node-1','what':'kv.get'}`,
		`{'t':0,'dur':100,'kind':'test','test':'TestA','outcome':'failed'}`)))
	if f := a.Tests[0].Failures[0]; f.Summary != "kv.get on node-1 had not returned" {
		t.Errorf("the first failure: %s", f.Summary)
	}
	for _, f := range a.Tests[0].Failures {
		if strings.Contains(f.Summary, "kv.wait") {
			t.Errorf("a failure that nobody knows of: %s", f.Summary)
		}
	}
}

// The failure that a verdict rests on comes first, whatever came before it.
func TestDecisive(t *testing.T) {
	const (
		step    = `{'t':1,'kind':'said','test':'T','file':'a.go:1','text':'explore: step 1: pause','outcome':'failed'}` // of an earlier release
		refused = `{'t':2,'kind':'fault','test':'T','id':1,'what':'restart','node':'node-1','outcome':'error','error':'tolerated'}`
		late    = `{'t':3,'kind':'said','test':'T','file':'a.go:2','text':'timed out','outcome':'failed'}`
		crash   = `{'t':4,'kind':'exit','test':'T','node':'node-2','outcome':'crashed'}`
		told    = `{'t':5,'kind':'diagnosis','test':'T','node':'node-2','text':'dist: node-2 exited'}`
		ended   = `{'t':0,'dur':6,'kind':'test','test':'T','outcome':'ok'}`
	)
	for text, want := range map[string][]string{
		"a write was lost":    {"a write was lost", "a write was lost", "timed out"},
		"dist: node-2 exited": {"node-2 crashed", "timed out"},
	} {
		decisive := `{'t':7,'kind':'said','test':'T','text':'` + text + `','outcome':'failed','decisive':true}`
		test := report.Analyze(read(t, events(step, refused, late, crash, told, ended, decisive))).Tests[0]
		got := []string{test.Failures[0].Summary}
		for _, s := range test.Story.Said {
			got = append(got, s.Text)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the first failure and the messages are %q, want %q", got, want)
		}
	}
}

func TestStoryOfAnomaly(t *testing.T) {
	lines := []string{
		`{'t':5,'kind':'history','test':'T','what':'set','file':'other','outcome':'valid'}`,
		`{'t':10,'kind':'history','test':'T','what':'register','file':'h','outcome':'invalid'}`,
		`{'t':20,'dur':80,'kind':'anomaly','test':'T','file':'h','what':'lost write','outcome':'failed'}`,
		`{'t':30,'kind':'fault.done','test':'T','id':1,'what':'power-off-at','text':'lost 9 bytes','hits':1}`,
		`{'t':31,'kind':'fault.done','test':'T','id':2,'what':'power-off-at','text':'never fired','hits':0}`,
		`{'t':200,'kind':'fault','test':'T','id':3,'what':'kill','text':'too late'}`,
		`{'t':300,'kind':'said','test':'T','text':'invalid','outcome':'failed','decisive':true}`,
		`{'t':0,'dur':400,'kind':'test','test':'T','outcome':'failed'}`,
	}
	for i := range 20 {
		lines = append(lines, `{'t':`+strconv.Itoa(40+i)+`,'kind':'fault','test':'T','id':4,'what':'pause','text':'pause'}`)
	}
	test := report.Analyze(read(t, events(lines...))).Tests[0]
	var got []string
	for _, s := range test.Story.Steps {
		got = append(got, s.Text)
	}
	if want := []string{"lost 9 bytes", "pause", "anomaly: lost write"}; !slices.Equal(slices.Compact(got), want) || test.Zero != 10 {
		t.Errorf("steps %q from %d, want %q from 10", got, test.Zero, want)
	}
	if led := test.Failures[0].LedSay; led[len(led)-1].At != 59 {
		t.Errorf("%+v has led to it", led[len(led)-1])
	}
}
