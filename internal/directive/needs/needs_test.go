package needs

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/requirement"
)

func TestString(t *testing.T) {
	for _, test := range []struct {
		r    requirement.Requirement
		want string
	}{
		{requirement.Requirement{}, ""},
		{requirement.Requirement{Nodes: 3}, "nodes=3"},
		{requirement.Requirement{Timeout: 2 * time.Minute, Optional: true}, "optional timeout=2m"},
		{requirement.Requirement{Timeout: 3 * time.Hour}, "timeout=3h"},
		{requirement.Requirement{Timeout: 3*time.Hour + 5*time.Second}, "timeout=3h0m5s"},
		{requirement.Requirement{Nodes: 3, Min: 2, Program: "etcd", Ports: []string{"a", "b"}, Reuse: true, Shared: true, Optional: true, Timeout: 1500 * time.Millisecond, Simulate: true},
			"nodes=3 min=2 program=etcd ports=a,b reuse shared optional timeout=1.5s simulate"},
		{requirement.Requirement{Optional: true, Groups: []requirement.Group{{Name: "broker", Nodes: 3, Min: 2, Program: "nats", Ports: []string{"client"}}, {Name: "worker", Nodes: 4, Late: true}}},
			"nodes=3 min=2 program=nats ports=client group=broker optional; nodes=4 late group=worker"},
	} {
		if got := Format(test.r); got != test.want {
			t.Errorf("%#v is %q, want %q", Format(test.r), got, test.want)
		}
	}
}

func TestValidate(t *testing.T) {
	for _, test := range []struct {
		r    requirement.Requirement
		want string
	}{
		{requirement.Requirement{}, ""},
		{requirement.Requirement{Nodes: 3, Min: 3, Program: "etcd", Shared: true, Ports: []string{"a"}}, ""},
		{requirement.Requirement{Min: 3}, ""},
		{requirement.Requirement{Nodes: -1}, "nodes=-1: a cluster has at least 1 node"},
		{requirement.Requirement{Nodes: 100000}, "nodes=100000: a cluster has at most 4096 nodes"},
		{requirement.Requirement{Min: 5000}, "min=5000: a cluster has at most 4096 nodes"},
		{requirement.Requirement{Nodes: 3, Min: 4}, "min=4 is more than nodes=3"},
		{requirement.Requirement{Program: "a b"}, "program=a b: a program's name is of letters, digits, '-' and '_', begins with a letter or a digit and has 64 characters at most"},
		{requirement.Requirement{Ports: []string{"a", "b", "a"}}, "ports=a,b,a: port a is named twice"},
		{requirement.Requirement{Ports: []string{"a", ""}}, "ports=a,: the name of a port is empty"},
		{requirement.Requirement{Ports: []string{"1a"}}, "ports=1a: \"1a\" is not a valid port name: letters, digits, '-' and '_', beginning with a letter, 64 characters at most"},
		{requirement.Requirement{Nodes: 3, LateNodes: 4}, "late=4 is more than nodes=3, which counts the late nodes too"},
		{requirement.Requirement{Nodes: 3, LateNodes: 1, Shared: true}, "late=1 and shared exclude each other: a test cannot start a node that others use"},
		{requirement.Requirement{Timeout: -time.Second}, "timeout=-1s: a timeout is longer than 0"},
		{build("nodes=3 group=a; nodes=4 min=1 ports=x group=b"), ""},
		{build("nodes=3 group=a; nodes=4 group=A"), "two groups are called A: group names must differ by more than case"},
		{build("nodes=3 group=a; min=4 group=b"), "group b names no size: add nodes=N"},
		{build("nodes=3 group=a; nodes=4 min=5 group=b"), "group b: min=5 is more than nodes=4"},
		{requirement.Requirement{Shared: true, Groups: []requirement.Group{{Name: "a", Nodes: 3}, {Name: "b", Nodes: 4, Late: true}}}, "group b has late nodes, and a shared test cannot start a node that others use"},
		{build("nodes=4000 group=a; nodes=97 group=b"), "4097 nodes in all: a cluster has at most 4096"},
		{build("nodes=4 group=1"), "group=1: a group's name is of letters, digits, '-' and '_', begins with a letter and has 64 characters at most"},
		{requirement.Requirement{Nodes: 2, Groups: build("nodes=3 group=a").Groups}, "nodes=2 belongs to none of the groups a: name its group"},
	} {
		got := ""
		if err := Validate(test.r); err != nil {
			got = err.Error()
		}
		if got != test.want {
			t.Errorf("%#v: %q, want %q", Format(test.r), got, test.want)
		}
	}
}

