package distkit

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
)

func TestPrintNodes(t *testing.T) {
	set := []string{"beforeSave=panic", "beforeSend=sleep(300)"}
	c := &owned{Info: lease.Info{Nodes: []lease.NodeInfo{
		{Name: "node-1", Addr: map[string]string{"http": "127.1.2.3:80"}, State: lease.State{PID: 7, Up: true, Failpoints: set}},
		{Name: "node-2", State: lease.State{PID: 8, Up: true, Paused: true}},
		{Name: "node-3", State: lease.State{PID: 9, Reason: "ended by failpoint beforeSave", Failpoints: set}},
		{Name: "node-4"},
	}}}
	var b strings.Builder
	if err := c.printNodes(&b); err != nil {
		t.Fatal(err)
	}
	want := `  node-1  pid 7, failpoints beforeSave=panic beforeSend=sleep(300)  http=127.1.2.3:80
  node-2  pid 8, paused
  node-3  down: ended by failpoint beforeSave
  node-4  starting
`
	if b.String() != want {
		t.Errorf("it prints\n%swant\n%s", b.String(), want)
	}
}
