package simbuild

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/sys/goflags"
)

func TestOnlyColdPackagesOfDistLoseInlining(t *testing.T) {
	const dist = "github.com/distkit/dist"
	for _, tt := range []struct {
		pkg, userFlag string
		want          string // the compiler's flags, apart from -dwarf=false
	}{
		{pkg: dist, want: "-l"},
		{pkg: dist + "/internal/config", want: "-l"},
		{pkg: dist + "/internal/config", userFlag: "-gcflags=all=-N", want: "-N"},
		{pkg: dist + "/internal/sim/kernel/yield"},
		{pkg: dist + "/examples/raft"},
		{pkg: dist + "/bench/zoo/server"},
		{pkg: "example.com/app/internal/store"},
		{pkg: "net/http"},
	} {
		matches := func(pattern string) bool { return pattern == "all" || preempt.Matches(pattern, "", tt.pkg, "") }
		for _, debug := range []bool{false, true} {
			flags := goflags.ForPackage(withDebugInfo(strings.Fields(tt.userFlag), debug), "gcflags", matches)
			if got := strings.TrimSpace(strings.TrimPrefix(flags, "-dwarf=false")); got != tt.want {
				t.Errorf("%s, with %q and debug=%t: got the flags %q, want %q", tt.pkg, tt.userFlag, debug, got, tt.want)
			}
		}
	}
}
