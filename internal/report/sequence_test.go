package report

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/report/sample"
)

func TestSequence(t *testing.T) {
	var in, page bytes.Buffer
	if err := sample.Announce(&in); err != nil {
		t.Fatal(err)
	}
	for _, fields := range []string{
		`"t":2,"node":"api-1","peer":"db-1","text":"<script>begin","bytes":9`,
		`"t":3,"node":"api-1","peer":"db-1","text":"commit","bytes":9,"what":"reply-outage","reason":"charged twice"`,
		`"t":4,"node":"api-1","peer":"db-1","text":"again","what":"outage"`,
		`"t":1,"dur":4,"peer":"api-1","text":"call 1","out":"500"`,
		`"t":6,"node":"db-1","text":"the link is back"`,
	} {
		fmt.Fprintf(&in, `{"kind":"exchange","test":"TestLeaderSurvivesCrash","in":"g1",%s}`+"\n", fields)
	}
	run, err := Read(&in)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, row := range sequencesOf(run, Analyze(run))[0].Rows {
		got = append(got, fmt.Sprintf("%s|%s|%v|%v", row.Class, row.Text, row.Request, row.Reply))
	}
	want := []string{
		"call|call 1|&{4 43 false}|<nil>",
		"|<script>begin|&{43 82 false}|&{82 43 false}",
		"broken|commit (reply-outage)|&{43 82 false}|&{82 59 true}",
		"|again|&{43 66 true}|<nil>",
		"call|call 1: 500|<nil>|&{43 4 false}",
		"remark|the link is back|<nil>|<nil>",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got rows\n%q, want\n%q", got, want)
	}
	if err := Write(&page, run, ""); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"&lt;script&gt;begin</text>", "<code>commit</code> fails if its reply is lost", ".sequence {"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
