package spelling

import (
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	keys := []string{"max_nodes", "mode", "min", "start_timeout", "stop_timeout"}
	tests := []struct{ got, want string }{
		{"max_node", "max_nodes"},
		{"maxnodes", "max_nodes"},
		{"Max-Nodes", "max_nodes"},
		{"mdoe", "mode"},
		{"starttimeout", "start_timeout"},
		{"timeout", ""},
		{"", ""},
		{"x", ""},
		{"whatever", ""},
		{strings.Repeat("max_nodes", 1000), ""},
	}
	for _, test := range tests {
		if got := Nearest(test.got, keys); got != test.want {
			t.Errorf("Nearest(%q) = %q, want %q", test.got, got, test.want)
		}
	}
}
