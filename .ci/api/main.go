// Api checks a checkout against the API of every release.
//
//	GOWORK=off go run -C .ci/api . [-goos list] [-aliases] [directory]
//
// It exits with 1 if an importable package of any module has changed incompatibly,
// or if there is a new importable package that is not planned. It exits with 2 if
// it cannot tell, as in a shallow clone that lacks a release.
//
// With -aliases it checks nothing, and generates the alias packages that moves.go lists.
//
// It is a module of its own to keep apidiff out of dist's requirements.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strings"
)

var dist = policy{
	releases: []release{
		{commit: "2703e3768dcc5b9bac63092176c55eb6568e35f4", upgradeGuide: "docs/reference/upgrading.md"},
		{commit: "f3e7fd527c46fb21738e23bb6c88cd0163f4b572"},
		{commit: "34bc0cf8ff10427a8c030e76af2fc437966c80e9"},
		{commit: "d7a71d893a163ba9d4de75be6328036782de0bc5"},
		{commit: "9bd9a933eabe6ca97cebd450ca20cc59d8eae834"},
		{commit: "c6e1504b417587d826d8032bb7d68a05b4e7d770"},
		{commit: "799609a97988af85a74bd8ac729756747e014336"},
		{commit: "cbb455839ff8ecdaac8912b6911ee80393bfd351"},
	},
	planned: []string{"analyzer/golangci", "examples/...", "stub"},
	moves:   moves,
}

func main() {
	systems := flag.String("goos", "linux", "check the API on this comma-separated `list` of systems")
	aliases := flag.Bool("aliases", false, "generate the alias packages instead")
	flag.Parse()
	root := cmp.Or(flag.Arg(0), "../..")
	if *aliases {
		if err := beforeMoves.writeAliases(root, dist.moves); err != nil {
			fmt.Fprintln(os.Stderr, "api:", err)
			os.Exit(2)
		}
		return
	}
	debug.SetGCPercent(400) // most of the heap is syntax that stays in use
	problems, err := dist.check(root, strings.Split(*systems, ","))
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(2)
	}
	if len(problems) > 0 {
		fmt.Println(strings.Join(problems, "\n"))
		fmt.Println("api: released names must keep working; leave an alias or a forwarder (see docs/reference/compatibility.md)")
		os.Exit(1)
	}
}
