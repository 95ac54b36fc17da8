package config

import (
	"slices"
	"strings"
	"testing"
)

func isInGo(p *Program) bool { return p.Package != "" || slices.Contains(p.Command, "goserver") }

func TestAddedFlagsComeBeforeOperands(t *testing.T) {
	for _, want := range []string{
		"-new",
		"-a=1 -new",
		"-a 1 -new",
		"-a=1 -new {{.Dir}}",
		"-a 1 -new {{.Dir}}",
		"-a=1 -new data/ {{.Dir}}",
		"-a=1 -new -dir {{.Dir}}",
		"-new {{.Dir}}",
		"-a=1 serve -new",
		"serve -new {{.Dir}}",
		"server.py -new",
		"redis.conf --port 1 -new",
		"-a=1 -new -- -b",
	} {
		args := slices.DeleteFunc(strings.Fields(want), func(arg string) bool { return arg == "-new" })
		if got := strings.Join((&Program{Package: "./server", Args: args}).With([]string{"-new"}, nil, isInGo).Args, " "); got != want {
			t.Errorf("With(-new) of %q = %q, want %q", args, got, want)
		}
	}
	p := &Program{Args: []string{"-a=1", "{{.Dir}}"}}
	if got := p.With([]string{"more"}, nil, isInGo).Args; !slices.Equal(got, []string{"-a=1", "{{.Dir}}", "more"}) {
		t.Errorf("With(more) = %q, want the operand last", got)
	}
}

func TestAddedFlagOverridesOwn(t *testing.T) {
	p := &Program{Package: "./server", Args: []string{"-dir", "{{.Dir}}"}}
	for _, added := range [][]string{{"-dir", "other"}, {"-dir=other"}, {"--dir=other"}} {
		if got := p.With(added, nil, isInGo).Args; !slices.Equal(got[2:], added) {
			t.Errorf("With(%q) = %q, want them last", added, got)
		}
	}
}

func TestAddedFlagsOfACommand(t *testing.T) {
	for _, want := range []string{
		"-jar app.jar -new",
		"{{.Dir}}/redis.conf -new",
		"{{.Dir}} -new",
		"--replicaof localhost {{.Port}} -new",
		"-c script -- -new",
		"-a=1 -new {{.Dir}}",
	} {
		args := slices.DeleteFunc(strings.Fields(want), func(arg string) bool { return arg == "-new" })
		if got := strings.Join((&Program{Command: []string{"server"}, Args: args}).With([]string{"-new"}, nil, isInGo).Args, " "); got != want {
			t.Errorf("With(-new) of %q = %q, want %q", args, got, want)
		}
	}
}

func TestAddedFlagsOfACommandInGo(t *testing.T) {
	for _, test := range []struct{ command, want string }{
		{"goserver", "-id 1 -new {{.Dir}}"},
		{"goserver", "-new {{.Dir}}"},
		{"goserver serve", "-new {{.Dir}}"},
		{"goserver -dir", "{{.Dir}} -new"},
		{"goserver -config a.conf", "-new"},
		{"goserver", "exec ./other -- -a=1 -new"},
		{"goserver exec ./other --", "-a=1 -new"},
	} {
		args := slices.DeleteFunc(strings.Fields(test.want), func(arg string) bool { return arg == "-new" })
		p := &Program{Command: strings.Fields(test.command), Args: args}
		if got := strings.Join(p.With([]string{"-new"}, nil, isInGo).Args, " "); got != test.want {
			t.Errorf("With(-new) of %s %q = %q, want %q", test.command, args, got, test.want)
		}
	}
}

func TestBareWordMayBeAnOperand(t *testing.T) {
	for _, want := range []string{"-new data", "-a=1 -new data", "-new -a 1 data {{.Dir}}", "-new -v data"} {
		args := slices.DeleteFunc(strings.Fields(want), func(arg string) bool { return arg == "-new" })
		p := (&Program{Package: "./server", Args: args}).With([]string{"-new"}, nil, isInGo)
		if other := p.IfGlobal; other == nil || other.Flag != "new" || strings.Join(other.Args, " ") != want {
			t.Errorf("With(-new) of %q has the alternative %+v, want %q", args, other, want)
		}
	}
	p := (&Program{Package: "./server", Args: []string{"data"}}).With([]string{"-a=1"}, nil, isInGo).With([]string{"-b"}, nil, isInGo)
	if want := []string{"-a=1", "-b", "data"}; !slices.Equal(p.IfGlobal.Args, want) {
		t.Errorf("after two calls, the alternative is %q, want %q", p.IfGlobal.Args, want)
	}
}
