//go:build linux

package e2e_test

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

// repeat is for a long search for what is rare.
var repeat = flag.Int("repeat", 1, "how many times as often to do what is done many times")

// times is an argument with a number, which is the larger the longer the search.
func times(format string, n int) string { return fmt.Sprintf(format, n**repeat) }
