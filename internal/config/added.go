package config

import (
	"maps"
	"slices"
	"strings"
)

// With returns the program with the arguments and the variables, each NAME=value, that a test adds. It returns p if there are none.
// isGo reports whether the program is written in Go, and is called only if that matters.
func (p *Program) With(args, env []string, isGo func(*Program) bool) *Program {
	if len(args)+len(env) == 0 {
		return p
	}
	with := *p
	at := p.placeOf(args, isGo)
	with.Args = slices.Concat(p.Args[:at], args, p.Args[at:])
	if p.IfGlobal != nil {
		other := *p
		other.Args, other.IfGlobal = p.IfGlobal.Args, nil
		with.IfGlobal = &Alternative{p.IfGlobal.Flag, other.With(args, nil, isGo).globalArgs()}
	} else if len(args) > 0 && isFlag(args[0]) && at > 0 && isWord(p.Args[at-1]) && isGo(p) {
		with.IfGlobal = p.beforeWords(args, at)
	}
	with.Env = make(map[string]string)
	maps.Copy(with.Env, p.Env)
	for _, v := range env {
		name, value, _ := strings.Cut(v, "=")
		with.Env[name] = value
	}
	return &with
}

// An Alternative has the arguments for a program in Go whose own flags include one that a test has added.
type Alternative struct {
	Flag string // its name, without dashes
	Args []string
}

// globalArgs returns the arguments for the case that no word is a subcommand.
func (p *Program) globalArgs() []string {
	if p.IfGlobal != nil {
		return p.IfGlobal.Args
	}
	return p.Args
}

// isWord reports whether an argument may be a subcommand.
func isWord(arg string) bool {
	return !isFlag(arg) && !strings.Contains(arg, "{{") && !strings.ContainsAny(arg, `/\.`)
}

// beforeWords returns the arguments for the case that the words before an index are operands. Only the program can tell.
func (p *Program) beforeWords(added []string, index int) *Alternative {
	at := placeOfFlags(p.Args[:index], added, func(string) bool { return false })
	name, _, _ := strings.Cut(strings.TrimLeft(added[0], "-"), "=")
	return &Alternative{name, slices.Concat(p.Args[:at], added, p.Args[at:])}
}

// placeOf returns the index in p.Args at which more arguments go.
func (p *Program) placeOf(added []string, isGo func(*Program) bool) int {
	last := len(p.Args)
	if last == 0 || len(added) == 0 || !isFlag(added[0]) {
		return last
	}
	if !isGo(p) {
		if endsWithDirectory(p.Args) {
			return last - 1
		}
		return last
	}
	if p.Package != "" {
		return placeOfFlags(p.Args, added, isWord)
	}
	fixed := p.Command[1:]
	all := slices.Concat(fixed, p.Args)
	at := placeOfFlags(all, added, isWord) - len(fixed)
	if at < 0 || slices.Contains(all, "--") { // after that, a command runs another program, which the flags are for
		return last
	}
	return at
}

func isFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// endsWithDirectory reports whether the last argument is certainly an operand, and the node's directory. Nothing else is certain
// about a program in another language: its first arguments may be for an interpreter, and a flag may take two values.
func endsWithDirectory(args []string) bool {
	n := len(args)
	return n > 1 && args[n-1] == "{{.Dir}}" && isFlag(args[n-2]) && strings.Contains(args[n-2], "=")
}

// placeOfFlags returns where more flags go among the arguments of a Go program. That is as late as possible, so that they override earlier
// ones, but before the operands, at which many programs stop reading flags: server [flags] DIR. A subcommand has its flags after it.
func placeOfFlags(args, added []string, isSubcommand func(string) bool) int {
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	words := len(args) // where the arguments after the last flag begin
	for words > 0 && !isFlag(args[words-1]) {
		words--
	}
	operands := len(args)
	for operands > words && !isSubcommand(args[operands-1]) {
		operands--
	}
	switch {
	case operands == len(args), operands == 0 && !isWord(args[0]) && !strings.Contains(args[0], ".Dir}}"): // a script or a configuration file comes first
		return len(args)
	case operands == words && words > 0 && !strings.Contains(args[words-1], "="):
		if givesValue(added, args[words-1]) {
			return words + 1
		}
		return words - 1 // the word after "-dir" may be its value or an operand, and this place is right for both
	}
	return operands
}

// givesValue reports whether some arguments show that a flag takes a value, because they give it one.
func givesValue(args []string, flag string) bool {
	flag = strings.TrimLeft(flag, "-")
	for i, arg := range args {
		if !isFlag(arg) {
			continue
		}
		arg = strings.TrimLeft(arg, "-") // package flag takes one dash or two
		if value, ok := strings.CutPrefix(arg, flag+"="); ok {
			return value != "true" && value != "false"
		}
		if arg == flag {
			return i+1 < len(args) && !isFlag(args[i+1])
		}
	}
	return false
}
