package testflag

import (
	"flag"
	"strings"
	"testing"
)

func TestOwnFlags(t *testing.T) {
	defined := flag.NewFlagSet("", flag.ContinueOnError)
	defined.String("test.run", "", "")
	defined.Bool("test.v", false, "")
	defined.Bool("fast", false, "")
	defined.Int("keys", 0, "")
	got := given(defined, strings.Fields("-test.run X -test.v -keys 3 -ginkgo.v=true -fast --keys=4 file -keys=5"), IsOwn)
	if want := "-keys 3 -fast --keys=4"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
