package late

import (
	"flag"
	"os"
	"testing"

	"github.com/distkit/dist"
)

func TestIt(t *testing.T) { dist.Require(t) }

func TestMain(m *testing.M) { // want `TestMain runs statements before dist.Main, on every node too: move them into the Run method of the value passed to dist.Main` TestMain:"undiverted"
	flag.Parse()
	os.Exit(dist.Main(m))
}
