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

func TestEventsAreReadBack(t *testing.T) {
	sub := &Test{Name: "TestX/a/b", HasBegun: true, Verdict: Skip, Acts: []Act{{Line: "a.go:2: not today"}}}
	want := &Test{Name: "TestX", HasBegun: true, Verdict: Fail, Elapsed: time.Second, Acts: []Act{{Line: ""}, {Key: "k", Value: "v w"}, {Subtest: sub}}}
	var output strings.Builder
	for e := range want.Events() {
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