// build makes a Requirement of words without the directive package, which
// imports this one. Between the directives of groups there is a semicolon.
func build(words string) (r requirement.Requirement) {
	for words := range strings.SplitSeq(words, ";") {
		one := buildOne(words)
		if _, name, ok := strings.Cut(words, WordGroup+"="); ok {
			name, _, _ = strings.Cut(name, " ")
			r.Groups = append(r.Groups, GroupOf(name, one))
			one = ofTest(one)
		}
		one.Groups = r.Groups
		r = or(r, one)
		r.Groups = one.Groups
	}
	return r
}

func buildOne(words string) (r requirement.Requirement) {
	for w := range strings.FieldsSeq(words) {
		name, v, _ := strings.Cut(w, "=")
		switch name {
		case WordNodes:
			fmt.Sscan(v, &r.Nodes)
		case WordMin:
			fmt.Sscan(v, &r.Min)
		case WordProgram:
			r.Program = v
		case WordPorts:
			r.Ports = strings.Split(v, ",")
		case WordReuse:
			r.Reuse = true
		case WordShared:
			r.Shared = true
		case WordOptional:
			r.Optional = true
		case WordTimeout:
			r.Timeout, _ = time.ParseDuration(v)
		}
	}
	return r
}

func TestMerge(t *testing.T) {
	for _, test := range []struct{ directive, call, want, conflict string }{
		{"", "", "", ""},
		{"nodes=3", "", "nodes=3", ""},
		{"", "nodes=3", "nodes=3", ""},
		{"nodes=3", "nodes=3", "nodes=3", ""},
		{"nodes=5", "nodes=3", "nodes=3", ""}, // an upper bound
		{"nodes=3", "nodes=5", "nodes=3", "nodes: the directive says nodes=3, the call asks for more: nodes=5"},
		{"nodes=5 min=3", "nodes=4", "nodes=4 min=3", ""},
		{"nodes=5 min=3", "nodes=2", "nodes=2 min=3", "min: the directive says min=3, the call nodes=2"},
		{"nodes=3", "min=4", "nodes=3 min=4", "min: the directive says nodes=3, the call min=4"},
		{"min=2", "min=3", "min=2", "min: the directive says min=2, the call min=3"},
		{"program=etcd", "program=consul", "program=etcd", "program: the directive says program=etcd, the call program=consul"},
		{"nodes=3", "program=etcd shared", "nodes=3 program=etcd shared", ""},
		{"ports=a,b", "ports=b,a", "ports=a,b", ""},
		{"ports=a,b", "ports=a", "ports=a,b", "ports: the directive says ports=a,b, the call ports=a"},
		{"reuse", "optional", "reuse optional", ""},
		{"timeout=1m", "timeout=60s", "timeout=1m", ""},
		{"timeout=1m", "timeout=30s", "timeout=1m", "timeout: the directive says timeout=1m, the call timeout=30s"},

		// By group.
		{"nodes=3 group=a reuse; nodes=4 group=b", "", "nodes=3 group=a reuse; nodes=4 group=b", ""},
		{"", "nodes=3 group=a reuse; nodes=4 group=b", "nodes=3 group=a reuse; nodes=4 group=b", ""},
		{"timeout=1s", "nodes=3 group=a", "nodes=3 group=a timeout=1s", ""},
		{"nodes=3 group=a; nodes=4 ports=x group=b", "nodes=2 group=b optional", "nodes=3 group=a optional; nodes=2 ports=x group=b", ""},
		{"nodes=3 group=a; nodes=4 group=b", "nodes=5 group=b", "nodes=3 group=a; nodes=4 group=b", "nodes: group b: the directive says nodes=4, the call asks for more: nodes=5"},
		{"nodes=3 group=a; nodes=4 group=b", "nodes=5 group=c", "nodes=3 group=a; nodes=4 group=b", "group: the directive says group=a, b, the call group=c"},
		{"nodes=3 group=a", "nodes=3", "nodes=3 group=a", "group: the directive says group=a, the call nodes=3 without a group"},
		{"nodes=3", "nodes=3 group=a", "nodes=3 group=a", "group: the directive says nodes=3 without a group, the call group=a"},
	} {
		got, err := Merge(build(test.directive), build(test.call))
		conflict := ""
		if c := (*Conflict)(nil); errors.As(err, &c) {
			conflict = c.Word + ": " + c.Error()
		}
		if Format(got) != test.want || conflict != test.conflict {
			t.Errorf("Merge(%s, %s) = %s, %q; want %s, %q", test.directive, test.call, Format(got), conflict, test.want, test.conflict)
		}
	}
}

