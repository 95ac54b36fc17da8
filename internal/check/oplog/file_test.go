package oplog

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"
)

// version1 returns a file that must open in all later versions. Never change it.
func version1(t testing.TB) string {
	data, err := os.ReadFile("testdata/v1.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func gzipped(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	io.WriteString(z, text)
	z.Close()
	return b.String()
}

func TestVersion1(t *testing.T) {
	const ms = time.Millisecond
	want := &Log{Workload: "register", Model: "linearizable", Faults: []Fault{{Text: "partition node-1 | node-2, node-3", From: 1500 * time.Microsecond, To: 9 * ms}}}
	v := want.Symbols.Value
	want.Ops = []Op{
		{Node: "node-2", Outcome: OK, Call: 2 * ms, Return: 3 * ms, Steps: []Step{{Func: Write, Key: v("x"), Value: 1}}},
		{Client: 1, Node: "node-1", Outcome: OK, Call: 4 * ms, Return: 5 * ms, Steps: []Step{{Func: Read, Key: v("x")}}},
		{Client: 1, Node: "node-1", Call: 6 * ms, Return: 8 * ms, Steps: []Step{{Func: CAS, Key: v("x"), Old: Nil, Value: v("\xff\x00")}}, Error: "timeout \"8ms\"\n"},
		{Outcome: Failed, Call: 6 * ms, Return: 7 * ms, Steps: []Step{{Func: CASMiss, Key: Nil, Old: -3, Value: v("é")}}, Error: "refused"},
		{Client: 2, Outcome: OK, Call: 10 * ms, Return: 11 * ms, Final: true, Steps: []Step{
			{Func: Append, Key: 1, Value: 2}, {Func: ReadList, Key: 1, List: []Value{1, v("a,b"), Nil}}, {Func: ReadList, Key: Nil},
			{Func: Add, Key: Nil, Value: 1}, {Func: Enqueue, Key: Nil, Value: 1}, {Func: Dequeue, Key: Nil, Value: Nil},
		}},
		{Client: 3, Outcome: OK, Call: 1, Return: 2, Text: "get(x) = 1"},
	}
	anomalies := []Anomaly{{
		Name: "stale read", Summary: "the initial value 0 was observed after 1 had replaced it", Count: 1,
		Ops: []int{0, 1}, Why: []string{"it returned before the next one began"},
	}}
	file := version1(t)
	for name, text := range map[string]string{
		"plain":         file,
		"gzipped":       gzipped(file),
		"no last break": strings.TrimSpace(file),
		"edited":        "\ufeff# a note\r\n" + strings.ReplaceAll(file, "\n", " \r\n\r\n// another\r\n"),
		"new fields":    strings.ReplaceAll(file, "}\n", `,"later":[{}]}`+"\n"),
	} {
		got, found, err := ReadFrom(strings.NewReader(text))
		if err != nil || !reflect.DeepEqual(got, want) || !reflect.DeepEqual(found, anomalies) {
			t.Errorf("%s: got %+v, %+v, %v\nwant %+v", name, got, found, err, want)
		}
	}
	var out strings.Builder
	if err := WriteTo(&out, want, anomalies); err != nil || out.String() != file {
		t.Errorf("WriteTo: %v\n%s", err, &out)
	}
}

func TestVersion2(t *testing.T) {
	file, err := os.ReadFile("testdata/v2.jsonl") // never change it
	if err != nil {
		t.Fatal(err)
	}
	want := &Log{Workload: "queue", Initial: Nil, Ops: []Op{
		{Outcome: OK, Call: 1, Return: 2, Steps: []Step{{Func: Receive, Key: Nil, Value: 7}}},
		{Call: 3, Return: 4, Steps: []Step{{Func: Ack, Key: Nil, Value: 7}}, Error: "EOF"},
		{Client: 1, Outcome: Failed, Doubtful: true, Call: 5, Return: 6, Steps: []Step{{Func: Enqueue, Key: Nil, Value: 8}}, Error: "not done: EOF"},
	}}
	if got, _, err := ReadFrom(bytes.NewReader(file)); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
	var out strings.Builder
	if err := WriteTo(&out, want, nil); err != nil || out.String() != string(file) {
		t.Errorf("WriteTo: %v\n%s", err, &out)
	}
}

func TestCutOffAnywhere(t *testing.T) {
	for _, file := range []string{strings.TrimSpace(version1(t)), gzipped(version1(t))} {
		for n := range len(file) {
			if _, _, err := ReadFrom(strings.NewReader(file[:n])); err == nil {
				t.Fatalf("no error for %q", file[:n])
			}
		}
	}
}

func TestDamagedFiles(t *testing.T) {
	file := version1(t)
	edit := func(old, new string) string { return strings.Replace(file, old, new, 1) }
	for _, c := range [][2]string{
		{"\n# nothing\n", "the file is empty"},
		{`{"format":"distkit-history","version":4,"operations":"many"}`, "line 1: the history has version 4 of the format, and this program reads up to version 3"},
		{`{"type":"invoke"}`, "line 1: not a saved history"},
		{edit(`"operations":6`, `"operations":7`), "line 7: the file is cut off after 6 of 7 operations"},
		{edit(`"operations":6`, `"operations":5`), "line 7: there are more than the 5 operations"},
		{edit(`"operations":6`, `"operations":10000001`), "line 1: 10000001 operations are more than the limit"},
		{edit(`[0,1]`, `[0,6]`), "line 1: the anomaly \"stale read\" refers to an operation"},
		{edit(`"ok"`, `"fine"`), `line 2: the outcome is "fine"`},
		{edit(`"call":4000000,`, ``), `line 3: an operation needs "client", "call"`},
		{edit(`"call":4000000`, `"call":"4ms"`), `line 3: unexpected string in `},
		{edit(`"call":4000000`, `"call":6000000`), `line 3: the operation returns before its call`},
		{edit(`"write"`, `"put"`), `line 2: a step has the unknown function "put"`},
		{edit(`,"value":0`, ``), `line 3: a read step needs "value"`},
		{edit(`"value":1`, `"value":1.5`), `line 2: "1.5" is not a value`},
		{edit(`"list":[]`, `"list":[[1]]`), `line 6: "[1]" is not a value`},
		{edit(`"list":[]`, `"list":7`), `line 6: unexpected number`},
		{"\xff\xfe{\x00", "UTF-16"},
		{"{\x00\"\x00", "UTF-16"},
		{"PK\x03\x04", "compressed with zip"},
		{gzipped(gzipped(file)), "gzip twice"},
		{strings.Repeat("x", MaxOpSize+1), "line 1: the line is longer than the limit of 32 MiB"},
	} {
		if _, _, err := ReadFrom(strings.NewReader(c[0])); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("got %v, want %s", err, c[1])
		}
	}
}

