package jepsen

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/distkit/dist/internal/check/oplog"
)

// summary has what checkers see of a history.
func summary(l *oplog.Log) string {
	var ops []string
	for _, o := range l.Ops {
		text := fmt.Sprintf("%d %v %d-%d %s", o.Client, o.Outcome, o.Call, o.Return, l.Describe(&o))
		if o.Final {
			text += " final"
		}
		ops = append(ops, text)
	}
	return strings.Join(ops, "; ")
}

const edn = `{:type :invoke, :f :write, :value 1, :process 0}
{:type :invoke, :f :read, :value nil, :process 1}
{:type :ok, :f :write, :value 1, :process 0}
{:type :ok, :f :read, :value 1, :process 1}
`

const jsonLines = `{"type":"invoke","f":"write","value":1,"process":0}
{"type": "invoke", "f": "read", "value": null, "process": 1}
{"process":0,"type":"ok","f":"write","value":1}
{"type":"ok","f":"read","value":1,"process":1}
`

func withField(text, field string) string { return strings.ReplaceAll(text, "}\n", field+"}\n") }

var notations = map[string]string{
	"lines":       edn,
	"vector":      "[" + edn + "]",
	"list":        "; a note\n(" + strings.ReplaceAll(edn, "\n", ", ; [{\"\n\n") + ")\n",
	"one line":    strings.NewReplacer("\n", "", ",", "").Replace(edn),
	"pretty":      strings.ReplaceAll(edn, ", ", ",\n "),
	"Windows":     "\ufeff" + strings.ReplaceAll(edn, "\n", "\r\n"),
	"records":     strings.ReplaceAll(edn, "{", "#jepsen.history.Op{"),
	"discards":    "#_{:type :bad} #_ #_ 1 2\n" + withField(edn, " #_:time"),
	"big numbers": strings.ReplaceAll(edn, ":value 1", ":value 1N"),
	"equal times": withField(edn, ", :time 0"),
	"Clojure": withField(edn, `, :exception #error {:via [{:at [a.b$c invoke "c.clj" 1]}] :data #:x{:y ##Inf}},
		:o #object[java.lang.Object 0x1f "a\"}\n"], :c [\} \a \newline], :r #"\d+", :v #'a/b, :q 1/3, :s #{1}, :old #<A <B> }>`),
	"JSON lines":    jsonLines,
	"JSON array":    "[" + strings.ReplaceAll(jsonLines, "}\n{", "},\n{") + "]",
	"JSON pretty":   strings.NewReplacer(",", ",\n\t", "{", "{\n\t", ":", " : ").Replace(jsonLines),
	"JSON comments": "# a\n// b\n" + strings.ReplaceAll(jsonLines, "\n", "\r\n#c\r\n\r\n"),
	"JSON escapes":  withField(strings.ReplaceAll(jsonLines, `"ok"`, `"\u006fk"`), `,"error":{"a":[true,-1.5e3,"\\"]}`),
	"JSON colons":   strings.ReplaceAll(jsonLines, `"ok"`, `":ok"`),
}

