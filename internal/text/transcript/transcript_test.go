package transcript

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

func parse(output string) *Test {
	return Parse("TestX", output, func(line string) (text, framing string) {
		text, framing, _ = strings.Cut(line, "^")
		return text, framing
	})
}

func TestCause(t *testing.T) {
	const begun, fails = "^=== RUN   TestX\n", "^=== FAILING TestX\n"
	for output, want := range map[string]string{
		begun + "    a.go:1: log\n    a.go:2: wrong\n" + fails + "    a.go:3: later\n" + fails:            "a.go:2: wrong",
		begun + "    my dir/a.go:2: \n        Error: unequal\n" + fails:                                   "my dir/a.go:2: \n    Error: unequal",
		begun + "    a.go:1: log\n^=== RUN   TestX/a\n    a.go:2: wrong\n^=== FAILING TestX/a\n" + fails:  "a.go:2: wrong",
		begun + "    a.go:1: log\nof a server\n" + fails:                                                  "",
		begun + "^=== RUN   TestX/a\n^=== FAILING TestX/a\n^=== NAME  TestX\n    a.go:1: later\n" + fails: "",
	} {
		if got := parse(output).Cause; got != want {
			t.Errorf("%q: got %q, want %q", output, got, want)
		}
	}
}

func TestEventsAreReadBack(t *testing.T) {
	sub := &Test{Name: "TestX/a/b", HasBegun: true, Verdict: Skip, Acts: []Act{{Line: "a.go:2: not today"}}}
	want := &Test{Name: "TestX", HasBegun: true, Verdict: Fail, Elapsed: time.Second, Acts: []Act{{Line: ""}, {Key: "k", Value: "v w"}, {Subtest: sub}}}
	var output strings.Builder
	for _, e := range want.Events() {
		json.NewEncoder(&output).Encode(e)
	}
	if got := ParseJSON(output.String()).Root().Find("TestX"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v from\n%s", got, &output)
	}
}

func TestParseJSON(t *testing.T) {
	p := ParseJSON(`go: downloading example.com/dep v1.0.0
{"Action":"run","Test":"TestX"}
{"Action":"output","Test":"TestX","Output":"    a long "}
{"Action":"output","Test":"TestX","Output":"line\n"}
{"Action":"output","Output":"found leaks\n"}
{"Action":"output","Output":"FAIL\texample.com/kv\t0.1s\n"}
{"Action":"fail","FailedBuild":"example.com/kv"}
`)
	if x := p.Root().Find("TestX"); !x.HasFailed() || !reflect.DeepEqual(x.Acts, []Act{{Line: "a long line"}}) {
		t.Errorf("a test that has not ended is %+v", x)
	}
	if p.Verdict != Fail || !p.IsNotBuilt || p.Output != "go: downloading example.com/dep v1.0.0\nfound leaks\n" {
		t.Errorf("got %+v", p)
	}
}

func TestAttrKeepsItsSpaces(t *testing.T) {
	for _, want := range []string{"", "v", " a  b\tc "} {
		if got := parse("^=== RUN   TestX\n^=== ATTR  TestX T " + want + "\n").Attr("T"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
