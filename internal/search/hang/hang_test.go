package hang

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/text/nodeset"
)

func TestDescribeWaits(t *testing.T) {
	goroutine := func(state, function string) string {
		return "goroutine 7 [" + state + "]:\nsync.wait()\n\t/go/sync/wait.go:1 +0x1\n" + function + "()\n\t/src/kv.go:12 +0x1\n\n"
	}
	idle := goroutine("IO wait", "main.serve") + goroutine("select", "net/http.loop")
	locked := goroutine("sync.Mutex.Lock, 2 minutes", "main.put")
	got := Waits(map[string]string{"node-1": idle, "node-2": idle + locked + locked, "node-3": ""})
	want := []string{
		"node-2: main.put waits for a lock at kv.go:12",
		nodeset.Format([]string{"node-1", "node-2"}) + ": main.serve waits for I/O at kv.go:12",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
