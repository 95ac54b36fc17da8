package crashlog

import (
	"slices"
	"strings"
	"testing"
)

func TestCauseSurvivesLongDump(t *testing.T) {
	const (
		crashed = "\n\ngoroutine 7 [running]:\nmain.elect()\n\t/src/main.go:12 +0x1d\n"
		idle    = "\ngoroutine 9 [IO wait]:\nnet.(*conn).Read(0xc0, {0x1, 0x2})\n\t/go/net.go:1\ncreated by main.serve in goroutine 1\n\t/src/main.go:30\n"
	)
	for name, test := range map[string]struct{ log, want string }{
		"goroutines":    {"panic: no quorum" + crashed + strings.Repeat(idle, 5000), "main.elect"},
		"labels":        {"panic: no quorum" + strings.ReplaceAll(crashed+strings.Repeat(idle, 500), "]:", `] {shard: a}:`), "main.elect"},
		"wide message":  {"panic: no quorum" + strings.Repeat(" x", 1<<17) + crashed, "main.elect"},
		"long message":  {"panic: no quorum" + strings.Repeat("\n\tentry", 2000) + crashed, "main.elect"},
		"Java":          {"java.lang.StackOverflowError\n" + strings.Repeat("\tat a.B.elect(B.java:3)\n", 1024), "a.B.elect"},
		"survived dump": {"panic: no quorum" + crashed + strings.Repeat(idle, 500) + chatter(1000), ""},
	} {
		c := Find(Tail(strings.NewReader(chatter(2000)+"\n"+test.log), 1000))
		if function, _, _ := strings.Cut(c.Site, " "); function != test.want {
			t.Errorf("%s: got %.40q at %q, want a cause in %q", name, c.Message, c.Site, test.want)
		}
	}
}

func TestTail(t *testing.T) {
	if got, want := Tail(strings.NewReader("a\nb\r\n\nc\n\n\n"), 3), []string{"b", "", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