func TestNotations(t *testing.T) {
	for name, text := range notations {
		// A byte at a time, so that each token lies across the end of the buffer.
		l, err := Read(iotest.OneByteReader(strings.NewReader(text)), Options{Workload: "register"})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got, want := summary(l), "0 ok 0-2 write(1); 1 ok 1-3 read() = 1"; got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

// history expands events of the form "process type f value", which are separated by semicolons.
func history(events string) (text string) {
	for e := range strings.SplitSeq(events, "; ") {
		w := strings.SplitN(e, " ", 4)
		text += fmt.Sprintf("{:process %s, :type :%s, :f :%s, :value %s}\n", w[0], w[1], w[2], w[3])
	}
	return text
}

var meanings = []struct{ workload, events, want string }{
	{"register", "0 invoke cas [1 2]; 0 fail cas [1 2]; 0 invoke write 3; 0 info write :timeout; 1 invoke write :a; 2 invoke read 7",
		`0 failed 0-1 cas(1, 2); 0 indeterminate 2-3 write(3); 1 indeterminate 4-5 write("a"); 2 indeterminate 5-5 read()`},
	{"register", "0 invoke cas [7 [nil 2]]; 0 ok cas [7 [nil 2]]; 0 invoke read [x nil]; 0 ok read [x 2]; 0 invoke write [7 1]; 0 ok write nil",
		`0 ok 0-1 cas(7, nil, 2) = true; 0 ok 2-3 read("x") = 2; 0 ok 4-5 write(7, 1)`},
	{"register", "0 invoke read nil; 0 ok read nil", "0 ok 0-1 read() = 5"},
	{"register", "0 invoke read nil :time 900; 0 ok read 1 :time 100; 0 invoke read nil :time 901; 0 ok read 1 :time 2000", "0 ok 900-901 read() = 1; 0 ok 902-2000 read() = 1"},
	{"register", "0 invoke read nil :time 1700000000000000000; 0 ok read 1 :time 1700000000000000050", "0 ok 0-50 read() = 1"},
	{"register", `"a" invoke write 1; :checker info note 1; "a" ok write 1`, "-2 ok 0-2 write(1)"},
	{"set", "0 invoke add 1; 0 ok add 1; 0 invoke read nil; 0 ok read nil; 0 invoke read nil; 0 ok read #{1 2}; 0 invoke read nil; 0 fail read nil",
		"0 ok 0-1 add(1); 0 ok 2-3 read() = []; 0 ok 4-5 read() = [1 2] final; 0 failed 6-7 read()"},
	{"set", "0 invoke read nil; 0 ok read [1]; 0 invoke read nil :final? true; 0 fail read nil", "0 ok 0-1 read() = [1]; 0 failed 2-3 read() final"},
	{"set", "0 invoke read [7 nil]; 0 ok read [7 #{1}]; 0 invoke read [8 nil]; 0 ok read [1 2]", "0 ok 0-1 read(7) = [1] final; 0 ok 2-3 read(8) = [1 2] final"},
	{"queue", "0 invoke enqueue 1; 0 ok enqueue 1; 0 invoke dequeue nil; 0 fail dequeue nil :error :empty; 0 invoke drain nil; 0 ok drain [1]",
		"0 ok 0-1 enqueue(1); 0 ok 2-3 dequeue() = nil; 0 ok 4-5 drain() = [1] final"},
	{"append", "0 invoke txn [[:r 1] [:append 1 2]]; 0 ok txn [[:r 1 (1)] [:append 1 2]]; 0 invoke txn [[:append :x 3]]; 0 info txn nil",
		`0 ok 0-1 read(1) = [1] append(1, 2); 0 indeterminate 2-3 append("x", 3)`},
	{"append", "0 ok txn [[:append 1 2]]; 1 fail txn [[:append 1 3]]", "0 ok 0-0 append(1, 2); 1 failed 1-1 append(1, 3)"},
}

func TestMeanings(t *testing.T) {
	for _, c := range meanings {
		l, err := Read(strings.NewReader(history(c.events)), Options{Workload: c.workload, Initial: "5"})
		if err != nil {
			t.Errorf("%s: %v", c.events, err)
		} else if got := summary(l); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.events, got, c.want)
		}
	}
}

