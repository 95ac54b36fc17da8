package explore_test

import (
	"os"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/testenv"
)

func init() {
	testenv.SetParallel(8) // trials mostly wait for their faults to end
	load.Assumed = load.Calm
}

var discardArtifacts = testenv.TempArtifacts()

func TestMain(m *testing.M) { os.Exit(discardArtifacts(dist.Main(m))) }
