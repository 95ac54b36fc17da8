package capture

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	goruntime "runtime"
	"testing"

	"github.com/distkit/dist/runtime/events"
)

// TestSaid reads what this test has said. With -v the release of Go has to be in releases.
func TestSaid(t *testing.T) {
	Start(t)
	t.Run("sub", func(t *testing.T) {
		_, _, line, _ := goruntime.Caller(0)
		t.Log("two\nlines")
		log, err := Output(t)
		if err != nil {
			t.Fatal(err)
		}
		got := Parse(t.Name(), log, ".")
		if len(got) != 1 || got[0].Text != "two\nlines" || got[0].Outcome != "" || got[0].File != fmt.Sprintf("said_test.go:%d", line+1) {
			t.Errorf("package testing keeps what a test says in another way than this Go's: %+v of %q", got, log)
		}
	})
}

func TestSayings(t *testing.T) {
	dir := t.TempDir()
	source := "package x\n\tt.Errorf(\n\tt.Logf(\n\tcheck(t)\n"
	if err := os.WriteFile(filepath.Join(dir, "x_test.go"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	log := `    x_test.go:3: put k: no answer
    x_test.go:2: order-5 = "v19"; want:
        {
            "v26"
        }
    x_test.go:9: dist: cluster abc-1: started node-1
    --- FAIL: TestX/sub_1 (0.00s)
        x_test.go:4: wrong
            y_test.go:1: in the text
        --- PASS: TestX/sub_1/deeper (0.00s)
            x_test.go:3: well
    x_test.go:4: at last
`
	want := []events.Event{
		{Kind: events.Said, Test: "TestX", File: "x_test.go:3", Text: "put k: no answer"},
		{Kind: events.Said, Test: "TestX", File: "x_test.go:2", Text: "order-5 = \"v19\"; want:\n{\n    \"v26\"\n}", Outcome: events.Failed},
		{Kind: events.Said, Test: "TestX/sub_1", File: "x_test.go:4", Text: "wrong\ny_test.go:1: in the text"},
		{Kind: events.Said, Test: "TestX/sub_1/deeper", File: "x_test.go:3", Text: "well"},
		{Kind: events.Said, Test: "TestX", File: "x_test.go:4", Text: "at last"},
	}
	if got := Parse("TestX", []byte(log), dir); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	// By a helper alone.
	Notef(t, "checked %d operations", 7)
	got := Parse(t.Name(), []byte("    x_test.go:4: checked 7 operations\n    node-1: output\n    x_test.go:4: wrong\n    x_test.go:3: a log\n"), dir)
	if len(got) != 2 || got[0].Text != "wrong" || got[0].Outcome != events.Failed || got[1].Outcome != "" {
		t.Errorf("%+v", got)
	}
}