func TestNemesis(t *testing.T) {
	var events []string
	for _, f := range []string{"start", "stop", "kill", "start-partition", "start", "bump", "stop-partition", "pause"} {
		events = append(events, ":nemesis info "+f+" nil", ":nemesis info "+f+" [:n1]")
	}
	l, err := Read(strings.NewReader(history(strings.Join(events, "; ")+"; 0 invoke read nil")), Options{Workload: "set"})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range l.Faults {
		got = append(got, fmt.Sprintf("%s %d-%d", f.Text, f.From, f.To))
	}
	if got, want := strings.Join(got, "; "), "start [n1] 0-2; kill [n1] 4-8; start-partition [n1] 6-12; bump [n1] 10-11; pause [n1] 14-16"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestErrors(t *testing.T) {
	edit := func(text, old, new string) string { return strings.Replace(text, old, new, 1) }
	for _, c := range [][3]string{
		{"register", "; nothing\n[]", "the file has no operations"},
		{"register", "[" + edn, `line 5: the file is cut off: the closing "]"`},
		{"register", edn[:len(edn)-5], "line 4: the file ends within an operation"},
		{"register", edit(edn, "1}", "1"), "line 2: the file ends within an operation"},
		{"register", edit(edn, "nil", "[1"), `line 2: unexpected "}"`},
		{"register", edit(edn, "nil", ""), "line 2: a map has a key without a value"},
		{"register", "[" + edn + "]\n" + edn, `line 6: unexpected "{" after the end`},
		{"register", edn + "INFO done", `line 5: unexpected "I" where an operation should begin`},
		{"register", edn + "\x00\x00", `line 5: unexpected "\x00"`},
		{"register", edit(edn, ":ok", ":okay"), `line 3: the type is "okay"`},
		{"register", edit(edn, ", :process 1", ""), "line 2: the operation has no :process"},
		{"register", edit(edn, "}\n{", " "), "line 1: the operation has :type twice"},
		{"register", edit(edn, ":value 1", ":vaule 1"), "line 1: write has no value"},
		{"register", edit(edn, ":value 1", ":value 1x"), `line 1: "1x" is not a number`},
		{"register", edit(jsonLines, "null", "nul"), `line 2: "nul" is not a JSON value`},
		{"register", edit(jsonLines, `", "f`, `" "f`), `line 2: unexpected "\"" where a comma`},
		{"register", edit(jsonLines, `1}`, `1`), `line 2: unexpected "{" where a comma or "}" should be (on line 3`},
		{"register", history("0 ok read 1"), `line 1: process "0" completes an operation that it has not invoked`},
		{"register", history("0 invoke read nil; 0 invoke read nil"), "line 2: process \"0\" invokes an operation, but the one of line 1"},
		{"register", history("0 invoke read nil; 0 ok write 1"), `line 2: "write" completes, but line 1 has invoked "read"`},
		{"register", history("0 invoke read [1 nil]; 0 ok read [2 1]"), "line 2: the key is 2"},
		{"register", history("0 invoke write [1 1]; 1 invoke write 1"), "line 2: some values are [key value]"},
		{"register", history("0 invoke cas 1"), `line 1: cas has "1" instead`},
		{"register", history("0 invoke add 1"), "not a history of the workload register"},
		{"register", history("0 invoke read nil; 0 ok read {0 100}"), "not a history of the workload register"},
		{"set", history("0 invoke add 1; 1 invoke read nil; 1 ok read 1"), "not a history of the workload set"},
		{"queue", edn, "not a history of the workload queue"},
		{"append", edn, "not a history of the workload append"},
		{"append", history("0 invoke txn [[:w 1 1]]"), "not a history of the workload append"},
		{"append", history("0 ok txn []; 0 invoke txn []"), "line 2: this is an invocation, but the completion on line 1 has no invocation"},
		{"set", "{:value " + strings.Repeat("[", 1000), "line 1: values are nested more deeply than the limit of 100"},
		{"set", strings.Repeat("#_", 1000), "nested more deeply"},
		{"set", strings.Repeat("#a ", 1000), "nested more deeply"},
		{"set", `{:value "` + strings.Repeat("x", oplog.MaxOpSize+1<<17), "line 1: an operation is larger than the limit of 32 MiB"},
	} {
		if _, err := Read(strings.NewReader(c[1]), Options{Workload: c[0]}); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%.200s:\n got %v\nwant %s", c[1], err, c[2])
		}
	}
	if _, err := Read(strings.NewReader(history("0 ok txn []")), Options{Workload: "append", RealTime: true}); err == nil {
		t.Error("real time was made up for a history without invocations")
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range notations {
		f.Add(text)
	}
	for _, c := range meanings {
		f.Add(history(c.events))
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, workload := range []string{"register", "set", "append", "queue"} {
			l, err := Read(strings.NewReader(text), Options{Workload: workload})
			if damage, ok := errors.AsType[*oplog.LineError](err); ok && (damage.Line < 1 || strings.ContainsAny(err.Error(), "\x1b\n")) {
				t.Fatalf("%q", err)
			} else if err != nil {
				continue
			}
			for _, o := range l.Ops {
				if o.Return < o.Call || o.Call < 0 {
					t.Fatalf("the times of %+v", o)
				}
			}
			if text[0] == '{' {
				again, err := Read(strings.NewReader("\ufeff; a comment\r\n\r\n"+text+"\n\n"), Options{Workload: workload})
				if err != nil || summary(again) != summary(l) {
					t.Fatalf("a BOM and a comment have changed the history: %v", err)
				}
			}
		}
	})
}
