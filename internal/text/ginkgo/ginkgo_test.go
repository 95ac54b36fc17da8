package ginkgo

import (
	"slices"
	"testing"
)

func TestFailures(t *testing.T) {
	const output = "\x1b[38;5;9m• [FAILED] [0.001 seconds]\x1b[0m\n" + `Shop [It] sells
/src/a shop/shop_test.go:12

  Timeline >>
  [FAILED] in [It] - /src/a shop/shop_test.go:14 @ 01/05/27 12:00:00.1
  << Timeline

` + "  \x1b[38;5;9m[FAILED] Expected\n      <int>: 1\n  to equal\n      <int>: 2\x1b[0m\n" +
		"  \x1b[38;5;9mIn \x1b[1m[It]\x1b[0m\x1b[38;5;9m at: \x1b[1m/src/a shop/shop_test.go:14\x1b[0m \x1b[38;5;243m@ 01/05/27 12:00:00.1\x1b[0m\n" +
		"------------------------------\n  [PANICKED] Test Panicked\n  In \x1b[1m[BeforeEach]\x1b[0m at: /src/a shop/shop.go:7 @ 01/05/27 12:00:00.2\n" + `
Summarizing 2 Failures:
  [FAIL] Shop [It] sells
`
	want := []Failure{
		{Message: "Expected <int>: 1 to equal <int>: 2", File: "/src/a shop/shop_test.go", Line: 14},
		{Message: "Test Panicked", File: "/src/a shop/shop.go", Line: 7, IsPanic: true},
	}
	if got := Failures(output); !slices.Equal(got, want) {
		t.Errorf("got %+v", got)
	}
	if got := Failures("[FAILED] says a test that has no specs\n"); got != nil {
		t.Errorf("got %+v", got)
	}
}