func TestLimitsOfALine(t *testing.T) {
	const header = `{"format":"distkit-history","version":1,"workload":"set","operations":1`
	const op = header + "}\n" + `{"client":0,"outcome":"ok","call":1,"return":2`
	many, deep := "["+strings.Repeat("{},", MaxValues)+"{}]}", strings.Repeat("[", MaxDepth)+strings.Repeat("]", MaxDepth)+"}"
	for i, test := range []struct {
		file string
		want error
	}{
		{header + `,"anomalies":` + many, ErrTooMany},
		{op + `,"steps":` + many, ErrTooMany},
		{op + `,"later":` + deep, ErrTooDeep},
		{op + `,"later":` + deep[1:len(deep)-2] + "}", nil},
		{op + `,"text":"\"` + deep + `"}`, nil},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := ReadFrom(strings.NewReader(test.file))
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, test.want) || used > 2*MaxOpSize {
			t.Errorf("file %d: %v after allocating %d bytes, want %v", i, err, used, test.want)
		}
	}
}

func TestDecompressionBomb(t *testing.T) {
	text, err := Unpack(strings.NewReader(strings.Repeat(gzipped(strings.Repeat(" ", 1<<20)), 1000)))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, text); n > 2*MaxOpSize || err == nil || !strings.Contains(err.Error(), "limit of 200 times") {
		t.Errorf("read %d bytes: %v", n, err)
	}
}

func FuzzReadFrom(f *testing.F) {
	f.Add(version1(f))
	f.Fuzz(func(t *testing.T, file string) {
		var written [2]string
		for i := range written {
			l, anomalies, err := ReadFrom(strings.NewReader(file))
			if err != nil && i == 0 {
				return
			} else if err != nil {
				t.Fatalf("%v in what was written:\n%s", err, file)
			}
			var out strings.Builder
			WriteTo(&out, l, anomalies)
			file, written[i] = out.String(), out.String()
		}
		if written[0] != written[1] {
			t.Errorf("saving changes\n%sinto\n%s", written[0], written[1])
		}
	})
}

func FuzzScanAgreesWithJSON(f *testing.F) {
	scanned := 0
	for line := range strings.Lines(version1(f)) {
		line := []byte(strings.TrimSpace(line))
		if f.Add(line); new(savedOp).scan(line) {
			scanned++
		}
	}
	if scanned != 4 {
		f.Errorf("%d lines take the fast path, want 4", scanned)
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		var fast, slow savedOp
		if !fast.scan(line) {
			return
		}
		if err := decode(line, &slow); err != nil || !reflect.DeepEqual(fast, slow) {
			t.Errorf("scan: %+v\nencoding/json: %+v, %v", fast, slow, err)
		}
	})
}
