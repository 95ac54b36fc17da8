package events

import "testing"

func TestAddressesBecomeNames(t *testing.T) {
	names := make(Addresses)
	names.Learn(&Event{Kind: Start, Node: "node-2", Addrs: []string{"raft=127.3.4.5:7000", "=127.0.4.0", "=fdd1:5700::4"}})
	for text, want := range map[string]string{
		"dial 127.3.4.5:7000: refused":     "dial node-2:raft: refused",
		"127.3.4.5:70001 is another port":  "127.3.4.5:70001 is another port",
		"from 127.0.4.0:41 and 127.0.4.0.": "from node-2:41 and node-2.",
		"[fdd1:5700::4]:80, fdd1:5700::4":  "node-2:80, node-2",
		"127.0.4.01 and fdd1:5700::41":     "127.0.4.01 and fdd1:5700::41",
	} {
		if got := names.Replace(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
