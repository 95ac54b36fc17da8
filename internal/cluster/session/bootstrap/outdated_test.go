package bootstrap

import (
	"reflect"
	"testing"
	"time"

	"github.com/distkit/dist/requirement"
)

func TestDirectives(t *testing.T) {
	got := directives([]byte(`//dist:nodes=9 of the file

package kv

// TestOne has one.
//
//dist:nodes=3 ports=a,b // and says why
//dist:ignore unused which is for distvet
func TestOne(t *testing.T) {}

//dist:nodes=2

func TestApart(t *testing.T) {}

func TestNone(t *testing.T) {}

//dist:nodes=3 group=a
// Prose.
//
//dist:nodes=4 program=b
func TestGroups(t *testing.T) {}

//dist:reuse
func BenchmarkLast(b *testing.B) {
	source := ` + "`" + `
//dist:nodes=7
func TestTwice(t *testing.T) {}
` + "`" + `
}

//dist:nodes=8
func TestTwice(t *testing.T) {}
`))
	want := map[string]directive{
		"TestOne":       {[][]string{{"nodes=3", "ports=a,b"}}, 7},
		"TestGroups":    {[][]string{{"nodes=3", "group=a"}, {"nodes=4", "program=b"}}, 20},
		"BenchmarkLast": {[][]string{{"reuse"}}, 23},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("directives() = %v, want %v", got, want)
	}
}

func TestDiffers(t *testing.T) {
	r := requirement.Requirement{Nodes: 3, Ports: []string{"a", "b"}, Reuse: true, Timeout: 90 * time.Second}
	for want, words := range map[string][]string{
		"":            {"nodes=3", "ports=b,a", "reuse", "timeout=1m30s"},
		"node=3":      {"node=3"},
		"nodes=4":     {"nodes=4", "reuse"},
		"min=2":       {"nodes=3", "min=2"},
		"ports=a":     {"ports=a"},
		"program=x":   {"nodes=3", "program=x"},
		"optional":    {"reuse", "optional"},
		"simulate":    {"nodes=3", "simulate"},
		"reuse=yes":   {"reuse=yes"},
		"timeout=91s": {"timeout=91s"},
	} {
		if got := differs([][]string{words}, r); got != want {
			t.Errorf("differs(%q) = %q, want %q", words, got, want)
		}
	}
	if got := differs([][]string{{"timeout=90s", "reuse"}}, r); got != "" {
		t.Errorf("differs() = %q", got)
	}
}

func TestDiffersByGroup(t *testing.T) {
	r := requirement.Requirement{Reuse: true, Groups: []requirement.Group{{Name: "a", Nodes: 3}, {Name: "b", Nodes: 4, Program: "b"}}}
	for _, test := range []struct {
		want  string
		lines [][]string
	}{
		{"", [][]string{{"nodes=3", "group=a", "reuse"}, {"nodes=4", "program=b"}}},
		{"nodes=4", [][]string{{"nodes=4", "group=a"}}},
		{"nodes=3", [][]string{{"nodes=3", "program=b"}}},
		{"simulate", [][]string{{"nodes=4", "program=b", "simulate"}}},
		{"group=c", [][]string{{"group=c", "nodes=3"}}},
		{"nodes=3", [][]string{{"nodes=3"}}},
	} {
		if got := differs(test.lines, r); got != test.want {
			t.Errorf("differs(%q) = %q, want %q", test.lines, got, test.want)
		}
	}
	if got := differs([][]string{{"nodes=3", "group=a"}}, requirement.Requirement{Nodes: 3}); got != "group=a" {
		t.Errorf("a group that the bootstrap does not have: %q", got)
	}
}