// Arguments that name no group are those of all programs.
func TestMergeArgs(t *testing.T) {
	call := requirement.Requirement{Args: []string{"-v"}, Env: []string{"A=1"}, Groups: []requirement.Group{{Name: "a", Args: []string{"-a"}}}}
	r, err := Merge(build("nodes=1 program=x group=a; nodes=1 program=y group=b; nodes=1 group=c"), call)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a": "[-v -a] [A=1]", "b": "[-v] [A=1]", "c": "[] []"} {
		if g, _ := FindGroup(r, name); fmt.Sprint(g.Args, g.Env) != want {
			t.Errorf("group %s: %v %v, want %s", name, g.Args, g.Env, want)
		}
	}
}

func TestMergeCopiesPorts(t *testing.T) {
	call := build("ports=a,b")
	r, _ := Merge(requirement.Requirement{}, call)
	r.Ports[0] = "x"
	if call.Ports[0] != "a" {
		t.Error("changing the result changed the argument")
	}
}

func TestWithDefault(t *testing.T) {
	for _, test := range []struct{ r, def, want string }{
		{"", "nodes=3 ports=a", "nodes=3 ports=a"},
		{"nodes=2", "nodes=3 ports=a", "nodes=2"},
		{"ports=b reuse", "nodes=3 ports=a optional", "nodes=3 ports=b reuse optional"},
		{"reuse", "nodes=3 group=a optional; nodes=1 group=b", "nodes=3 group=a reuse optional; nodes=1 group=b"},
		{"nodes=2 group=c", "nodes=3 group=a optional; nodes=1 group=b", "nodes=2 group=c"},
	} {
		if got := WithDefault(build(test.r), build(test.def)); Format(got) != test.want {
			t.Errorf("%s with default %s = %s, want %s", test.r, test.def, Format(got), test.want)
		}
	}
}

func TestJoin(t *testing.T) {
	for _, test := range []struct{ a, b, want string }{
		{"nodes=3", "nodes=5", "nodes=5"},
		{"nodes=3 min=2", "nodes=5 min=2", "nodes=5 min=2"},
		{"nodes=3 min=2", "nodes=5", "nodes=5"},
		{"nodes=3", "min=4", "nodes=4"},
		{"program=etcd ports=a", "program=consul ports=a", "ports=a"},
		{"program=etcd shared", "program=etcd shared", "program=etcd shared"},
		{"reuse optional", "reuse", "reuse"},
		{"timeout=1s", "timeout=2s", ""},
		{"nodes=3 group=a reuse", "nodes=5 group=a reuse; nodes=2 group=b", "nodes=5 group=a reuse; nodes=2 group=b"},
	} {
		if got := Join(build(test.a), build(test.b)); Format(got) != test.want {
			t.Errorf("Join(%s, %s) = %s, want %s", test.a, test.b, Format(got), test.want)
		}
	}
}

// What Join promises: each call still gets what it asks for.
func TestJoinThenMerge(t *testing.T) {
	var calls []requirement.Requirement
	for _, size := range []string{"", "nodes=2", "nodes=3", "min=2", "min=4", "nodes=5 min=2"} {
		for _, rest := range []string{"", "program=etcd shared", "ports=a,b reuse", "ports=b,a timeout=1s optional"} {
			calls = append(calls, build(size+" "+rest))
		}
	}
	for _, a := range calls {
		for _, b := range calls {
			j := Join(a, b)
			if err := Validate(j); err != nil {
				t.Errorf("Join(%s, %s) = %s: %v", Format(a), Format(b), Format(j), err)
			}
			for _, call := range []requirement.Requirement{a, b} {
				got, err := Merge(j, call)
				want := call
				want.Nodes, want.Ports = 0, nil // no size: takes the other's; ports: in the other's order
				if call.Nodes == 0 {
					call.Nodes = got.Nodes
				}
				got.Ports = nil
				want.Nodes = call.Nodes
				if err != nil || !Equal(got, want) {
					t.Errorf("Merge(Join(%s, %s) = %s, %s) = %s, %v", Format(a), Format(b), Format(j), Format(call), Format(got), err)
				}
			}
		}
	}
}

func TestSpread(t *testing.T) {
	r := build("nodes=5 min=2 group=a; nodes=3 group=b; nodes=4 min=1 group=c")
	for _, test := range []struct {
		n    int
		want string
	}{{12, "[5 3 4]"}, {11, "[5 3 3]"}, {9, "[5 3 1]"}, {8, "[4 3 1]"}, {6, "[2 3 1]"}} {
		if got := fmt.Sprint(Spread(r, test.n)); got != test.want {
			t.Errorf("of %d nodes the groups have %s, want %s", test.n, got, test.want)
		}
	}
}
