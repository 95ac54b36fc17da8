package goflags

import (
	"iter"
	"maps"
)

// A role says what a flag of go test means for the programs that dist builds.
type role int

const (
	irrelevant role = iota // does not change an executable
	verbatim               // is passed on as it is
	file                   // is passed on; its value is a path
	command                // is passed on; its value is a path followed by arguments
	patterns               // is passed on; its value is a list of package patterns
	perPackage             // is passed on; its value is "[pattern=]arguments", and it can be repeated
)

// switches are the flags of go test that take no separate value.
var switches = map[string]role{
	"a": verbatim, "asan": verbatim, "buildvcs": verbatim, "cover": verbatim, "linkshared": verbatim,
	"msan": verbatim, "race": verbatim, "trimpath": verbatim,

	"artifacts": irrelevant, "benchmem": irrelevant, "c": irrelevant, "failfast": irrelevant, "fullpath": irrelevant,
	"json": irrelevant, "modcacherw": irrelevant, "n": irrelevant, "short": irrelevant, "v": irrelevant,
	"work": irrelevant, "x": irrelevant,
}

// options are the flags of go test that take a value.
var options = map[string]role{
	"buildmode": verbatim, "compiler": verbatim, "covermode": verbatim, "installsuffix": verbatim, "mod": verbatim, "tags": verbatim,
	"modfile": file, "overlay": file, "pgo": file, "pkgdir": file,
	"toolexec": command,
	"coverpkg": patterns,
	"asmflags": perPackage, "gccgoflags": perPackage, "gcflags": perPackage, "ldflags": perPackage,

	"coverprofile": irrelevant, // it implies -cover, which the test binary knows
	"bench":        irrelevant, "benchtime": irrelevant, "blockprofile": irrelevant, "blockprofilerate": irrelevant,
	"count": irrelevant, "cpu": irrelevant, "cpuprofile": irrelevant, "debug-actiongraph": irrelevant,
	"debug-runtime-trace": irrelevant, "debug-trace": irrelevant, "exec": irrelevant, "fuzz": irrelevant,
	"fuzzminimizetime": irrelevant, "fuzztime": irrelevant, "list": irrelevant, "memprofile": irrelevant,
	"memprofilerate": irrelevant, "mutexprofile": irrelevant, "mutexprofilefraction": irrelevant, "o": irrelevant,
	"outputdir": irrelevant, "p": irrelevant, "parallel": irrelevant, "run": irrelevant, "shuffle": irrelevant,
	"skip": irrelevant, "timeout": irrelevant, "trace": irrelevant, "vet": irrelevant,
}

func roleOf(name string) role { return max(switches[name], options[name]) }

// Lookup reports whether go test has a flag, and whether the flag is a switch, which takes no separate value.
func Lookup(name string) (isSwitch, known bool) {
	_, isSwitch = switches[name]
	_, isOption := options[name]
	return isSwitch, isSwitch || isOption
}

// Names returns the names of the flags of go test, except -C and -args, in no particular order.
func Names() iter.Seq[string] {
	all := maps.Clone(switches)
	maps.Copy(all, options)
	return maps.Keys(all)
}
